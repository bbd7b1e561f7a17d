import { DescribeSecretCommand, SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import { createAwsClient } from '../clients/create-client.ts';
import { buildClientOptions } from '../clients/request-handler.ts';
import { callSecretsManager } from './secrets-errors.ts';

/** A secret's status in Secrets Manager. Its value is never read. */
export interface SecretState {
  /** Why the secret is unusable; undefined if it is usable. */
  readonly fault?: string;
  /** The version that applications read. */
  readonly current?: string;
}

/** Undefined if there is no such secret. */
export const findSecret = (client: SecretsManagerClient, SecretId: string) =>
  callSecretsManager(SecretId, () => client.send(new DescribeSecretCommand({ SecretId })), 'ResourceNotFoundException');

/** Rejects with `SecretUnusable` if we may not describe the secret, or with `SecretsUnavailable`. */
export async function fetchSecretVersionOrFault(client: SecretsManagerClient, id: string): Promise<SecretState> {
  const found = await findSecret(client, id);
  if (found === undefined) return { fault: 'it does not exist' };
  if (found.DeletedDate !== undefined) return { fault: `it is being deleted since ${found.DeletedDate.toISOString()}` };
  const versions = Object.entries(found.VersionIdsToStages ?? {});
  const current = versions.find(([, stages]) => stages.includes('AWSCURRENT'))?.[0];
  return current === undefined ? { fault: 'none of its versions is AWSCURRENT' } : { current };
}

/** Like `fetchSecretVersionOrFault`, with this machine's credentials. */
export const inspectSecret = (id: string, region: string | undefined): Promise<SecretState> =>
  fetchSecretVersionOrFault(
    createAwsClient(SecretsManagerClient, buildClientOptions(region, { socketTimeout: 20_000 })),
    id,
  );
