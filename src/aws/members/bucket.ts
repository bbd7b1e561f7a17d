import type { PutObjectOutput, S3Client } from '@aws-sdk/client-s3';
import { validateSubmittedBucket } from '#core/members/bucket-names.ts';
import { type Deliverable, MemberRefused, type Stored } from '#core/members/delivery.ts';
import { assertValidKey } from '#vault/layout/keys.ts';
import type { S3VaultOptions } from '../s3/bucket.ts';
import { type BucketInfo, createWrongEncryptionKeyFault } from './faults.ts';

export interface S3DestinationOptions extends Omit<BucketInfo, 'url'> {
  /** From `createMemberS3Client`, for the bucket's Region, with only the permissions of this delivery. */
  readonly client: S3Client;
  /**
   * The client for `check`. It is also allowed the operations that the member's policy must deny. Default: `client`,
   * whose narrower permissions may hide a policy that allows too much.
   */
  readonly prober?: S3Client;
  /** The client for `read`. It may add canaries, and read under the prefix if the member allows. Default: `client`. */
  readonly reader?: S3Client;
  /** The AWS partition of the delivery role's ARN, such as `aws-us-gov`. Default: `aws`. */
  readonly partition?: string;
  /** The vault's bucket, if S3 can copy from it. Its client has the permissions of `client`, in the vault's Region. */
  readonly source?: S3VaultOptions;
  /** Larger bodies are sent in parts. Size in bytes. */
  readonly partsFrom?: number;
  readonly pace?: RetryPacing;
  /** Time limit in milliseconds for copying all parts of one object; then the upload is aborted. Default: none. */
  readonly copyWithin?: number | undefined;
  /** True if an earlier check of this registration passed, so its canaries must still exist. */
  readonly wasSound?: boolean;
}

/** How long to wait between retries. */
export interface RetryPacing {
  wait(milliseconds: number, signal: AbortSignal | undefined): Promise<void>;
  /** Returns a random number from 0 to 1, used as jitter for the retry delay. */
  random(): number;
}

/** A member's bucket, with the settings that all calls to it share. */
export type MemberBucket = Omit<S3DestinationOptions, 'source' | 'prober' | 'reader' | 'partsFrom' | 'wasSound'> & {
  readonly url: string;
  readonly pace: RetryPacing;
  readonly partsFrom: number;
};

/** Returns the bucket name and expected owner, which every S3 request to a member's bucket includes. */
export const getBucketParams = ({ bucket, account }: MemberBucket) => ({
  Bucket: bucket,
  ExpectedBucketOwner: account,
});

/** Parameters of a call about one object. Throws `InvalidKey`. */
export function getMemberObjectParams(target: MemberBucket, key: string) {
  assertValidKey(key);
  return { ...getBucketParams(target), Key: target.prefix + key };
}

/** Parameters for creating an object: encrypted as registered, without metadata, tags or ACL. */
export const getNewMemberObjectParams = (target: MemberBucket, key: string) => ({
  ...getMemberObjectParams(target, key),
  ...getEncryptionParams(target),
});

function getEncryptionParams({ kmsKey, otherServer }: MemberBucket) {
  if (kmsKey !== undefined)
    return { ServerSideEncryption: 'aws:kms', SSEKMSKeyId: kmsKey, BucketKeyEnabled: true } as const;
  return otherServer === true ? {} : ({ ServerSideEncryption: 'AES256' } as const);
}

/** Converts the sealed SHA-256 from hex to base64, the encoding that S3 uses. */
export const toBase64Digest = ({ sha256 }: Pick<Deliverable, 'sha256'>): string =>
  Buffer.from(sha256, 'hex').toString('base64');

/**
 * Converts S3's response to a `Stored` result. Throws `MemberRefused` if S3 did not encrypt as requested. Pass `sent`
 * if the item was uploaded in one request together with its digest.
 */
export function parseWriteResponse(target: MemberBucket, response: PutObjectOutput, sent?: Deliverable): Stored {
  const { ChecksumCRC64NVME: crc64nvme, ChecksumCRC32: crc32, VersionId: versionId } = response;
  const encryption = requireRegisteredEncryption(target, response);
  return {
    outcome: 'written',
    ...(sent === undefined || response.ChecksumSHA256 !== toBase64Digest(sent) ? {} : { attested: 'sha256' }),
    ...(crc64nvme === undefined ? {} : { crc64nvme }),
    ...(crc32 === undefined ? {} : { crc32 }),
    ...(versionId === undefined ? {} : { versionId }),
    ...(encryption === undefined ? {} : { encryption }),
  };
}

/**
 * Returns the encryption that S3 reports, or undefined if a non-AWS server reports none. Throws `MemberRefused` if it
 * differs from the registered encryption.
 */
export function requireRegisteredEncryption(
  target: MemberBucket,
  { ServerSideEncryption: algorithm, SSEKMSKeyId: key }: PutObjectOutput,
) {
  const encryption = algorithm === 'aws:kms' ? (key ?? 'a key that S3 does not name') : algorithm;
  if (encryption === (target.kmsKey ?? 'AES256')) return encryption;
  if (encryption === undefined && target.otherServer === true) return undefined;
  throw new MemberRefused(createWrongEncryptionKeyFault(target, encryption));
}

/** Throws `MemberRefused` if the registered values are invalid. Makes no request. */
export function assertValidBucketSettings(target: MemberBucket): void {
  const [fault] = validateSubmittedBucket(target);
  if (fault !== undefined) throw new MemberRefused(fault);
}

/** An object to write, and the signal that aborts the write. */
export interface PutRequest {
  readonly item: Deliverable;
  readonly signal: AbortSignal;
  /** No receipt lists the object, so an abort need not wait for S3's answer. */
  readonly isCanary?: true;
}
