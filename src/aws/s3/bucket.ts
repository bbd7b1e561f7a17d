import type { ObjectLockMode, S3Client } from '@aws-sdk/client-s3';
import { checkKey, checkPrefix } from '../../vault/keys.ts';
import { type Part, uploadPartSize } from './part-sizes.ts';

/** How long an object is locked against deletion and change. */
export interface ObjectLock {
  readonly mode: ObjectLockMode;
  readonly retainUntil: Date;
}

export interface S3VaultOptions {
  /** Made by `s3Client`, with timeouts and the SDK's retries. */
  readonly client: S3Client;
  readonly bucket: string;
  /** The vault's folder in the bucket; empty for the whole bucket. Gets a `/` at the end if it has none. */
  readonly prefix?: string;
  /** The 12 digits of the account that must own the bucket; sent with every call. */
  readonly account?: string;
  /** The lock for a new object; undefined for none. */
  readonly lockFor?: (key: string) => ObjectLock | undefined;
  /** Full ARN of the key to encrypt with. S3 would look for an alias or id in the writer's account. */
  readonly kmsKey?: string;
  /** Size in bytes of part `index` (from 0) of a large object; S3 wants 5 MiB at least and 10,000 parts at most. */
  readonly partSize?: (index: number) => number;
}

/** A vault's bucket, with all that the calls to it have in common. */
export interface S3Bucket extends S3VaultOptions {
  readonly prefix: string;
  readonly partSize: (index: number) => number;
  readonly url: string;
  /** Parameters of every call. */
  readonly at: { readonly Bucket: string; readonly ExpectedBucketOwner?: string };
}

export function s3Bucket(options: S3VaultOptions): S3Bucket {
  const { bucket, account, prefix = '', partSize = uploadPartSize } = options;
  const folder = prefix === '' || prefix.endsWith('/') ? prefix : `${prefix}/`;
  return {
    ...options,
    prefix: folder,
    partSize,
    url: `s3://${bucket}/${folder}`,
    at: { Bucket: bucket, ...(account === undefined ? {} : { ExpectedBucketOwner: account }) },
  };
}

/** Parameters of a call about one object. Throws `InvalidKey`. */
export function atKey(bucket: S3Bucket, key: string) {
  checkKey(key);
  return { ...bucket.at, Key: bucket.prefix + key };
}

/** An object, and its size and ETag when we looked at it. */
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
export function copyPartFrom({ bucket, key, size, etag }: CopySource, { start, end }: Part) {
  const { Bucket, Key, ExpectedBucketOwner: owner } = atKey(bucket, key);
  return {
    CopySource: `${Bucket}/${Key.split('/').map(encodeURIComponent).join('/')}`,
    CopySourceIfMatch: etag,
    ...(owner === undefined ? {} : { ExpectedSourceBucketOwner: owner }),
    ...(start === 0 && end === size - 1 ? {} : { CopySourceRange: `bytes=${start}-${end}` }),
  };
}

/** The prefix of a listing, in the bucket. Throws `InvalidKey`. */
export function under(bucket: S3Bucket, prefix: string): string {
  checkPrefix(prefix);
  return bucket.prefix + prefix;
}
