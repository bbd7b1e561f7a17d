import { KMSClient } from '@aws-sdk/client-kms';
import { GetBucketEncryptionCommand, GetBucketLoggingCommand } from '@aws-sdk/client-s3';
import { ListSecretsCommand, type SecretListEntry, SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import { SFNClient } from '@aws-sdk/client-sfn';
import { GetCallerIdentityCommand } from '@aws-sdk/client-sts';
import { keyAlias } from '../core/deployed-names.ts';
import { defineError } from '../core/errors.ts';
import { KEY_ARN } from '../core/partitions.ts';
import { stsClient } from './assumed-role.ts';
import { hasBackupMachine } from './first-stack.ts';
import { keyArnOf, keyFault } from './key-states.ts';
import { type BucketAddress, bucketOptions } from './open.ts';
import { requestHandler } from './request-handler.ts';
import { type S3Bucket, type S3VaultOptions, s3Bucket } from './s3/bucket.ts';
import { unlessS3 } from './s3/errors.ts';
import { callSecrets } from './secrets-errors.ts';

/** A key or secret that an earlier deployment has left cannot be used as it is. */
export const RetainedUnusable = defineError('RetainedUnusable', 'usage');

/** What the config already names of an earlier deployment. Keys are full ARNs; absent if they were lost with their Region. */
export interface Known {
  readonly network: string;
  readonly signing?: string;
  readonly backups?: string;
}

/** The secrets with identities of nodes, and their key if no stack has it. */
export interface LeftSecrets {
  readonly keys: { readonly identities?: string };
  readonly secrets: readonly string[];
}

/** All that an earlier deployment has left, as `aws.retained` of the config has it. */
export interface Left extends LeftSecrets {
  readonly bucket: string;
  readonly accessLogs?: string;
  readonly keys: {
    readonly vault: string;
    readonly backups?: string;
    readonly signing?: string;
    readonly identities?: string;
  };
}

export interface NodeClients {
  readonly kms: KMSClient;
  readonly secrets: SecretsManagerClient;
  readonly sfn: SFNClient;
}

export interface RetainedClients extends NodeClients {
  /** Of the vault's bucket. */
  readonly bucket: S3VaultOptions;
}

export function openNodeClients(region: string): NodeClients {
  const options = { region, requestHandler: requestHandler({}) };
  return { kms: new KMSClient(options), secrets: new SecretsManagerClient(options), sfn: new SFNClient(options) };
}

/**
 * Whether the network's first stack exists. It has the vault and the keys, and cannot give them up while others import
 * them. The alias of the vault's key and the state machine are deleted with it.
 */
export const isDeployed = async ({ kms, sfn }: Pick<NodeClients, 'kms' | 'sfn'>, network: string): Promise<boolean> =>
  (await keyFault(kms, keyAlias(network, 'Vault'))) === undefined || hasBackupMachine(sfn, network);

/** Like `findRetained`, with a client of its own for the vault. */
export const lookForRetained = (clients: NodeClients, vault: BucketAddress, known: Known): Promise<Left> =>
  findRetained({ ...clients, bucket: bucketOptions(vault) }, known);

/**
 * Asks AWS for everything that belongs to a vault whose stacks are gone. Changes nothing. Rejects with `RetainedUnusable`
 * if something of it is being deleted, with `VaultUnavailable`, `KmsUnavailable` or an error of Secrets Manager.
 */
export async function findRetained(clients: RetainedClients, { network, signing, backups }: Known): Promise<Left> {
  const bucket = await settingsOf(s3Bucket(clients.bucket));
  if (bucket?.key === undefined) {
    throw new RetainedUnusable(
      `${clients.bucket.bucket} is not encrypted with a key of its own, so no stack of ours has made it`,
      'Correct `vault` in the config: the output `VaultForConfig` of the earlier stack had it.',
    );
  }
  const left = await findSecrets(clients, network);
  const { key, accessLogs } = bucket;
  const keys = { vault: key, ...(backups !== undefined && { backups }), ...(signing !== undefined && { signing }) };
  await expectUsable(clients.kms, Object.values(keys));
  return {
    bucket: clients.bucket.bucket,
    ...(accessLogs !== undefined && { accessLogs }),
    keys: { ...keys, ...left.keys },
    secrets: left.secrets,
  };
}

/** The second vault that an earlier stack has left. */
export interface LeftSecond {
  readonly key: string;
  readonly accessLogs?: string;
}

/**
 * Finds what is left of the second vault. Undefined if its stack exists, which has the key's `alias`, or if there is no
 * bucket with a key of its own. Only its owner may ask. Rejects like `findRetained`.
 */
export async function findSecond(
  clients: Pick<RetainedClients, 'kms' | 'bucket'>,
  alias: string,
): Promise<LeftSecond | undefined> {
  if ((await keyFault(clients.kms, alias)) === undefined) return undefined;
  const { key, accessLogs } = (await settingsOf(s3Bucket(clients.bucket))) ?? {};
  if (key === undefined) return undefined;
  await expectUsable(clients.kms, [key]);
  return { key, ...(accessLogs !== undefined && { accessLogs }) };
}

/** Like `findSecond`, with clients of its own. */
export const lookForSecond = (region: string, bucket: BucketAddress, alias: string): Promise<LeftSecond | undefined> =>
  findSecond({ kms: openNodeClients(region).kms, bucket: bucketOptions(bucket) }, alias);

/** The account that our credentials belong to. Undefined without an answer: the next call says what is wrong. */
export const ownAccount = (region: string): Promise<string | undefined> =>
  stsClient(region)
    .send(new GetCallerIdentityCommand({}))
    .then(
      ({ Account }) => Account,
      () => undefined,
    );

/** The key of a bucket, and where its access is logged. Undefined if there is no such bucket. */
async function settingsOf(bucket: S3Bucket) {
  const { client, at } = bucket;
  const asked = Promise.all([
    client.send(new GetBucketEncryptionCommand(at)),
    client.send(new GetBucketLoggingCommand(at)),
  ]);
  const answers = await unlessS3(bucket, 'NoSuchBucket', asked);
  if (answers === undefined) return undefined;
  const [encryption, logging] = answers;
  const [rule] = encryption.ServerSideEncryptionConfiguration?.Rules ?? [];
  const key = rule?.ApplyServerSideEncryptionByDefault?.KMSMasterKeyID;
  return { key, accessLogs: logging.LoggingEnabled?.TargetBucket };
}

/**
 * Finds the secrets of all nodes that a network has or had. Changes nothing and reads no value. Rejects like
 * `findRetained`, also if a secret has another key than the stacks: they could not write it.
 */
export async function findSecrets({ kms, secrets }: NodeClients, network: string): Promise<LeftSecrets> {
  const found = await secretsOf(secrets, network);
  const own = await keyArnOf(kms, keyAlias(network, 'Identities'));
  const key = own ?? found.find(({ KmsKeyId }) => KmsKeyId !== undefined)?.KmsKeyId;
  const other = found.find(({ KmsKeyId }) => KmsKeyId !== key);
  if (other !== undefined) {
    throw new RetainedUnusable(
      `the secret ${other.Name} is encrypted with another key than the other nodes’ secrets`,
      `Run \`aws secretsmanager update-secret --secret-id ${other.Name} --kms-key-id ${key}\`.`,
    );
  }
  if (key !== undefined) await expectUsable(kms, [key]);
  return {
    keys: own === undefined && key !== undefined ? { identities: key } : {},
    secrets: found.flatMap(({ ARN }) => ARN ?? []),
  };
}

async function expectUsable(client: KMSClient, keys: readonly string[]): Promise<void> {
  for (const key of keys) {
    if (!KEY_ARN.test(key))
      throw new RetainedUnusable(`${key} is not the full ARN of a key`, 'Write it into the config.');
    const fault = await keyFault(client, key);
    if (fault === undefined) continue;
    throw new RetainedUnusable(
      `the key ${key} of the earlier deployment cannot be used: ${fault}`,
      `If it is being deleted, run \`aws kms cancel-key-deletion --key-id ${key}\`, then \`aws kms enable-key\`.`,
    );
  }
}

/** Those with identities of the network's nodes. Never reads a value. */
async function secretsOf(client: SecretsManagerClient, network: string): Promise<SecretListEntry[]> {
  const prefix = `ledgerhold/${network}/`;
  const found: SecretListEntry[] = [];
  for (let NextToken: string | undefined; ; ) {
    const asked = { Filters: [{ Key: 'name' as const, Values: [prefix] }], IncludePlannedDeletion: true, NextToken };
    const page = await callSecrets(prefix, () => client.send(new ListSecretsCommand(asked)));
    // The filter ignores case.
    found.push(...(page?.SecretList ?? []).filter(({ Name }) => Name?.startsWith(prefix)));
    NextToken = page?.NextToken;
    if (NextToken === undefined) break;
  }
  const leaving = found.find(({ DeletedDate }) => DeletedDate !== undefined);
  if (leaving === undefined) return found;
  throw new RetainedUnusable(
    `the secret ${leaving.Name} is being deleted, and its name is taken until then`,
    `Run \`aws secretsmanager restore-secret --secret-id ${leaving.Name}\`.`,
  );
}
