import { KMSClient } from '@aws-sdk/client-kms';
import type { S3Client } from '@aws-sdk/client-s3';
import type { KmsKeyStatus } from '#core/aws/kms.ts';
import { parseArnPartition } from '#core/aws/partitions.ts';
import type { Destination } from '#core/members/delivery.ts';
import type { BucketDestination } from '#core/members/destination.ts';
import { getMemberPrefix } from '#core/names.ts';
import type { Clock, Encryption, Signer } from '#core/ports.ts';
import type { LockPolicy } from '#core/storage/object-lock.ts';
import type { Vault } from '#core/vault.ts';
import { buildClientOptionsFor } from './clients/arn-client.ts';
import { createStsClient } from './clients/assumed-role.ts';
import { createAwsClient } from './clients/create-client.ts';
import { withRenewedCredentials } from './clients/renew-credentials.ts';
import { createProxyAwareRequestHandler } from './clients/request-handler.ts';
import { createKeyInspector } from './kms/key-states.ts';
import { createKmsEncryption } from './kms/kms-envelope.ts';
import { createKmsSigner } from './kms/kms-signer.ts';
import { createDeliveryClient, type DeliverySession } from './members/delivery-session.ts';
import { createS3Destination } from './members/s3-destination.ts';
import type { S3VaultOptions } from './s3/bucket.ts';
import { createMemberS3Client, createS3Client, type S3Connection } from './s3/client.ts';
import { createObjectLockResolver } from './s3/object-lock.ts';
import { createS3Vault } from './s3/vault.ts';

/** A bucket as written in the config. The SDK's default chain supplies credentials and Region if absent. */
export interface BucketAddress {
  readonly bucket: string;
  readonly prefix?: string | undefined;
  readonly region?: string | undefined;
  readonly account?: string | undefined;
  readonly endpoint?: string | undefined;
  readonly pathStyle?: boolean | undefined;
  readonly readCredentials?: S3Connection['credentials'];
  readonly serverSideEncryption?: S3VaultOptions['serverSideEncryption'];
  /** How new objects are locked. Default: not at all. */
  readonly lock?: LockPolicy | undefined;
}

export const openS3Vault = (address: BucketAddress): Vault => createS3Vault(createS3ClientAndVaultOptions(address));

/** Creates a signer for the KMS key with this ARN or alias. Makes no request until something is signed. */
export const openKmsSigner = (keyArnOrAlias: string): Signer =>
  createKmsSigner(
    withRenewedCredentials(createAwsClient(KMSClient, buildClientOptionsFor(keyArnOrAlias))),
    keyArnOrAlias,
  );

export const openKmsEncryption = (keyArnOrAlias: string): Encryption =>
  createKmsEncryption(
    withRenewedCredentials(createAwsClient(KMSClient, buildClientOptionsFor(keyArnOrAlias))),
    keyArnOrAlias,
  );

/** Like the stack's own backups, these open with the key and with each recipient. */
export async function openDeployedEncryption(keyArn: string, recipients: readonly string[]): Promise<Encryption> {
  const { createDeployedEncryption } = await import('./kms/kms-age.ts');
  const client = withRenewedCredentials(createAwsClient(KMSClient, buildClientOptionsFor(keyArn)));
  return createDeployedEncryption(client, keyArn, recipients);
}

/** Inspects KMS keys in any Region. Requests have timeouts, in milliseconds, because `serve` waits for them. */
export const openKeyInspector = (): ((key: string) => Promise<KmsKeyStatus>) =>
  createKeyInspector({
    requestHandler: createProxyAwareRequestHandler({
      requestTimeout: 20_000,
      throwOnRequestTimeout: true,
    }),
  });

/** A member's bucket as registered, and the role with which to access it. */
export interface MemberAddress {
  readonly destination: BucketDestination;
  readonly network: string;
  readonly member: string;
  /** True if an earlier check of this bucket passed, so the test objects that it wrote must still exist. */
  readonly wasSound?: boolean | undefined;
  /** The delivery role on AWS. Each member gets its own session of it. Other servers have no roles. */
  readonly roleArn?: string;
  /** For a server other than AWS. Default: those that the SDK finds. */
  readonly readCredentials?: BucketAddress['readCredentials'];
  /** Time limit in milliseconds for copying all parts of one object. Default: none. */
  readonly copyWithin?: number;
  /**
   * The vault's bucket. If it is on the same server as the member's, S3 copies the bytes. `kmsKey`: the full ARNs of its
   * keys, separated by spaces.
   */
  readonly source?: BucketAddress & { readonly kmsKey?: string };
}

/** Creates its own S3 clients. Makes no request. */
export function openS3Destination(
  { destination, network, member, ...options }: MemberAddress,
  clock: Clock,
): Destination {
  const { bucket, region, account, kmsKey, endpoint } = destination;
  // Server-side copies work only within one server.
  const source = options.source?.endpoint === endpoint ? options.source : undefined;
  const roleArn = endpoint === undefined ? options.roleArn : undefined;
  const prefix = getMemberPrefix(network, member);
  const location = { bucket, region, account, prefix, ...(kmsKey === undefined ? {} : { kmsKey }) };
  const createClient = (purpose: DeliverySession['purpose'], clientRegion = region): S3Client => {
    if (roleArn === undefined)
      return createMemberS3Client({ region: clientRegion, endpoint, credentials: options.readCredentials });
    const copied = purpose === 'read' ? undefined : source;
    return createDeliveryClient(
      createStsClient(options.source?.region),
      { ...location, roleArn, purpose, ...(copied && { source: toSessionPolicySourceBucket(copied) }) },
      clientRegion,
    );
  };
  const from = source && { ...createS3ClientAndVaultOptions(source), client: createClient('deliver', source.region) };
  return createS3Destination(
    {
      ...location,
      otherServer: endpoint !== undefined,
      ...(roleArn === undefined ? {} : { partition: parseArnPartition(roleArn) }),
      client: createClient('deliver'),
      prober: createClient('check'),
      reader: createClient('read'),
      wasSound: options.wasSound === true,
      copyWithin: options.copyWithin,
      ...(from && { source: from }),
    },
    clock,
  );
}

const toSessionPolicySourceBucket = ({ bucket, prefix = '', kmsKey }: NonNullable<MemberAddress['source']>) => ({
  bucket,
  prefix: prefix === '' || prefix.endsWith('/') ? prefix : `${prefix}/`,
  ...(kmsKey === undefined ? {} : { kmsKey }),
});

/** Creates a new S3 client for the bucket. Makes no request. */
export function createS3ClientAndVaultOptions(address: BucketAddress): S3VaultOptions {
  const { bucket, prefix, region, account, endpoint, pathStyle, readCredentials: credentials, lock } = address;
  return {
    client: createS3Client({ region, endpoint, pathStyle, credentials }),
    bucket,
    region,
    endpoint,
    serverSideEncryption: address.serverSideEncryption,
    ...(prefix === undefined ? {} : { prefix }),
    ...(account === undefined ? {} : { account }),
    ...(lock === undefined ? {} : { lockFor: createObjectLockResolver(lock, () => new Date()) }),
  };
}
