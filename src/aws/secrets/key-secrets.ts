import { isUtf8 } from 'node:buffer';
import { CreateSecretCommand, GetSecretValueCommand, SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import { KeySecretUnreadable, type SecretVersion } from '#core/chain/key-secrets.ts';
import { defineError, dropFailure } from '#core/errors.ts';
import { buildClientOptionsFor } from '../clients/arn-client.ts';
import { createAwsClient } from '../clients/create-client.ts';
import { buildClientOptions } from '../clients/request-handler.ts';
import { callAws, type ErrorRules } from '../clients/translate-error.ts';
import { READ_REMEDY, readSecretValue, SecretUnavailable } from './read-secret.ts';

export const SecretNotCreated = defineError('SecretNotCreated', 'external');
export const SecretExists = defineError('SecretExists', 'refused');

const GONE_REMEDY =
  'Restore the secret, or correct `restore.keySecrets`. To get a stored key back, see docs/protocols/ethereum.md.';

/** The remedies of the errors that do not pass. A secret that is scheduled for deletion gives `InvalidRequestException`. */
const LASTING_ERRORS: Readonly<Record<string, string>> = {
  AccessDeniedException: READ_REMEDY,
  DecryptionFailure: READ_REMEDY,
  InvalidRequestException: GONE_REMEDY,
  ResourceNotFoundException: GONE_REMEDY,
};

/** The current version of a secret, be it text or binary. Rejects with `KeySecretUnreadable` or `SecretUnavailable`. */
export async function readSecretVersion(arn: string): Promise<SecretVersion> {
  const client = createAwsClient(SecretsManagerClient, buildClientOptionsFor(arn));
  const rules: ErrorRules = {
    mayQuoteSecrets: true,
    toError: ({ code, reason }) => {
      const message = `the secret cannot be read: ${reason}`;
      const remedy = LASTING_ERRORS[code];
      if (remedy !== undefined) return new KeySecretUnreadable(message, remedy);
      return new SecretUnavailable(message, 'The next backup tries again. Check that it can reach Secrets Manager.');
    },
  };

  const secret = await callAws(rules, () => client.send(new GetSecretValueCommand({ SecretId: arn })));
  const value = secret.SecretBinary ?? Buffer.from(secret.SecretString ?? '');
  if (value.length === 0 || secret.VersionId === undefined)
    throw new KeySecretUnreadable('the secret has no value', 'Store the key in it, or correct `restore.keySecrets`.');

  return { versionId: secret.VersionId, value, isBinary: secret.SecretBinary !== undefined };
}

/** Resolves to the new secret's ARN. Never changes an existing one. Rejects with `SecretExists` or `SecretNotCreated`. */
export async function createSecret(
  name: string,
  { value, isBinary = false }: Pick<SecretVersion, 'value' | 'isBinary'>,
  region: string | undefined,
  tags?: Readonly<Record<string, string>>,
): Promise<string> {
  const client = createAwsClient(SecretsManagerClient, buildClientOptions(region));
  const rules: ErrorRules = {
    mayQuoteSecrets: true,
    toError: ({ code, reason }) => {
      if (code === 'ResourceExistsException')
        return new SecretExists(`the secret ${name} exists, and was left as it is`, 'Give another name.');

      const remedy =
        'Check that this identity may call secretsmanager:CreateSecret. The name of a secret that is scheduled for deletion is not free.';
      return new SecretNotCreated(`the secret ${name} was not created: ${reason}`, remedy);
    },
  };

  const content =
    !isBinary && isUtf8(value) ? { SecretString: Buffer.from(value).toString() } : { SecretBinary: value };
  const Tags = tags && Object.entries(tags).map(([Key, Value]) => ({ Key, Value }));
  const { ARN } = await callAws(rules, () => client.send(new CreateSecretCommand({ Name: name, Tags, ...content })));
  return ARN ?? name;
}

/** Creates a secret with this text, unless it exists. Resolves to the text that it has. */
export async function createOrReadSecret(
  name: string,
  text: string,
  region: string,
  tags: Readonly<Record<string, string>>,
): Promise<string> {
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the existing secret is read instead
  const arn = await createSecret(name, { value: Buffer.from(text) }, region, tags).catch(dropFailure(SecretExists));
  if (arn !== undefined) return text;
  return readSecretValue(name, createAwsClient(SecretsManagerClient, buildClientOptions(region)));
}
