import { GetSecretValueCommand, SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import { defineError } from '#core/errors.ts';
import { buildClientOptionsFor } from '../clients/arn-client.ts';
import { createAwsClient } from '../clients/create-client.ts';
import { callAws, type ErrorRules } from '../clients/translate-error.ts';

export const READ_REMEDY =
  'Check its name, the region, and that this identity may call secretsmanager:GetSecretValue on it. ' +
  'Under a customer managed key it needs kms:Decrypt too: for deployed steps, add the key to `aws.secretKeys`.';

/** The text of a secret, by ARN or name. Rejects with `SecretUnavailable`, which never contains the text. */
export async function readSecretValue(
  id: string,
  client = createAwsClient(SecretsManagerClient, buildClientOptionsFor(id)),
): Promise<string> {
  const rules: ErrorRules = {
    mayQuoteSecrets: true,
    toError: ({ reason }) => new SecretUnavailable(`the secret ${id} cannot be read: ${reason}`, READ_REMEDY),
  };
  const { SecretString } = await callAws(rules, () => client.send(new GetSecretValueCommand({ SecretId: id })));
  if (SecretString !== undefined && SecretString !== '') return SecretString;

  throw new SecretUnavailable(`the secret ${id} holds no text`, 'Store it as text, not as binary.');
}

export const SecretUnavailable = defineError('SecretUnavailable', { kind: 'external', means: 'unread' });
