import { KMSClient } from '@aws-sdk/client-kms';
import type { S3Client } from '@aws-sdk/client-s3';
import type { KeySight } from '../core/kms.ts';
import type { Destination } from '../core/members/delivery.ts';
import type { BucketDestination } from '../core/members/destination.ts';
import { memberPrefix } from '../core/names.ts';
import type { LockPolicy } from '../core/object-lock.ts';
import { partitionIn } from '../core/partitions.ts';
import type { Clock, Encryption, Signer } from '../core/ports.ts';
import type { Vault, VaultJanitor } from '../core/vault.ts';
import { stsClient } from './assumed-role.ts';
import { keyLooker } from './key-states.ts';
import { kmsEnvelope } from './kms-envelope.ts';
import { kmsSigner } from './kms-signer.ts';
import { type DeliverySession, deliveryClient } from './members/delivery-session.ts';
import { s3Destination } from './members/s3-destination.ts';
import { lockBy } from './object-lock.ts';
import { requestHandler } from './request-handler.ts';
import type { S3VaultOptions } from './s3/bucket.ts';
import { memberClient, s3Client } from './s3/client.ts';
import { s3Janitor, s3Vault } from './s3/vault.ts';

/** A bucket as the config names it. Credentials, and the Region if absent, come from where the SDK finds them. */
export interface BucketAddress {
  readonly bucket: string;
  readonly prefix?: string | undefined;
  readonly region?: string | undefined;
  readonly account?: string | undefined;
  readonly endpoint?: string | undefined;
  /** How new objects are locked. Default: not at all. */
  readonly lock?: LockPolicy | undefined;
}

export const openS3Vault = (address: BucketAddress): Vault => s3Vault(bucketOptions(address));

export const openS3Janitor = (address: BucketAddress): VaultJanitor => s3Janitor(bucketOptions(address));

/** `key`: ARN or alias. Makes no call until something is signed. */
export const openKmsSigner = (key: string): Signer =>
  kmsSigner(new KMSClient({ requestHandler: requestHandler({}) }), key);

export const openKmsEnvelope = (key: string): Encryption =>
  kmsEnvelope(new KMSClient({ requestHandler: requestHandler({}) }), key);

/** Looks at KMS keys in any Region. Times in milliseconds, because `serve` waits for them. */
export const openKeyLooker = (): ((key: string) => Promise<KeySight>) =>
  keyLooker({
    requestHandler: requestHandler({ connectionTimeout: 5_000, requestTimeout: 20_000, throwOnRequestTimeout: true }),
  });

/** A member's bucket as registered, and the rights to use there. */
export interface MemberAddress {
  readonly destination: BucketDestination;
  readonly network: string;
  readonly member: string;
  /** See `S3DestinationOptions`. */
  readonly wasSound?: boolean | undefined;
  /** The delivery role on AWS. Each member gets its own session of it. Other servers have no roles. */
  readonly roleArn?: string;
  /** See `S3DestinationOptions`. */
  readonly copyWithin?: number;
  /**
   * The vault's bucket. If it is on the same server as the member's, S3 copies the bytes. `kmsKey`: full ARN of its
   * key.
   */
  readonly source?: BucketAddress & { readonly kmsKey?: string };
}

/** Makes its own clients, and no call. */
export function openS3Destination({ destination, network, member, ...ours }: MemberAddress, clock: Clock): Destination {
  const { bucket, region, account, kmsKey, endpoint } = destination;
  // A server cannot copy from another one.
  const source = ours.source?.endpoint === endpoint ? ours.source : undefined;
  const roleArn = endpoint === undefined ? ours.roleArn : undefined;
  const prefix = memberPrefix(network, member);
  const place = { bucket, region, account, prefix, ...(kmsKey === undefined ? {} : { kmsKey }) };
  const clientFor = (purpose: DeliverySession['purpose'], of = region): S3Client => {
    if (roleArn === undefined) return memberClient({ region: of, ...(endpoint === undefined ? {} : { endpoint }) });
    const copied = purpose === 'read' ? undefined : source;
    return deliveryClient(
      stsClient(ours.source?.region),
      { ...place, roleArn, purpose, ...(copied && { source: readable(copied) }) },
      of,
    );
  };
  const from = source && { ...bucketOptions(source), client: clientFor('deliver', source.region) };
  return s3Destination(
    {
      ...place,
      otherServer: endpoint !== undefined,
      ...(roleArn === undefined ? {} : { partition: partitionIn(roleArn) }),
      client: clientFor('deliver'),
      prober: clientFor('check'),
      reader: clientFor('read'),
      wasSound: ours.wasSound === true,
      copyWithin: ours.copyWithin,
      ...(from && { source: from }),
    },
    clock,
  );
}

const readable = ({ bucket, prefix = '', kmsKey }: NonNullable<MemberAddress['source']>) => ({
  bucket,
  prefix: prefix === '' || prefix.endsWith('/') ? prefix : `${prefix}/`,
  ...(kmsKey === undefined ? {} : { kmsKey }),
});

/** Makes its own client, and no call. */
export function bucketOptions({ bucket, prefix, region, account, endpoint, lock }: BucketAddress): S3VaultOptions {
  const client = s3Client({
    ...(region === undefined ? {} : { region }),
    ...(endpoint === undefined ? {} : { endpoint }),
  });
  return {
    client,
    bucket,
    ...(prefix === undefined ? {} : { prefix }),
    ...(account === undefined ? {} : { account }),
    ...(lock === undefined ? {} : { lockFor: lockBy(lock, { now: () => new Date() }) }),
  };
}
