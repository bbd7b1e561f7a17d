import type { ObjectLockMode, S3Client } from '@aws-sdk/client-s3';
import type { ServerSideEncryption } from '#core/storage/server-side-encryption.ts';
import { assertValidKey, assertValidPrefix } from '#vault/layout/keys.ts';
import { createRangeFallback, type RangeFallback } from '#vault/transfer/range-fallback.ts';
import { getUploadPartSize, type PartRange } from './part-sizes.ts';

/** How long an object is locked against deletion and change. */
export interface ObjectLock {
  readonly mode: ObjectLockMode;
  readonly retainUntil: Date;
}

export interface S3VaultOptions {
  /** Made by `createS3Client`, with timeouts and the SDK's retries. */
  readonly client: S3Client;
  readonly bucket: string;
  /** The vault's folder in the bucket; empty for the whole bucket. Gets a `/` at the end if it has none. */
  readonly prefix?: string;
  /** The 12 digits of the account that must own the bucket; sent with every call. */
  readonly account?: string;
  /** Those of the client, for printed commands. */
  readonly region?: string | undefined;
  readonly endpoint?: string | undefined;
  /** Default: uploads have no encryption header, and the bucket's default applies. */
  readonly serverSideEncryption?: ServerSideEncryption | undefined;
  /** Finds the key for `aws:kms`. Without a key, S3 uses its AWS managed key, and not the bucket's. */
  readonly findBucketKey?: () => Promise<string | undefined>;
  /** The lock for a new object; undefined for none. */
  readonly lockFor?: (key: string) => ObjectLock | undefined | Promise<ObjectLock | undefined>;
  /** If set, a write that the server refuses with its lock is repeated without one, and then this is called. */
  readonly onLockRefused?: () => void;
  /** Size in bytes of part `index` (from 0) of a large object; S3 wants 5 MiB at least and 10,000 parts at most. */
  readonly partSize?: (index: number) => number;
  /** Whether the client's credentials may expire at any moment, and cannot be renewed. */
  readonly mayCredentialsExpire?: () => boolean;
}

/** A vault's bucket, with the settings that all calls to it share. */
export interface S3Bucket extends S3VaultOptions {
  readonly prefix: string;
  readonly partSize: (index: number) => number;
  readonly url: string;
  readonly rangeFallback: RangeFallback;
  /** The bucket name and expected owner, which every S3 request includes. */
  readonly at: { readonly Bucket: string; readonly ExpectedBucketOwner?: string };
}

export function createS3BucketContext(options: S3VaultOptions): S3Bucket {
  const { bucket, account, prefix = '', partSize = getUploadPartSize } = options;
  const folder = prefix === '' || prefix.endsWith('/') ? prefix : `${prefix}/`;
  return {
    ...options,
    prefix: folder,
    partSize,
    url: `s3://${bucket}/${folder}`,
    rangeFallback: createRangeFallback(),
    at: { Bucket: bucket, ...(account === undefined ? {} : { ExpectedBucketOwner: account }) },
  };
}

/** Parameters of a call about one object. Throws `InvalidKey`. */
export function getObjectParams(bucket: S3Bucket, key: string) {
  assertValidKey(key);
  return { ...bucket.at, Key: bucket.prefix + key };
}

/** The source of a copy, with the size and ETag that it had when it was inspected. */
export interface CopySource {
  readonly bucket: S3Bucket;
  readonly key: string;
  readonly size: number;
  readonly etag: string;
}

/**
 * Parameters that name a part of an object as the source of a copy. S3 refuses it if the ETag has changed. A single part
 * has no range: "You can copy a range only if the source object is greater than 5 MB" (UploadPartCopy, S3 API
 * reference). Throws `InvalidKey`.
 */
export function getCopySourceParams({ bucket, key, size, etag }: CopySource, { start, end }: PartRange) {
  const { Bucket, Key, ExpectedBucketOwner: owner } = getObjectParams(bucket, key);
  return {
    CopySource: `${Bucket}/${Key.split('/').map(encodeURIComponent).join('/')}`,
    CopySourceIfMatch: etag,
    ...(owner === undefined ? {} : { ExpectedSourceBucketOwner: owner }),
    ...(start === 0 && end === size - 1 ? {} : { CopySourceRange: `bytes=${start}-${end}` }),
  };
}

/** Prepends the vault's folder to a listing prefix. Throws `InvalidKey`. */
export function getListPrefix(bucket: S3Bucket, prefix: string): string {
  assertValidPrefix(prefix);
  return bucket.prefix + prefix;
}
