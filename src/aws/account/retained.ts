import { KMSClient } from '@aws-sdk/client-kms';
import { GetBucketEncryptionCommand, GetBucketLoggingCommand } from '@aws-sdk/client-s3';
import { paginateListSecrets, type SecretListEntry, SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import { SFNClient } from '@aws-sdk/client-sfn';
import { GetCallerIdentityCommand } from '@aws-sdk/client-sts';
import { getKeyAlias } from '#core/aws/deployed-names.ts';
import { KEY_ARN } from '#core/aws/partitions.ts';
import { defineError } from '#core/errors.ts';
import { createStsClient } from '../clients/assumed-role.ts';
import { createAwsClient } from '../clients/create-client.ts';
import { buildClientOptions } from '../clients/request-handler.ts';
import { hasBackupStateMachine } from '../deployment/executions.ts';
import { findKeyUnusableReason, tryResolveKeyAliasToArn } from '../kms/key-states.ts';
import { type BucketAddress, createS3ClientAndVaultOptions } from '../open.ts';
import { createS3BucketContext, type S3Bucket, type S3VaultOptions } from '../s3/bucket.ts';
import { callS3IgnoringError } from '../s3/errors.ts';
import { callSecretsManager } from '../secrets/secrets-errors.ts';

/** A key or secret retained from an earlier deployment is unusable in its current state. */
export const RetainedUnusable = defineError('RetainedUnusable', 'usage');

/** The earlier deployment's keys that the config names, as full ARNs. A key lost with its Region is absent. */
export interface KnownKeys {
  readonly network: string;
  readonly signing?: string;
  readonly backups?: string | undefined;
}

/** The secrets that hold node identities, and their KMS key if no stack owns it. */
export interface RetainedSecrets {
  readonly keys: { readonly identities?: string };
  readonly secrets: readonly string[];
}

/** All resources retained from an earlier deployment, in the shape of `aws.retained` in the config. */
export interface RetainedResources extends RetainedSecrets {
  readonly bucket: string;
  readonly accessLogs?: string;
  readonly keys: {
    readonly vault: string;
    readonly backups?: string;
    readonly signing?: string;
    readonly identities?: string;
  };
}

export interface KmsSecretsSfnClients {
  readonly kms: KMSClient;
  readonly secrets: SecretsManagerClient;
  readonly sfn: SFNClient;
}

export interface RetainedClients extends KmsSecretsSfnClients {
  /** The client and location of the vault's bucket. */
  readonly bucket: S3VaultOptions;
}

export function createKmsSecretsSfnClients(region: string): KmsSecretsSfnClients {
  const options = buildClientOptions(region);
  return {
    kms: createAwsClient(KMSClient, options),
    secrets: createAwsClient(SecretsManagerClient, options),
    sfn: createAwsClient(SFNClient, options),
  };
}

/**
 * Whether the network's first stack exists. That stack owns the vault and the keys, and cannot release them while other
 * stacks import them. Detected by the vault key's alias or the state machine, which are deleted with the stack.
 */
export const isVaultStackDeployed = async (
  { kms, sfn }: Pick<KmsSecretsSfnClients, 'kms' | 'sfn'>,
  network: string,
): Promise<boolean> =>
  (await findKeyUnusableReason(kms, getKeyAlias(network, 'Vault'))) === undefined ||
  hasBackupStateMachine(sfn, network);

/** Like `findRetainedResources`, but creates the S3 client for the vault. */
export const discoverRetainedResources = (
  clients: KmsSecretsSfnClients,
  vault: BucketAddress,
  known: KnownKeys,
): Promise<RetainedResources> =>
  findRetainedResources({ ...clients, bucket: createS3ClientAndVaultOptions(vault) }, known);

/**
 * Finds all resources of a vault whose stacks were deleted. Read-only. Rejects with `RetainedUnusable` if one of them
 * is being deleted, or with `VaultUnavailable`, `KmsUnavailable` or a Secrets Manager error.
 */
export async function findRetainedResources(
  clients: RetainedClients,
  { network, signing, backups }: KnownKeys,
): Promise<RetainedResources> {
  const bucket = await fetchBucketSettings(createS3BucketContext(clients.bucket));
  if (bucket?.key === undefined) {
    throw new RetainedUnusable(
      `${clients.bucket.bucket} is not encrypted with a key of its own, so no stack of ours has made it`,
      'Correct `vault` in the config: the output `VaultForConfig` of the earlier stack had it.',
    );
  }
  const retained = await findRetainedSecrets(clients, network);
  const { key, accessLogs } = bucket;
  const keys = { vault: key, ...(backups !== undefined && { backups }), ...(signing !== undefined && { signing }) };
  await assertKeysUsable(clients.kms, Object.values(keys));
  return {
    bucket: clients.bucket.bucket,
    ...(accessLogs !== undefined && { accessLogs }),
    keys: { ...keys, ...retained.keys },
    secrets: retained.secrets,
  };
}

/** The resources of a second vault that were retained from an earlier stack. */
export interface RetainedSecondVault {
  readonly key: string;
  readonly accessLogs?: string;
}

/**
 * Finds the second vault's retained resources. Returns undefined if its stack still exists (the key `alias` resolves),
 * or if there is no bucket with its own KMS key. Needs the owning account's credentials. Rejects like
 * `findRetainedResources`.
 */
export async function findRetainedSecondVault(
  clients: Pick<RetainedClients, 'kms' | 'bucket'>,
  alias: string,
): Promise<RetainedSecondVault | undefined> {
  if ((await findKeyUnusableReason(clients.kms, alias)) === undefined) return undefined;
  const { key, accessLogs } = (await fetchBucketSettings(createS3BucketContext(clients.bucket))) ?? {};
  if (key === undefined) return undefined;
  await assertKeysUsable(clients.kms, [key]);
  return { key, ...(accessLogs !== undefined && { accessLogs }) };
}

/** Like `findRetainedSecondVault`, but creates its own clients. */
export const discoverRetainedSecondVault = (
  region: string,
  bucket: BucketAddress,
  alias: string,
): Promise<RetainedSecondVault | undefined> =>
  findRetainedSecondVault(
    { kms: createKmsSecretsSfnClients(region).kms, bucket: createS3ClientAndVaultOptions(bucket) },
    alias,
  );

/** Returns the owner of the current credentials, or undefined on any error: the next AWS call will report it. */
export const tryFetchCaller = (region: string) =>
  createStsClient(region)
    .send(new GetCallerIdentityCommand({}))
    // oxlint-disable-next-line ledgerhold/no-dropped-failure -- no caller takes an unknown account for the expected one
    .catch(() => undefined);

export const tryFetchCallerAccount = async (region: string) => (await tryFetchCaller(region))?.Account;

/** The key of a bucket, and where its access is logged. Undefined if there is no such bucket. */
export async function fetchBucketSettings(bucket: S3Bucket) {
  const { client, at } = bucket;
  const request = Promise.all([
    client.send(new GetBucketEncryptionCommand(at)),
    client.send(new GetBucketLoggingCommand(at)),
  ]);
  const responses = await callS3IgnoringError(bucket, 'NoSuchBucket', request);
  if (responses === undefined) return undefined;
  const [encryption, logging] = responses;
  const [rule] = encryption.ServerSideEncryptionConfiguration?.Rules ?? [];
  const key = rule?.ApplyServerSideEncryptionByDefault?.KMSMasterKeyID;
  return { key, accessLogs: logging.LoggingEnabled?.TargetBucket };
}

/**
 * Finds the secrets of all current and former nodes of a network, without reading their values. Rejects like
 * `findRetainedResources`, and also if a secret uses a different key than the stacks, which then could not write it.
 */
export async function findRetainedSecrets(
  { kms, secrets }: KmsSecretsSfnClients,
  network: string,
): Promise<RetainedSecrets> {
  const found = await listIdentitySecrets(secrets, network);
  const stackKey = await tryResolveKeyAliasToArn(kms, getKeyAlias(network, 'Identities'));
  const key = stackKey ?? found.find(({ KmsKeyId }) => KmsKeyId !== undefined)?.KmsKeyId;
  const other = found.find(({ KmsKeyId }) => KmsKeyId !== key);
  if (other !== undefined) {
    throw new RetainedUnusable(
      `the secret ${other.Name} is encrypted with another key than the other nodes’ secrets`,
      `Run \`aws secretsmanager update-secret --secret-id ${other.Name} --kms-key-id ${key}\`.`,
    );
  }
  if (key !== undefined) await assertKeysUsable(kms, [key]);
  return {
    keys: stackKey === undefined && key !== undefined ? { identities: key } : {},
    secrets: found.flatMap(({ ARN }) => ARN ?? []),
  };
}

async function assertKeysUsable(client: KMSClient, keys: readonly string[]): Promise<void> {
  for (const key of keys) {
    if (!KEY_ARN.test(key))
      throw new RetainedUnusable(`${key} is not the full ARN of a key`, 'Write it into the config.');
    const problem = await findKeyUnusableReason(client, key);
    if (problem === undefined) continue;
    throw new RetainedUnusable(
      `the key ${key} of the earlier deployment cannot be used: ${problem}`,
      `If it is being deleted, run \`aws kms cancel-key-deletion --key-id ${key}\`, then \`aws kms enable-key\`.`,
    );
  }
}

/** Lists the secrets that hold the identities of the network's nodes. Never reads a value. */
async function listIdentitySecrets(client: SecretsManagerClient, network: string): Promise<SecretListEntry[]> {
  const prefix = `ledgerhold/${network}/`;
  const request = { Filters: [{ Key: 'name' as const, Values: [prefix] }], IncludePlannedDeletion: true };
  const pages =
    (await callSecretsManager(prefix, () => Array.fromAsync(paginateListSecrets({ client }, request)))) ?? [];
  // Secrets Manager's name filter ignores case, so the exact prefix is checked again here.
  const found = pages.flatMap(({ SecretList = [] }) => SecretList).filter(({ Name }) => Name?.startsWith(prefix));
  const pendingDeletion = found.find(({ DeletedDate }) => DeletedDate !== undefined);
  if (pendingDeletion === undefined) return found;
  throw new RetainedUnusable(
    `the secret ${pendingDeletion.Name} is being deleted, and its name is taken until then`,
    `Run \`aws secretsmanager restore-secret --secret-id ${pendingDeletion.Name}\`.`,
  );
}
