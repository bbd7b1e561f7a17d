import {
  GetSecretValueCommand,
  SecretsManagerClient,
  SecretsManagerServiceException,
} from '@aws-sdk/client-secrets-manager';
import { defineError } from '../../core/errors.ts';
import { buildClientOptionsFor } from '../clients/arn-client.ts';

/** The text of a secret, by ARN or name. Rejects with `SecretUnavailable`, which never contains the text. */
export async function readSecretValue(
  id: string,
  client = new SecretsManagerClient(buildClientOptionsFor(id)),
): Promise<string> {
  try {
    const { SecretString } = await client.send(new GetSecretValueCommand({ SecretId: id }));
    if (SecretString !== undefined && SecretString !== '') return SecretString;
  } catch (cause) {
    const why = cause instanceof SecretsManagerServiceException ? cause.name : 'it cannot be reached';
    const remedy =
      'Check its name, the region, and that this identity may call secretsmanager:GetSecretValue on it. ' +
      'Under a customer managed key it needs kms:Decrypt too: for deployed steps, add the key to `aws.secretKeys`.';
    throw new SecretUnavailable(`the secret ${id} cannot be read: ${why}`, remedy, { cause });
  }
  throw new SecretUnavailable(`the secret ${id} holds no text`, 'Store it as text, not as binary.');
}

export const SecretUnavailable = defineError('SecretUnavailable', 'external');
