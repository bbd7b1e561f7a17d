import { randomUUID } from 'node:crypto';
import { PutSecretValueCommand, type SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import type { TokenStore } from '#io/http/token-cache.ts';
import { readSecretValue } from './read-secret.ts';
import { callSecretsManager } from './secrets-errors.ts';

/** A secret may have 100 versions, and keeps each for a day. This allows 48 a day. */
const MIN_LIFETIME_MS = 1_800_000;

/** Keeps one node's encrypted token in a secret, because a Lambda's memory does not last from one backup to the next. */
export const createTokenSecret = (client: SecretsManagerClient, secretId: string): TokenStore => ({
  minLifetimeMs: MIN_LIFETIME_MS,
  read: () => readSecretValue(secretId, client),
  write: async (_id, sealed) => {
    const version = { SecretId: secretId, ClientRequestToken: randomUUID(), SecretString: sealed };
    await callSecretsManager(secretId, () => client.send(new PutSecretValueCommand(version)));
  },
});
