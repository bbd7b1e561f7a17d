import type { S3Client } from '@aws-sdk/client-s3';
import { faultsOfClaim } from '../../core/members/bucket-names.ts';
import { type Deliverable, MemberRefused, type Stored } from '../../core/members/delivery.ts';
import { checkKey } from '../../vault/keys.ts';
import type { S3VaultOptions } from '../s3/bucket.ts';
import { keyNotUsed } from './faults.ts';

export interface S3DestinationOptions {
  /** Made by `memberClient`, in the bucket's Region, with only the rights of this delivery. */
  readonly client: S3Client;
  /**
   * For `check`: may also try what the member must refuse. Default: `client`, which may hide a fault because it has
   * fewer rights.
   */
  readonly prober?: S3Client;
  /** For `read`: may read under the prefix if the member allows it, and add canaries. Default: `client`. */
  readonly reader?: S3Client;
  readonly bucket: string;
  /** The 12 digits of the account that must own the bucket; sent with every call. */
  readonly account: string;
  readonly region: string;
  /** Full ARN of the member's key. Default: SSE-S3. */
  readonly kmsKey?: string;
  /** Ends in `/`: see `memberPrefix`. */
  readonly prefix: string;
  /** The partition of our role. Default: `aws`. */
  readonly partition?: string;
  /** The vault's bucket, if S3 can copy from it. Its client has the rights of `client`, in the vault's Region. */
  readonly source?: S3VaultOptions;
  /** True for a server other than AWS. It need not say how it encrypts. */
  readonly otherServer?: boolean;
  /** Larger bodies are sent in parts. Size in bytes. */
  readonly partsFrom?: number;
  readonly pace?: Pace;
  /**
   * Milliseconds in which all parts of an object must be copied. After them the upload is aborted. Default: no limit.
   */
  readonly copyWithin?: number | undefined;
  /** An earlier check of this registration found no fault, so its canaries must still be there. */
  readonly wasSound?: boolean;
}

/** How long to wait between retries. */
export interface Pace {
  wait(milliseconds: number, signal: AbortSignal | undefined): Promise<void>;
  /** From 0 to 1. */
  random(): number;
}

/** A member's bucket, with all that the calls to it have in common. */
export type MemberBucket = Omit<S3DestinationOptions, 'source' | 'prober' | 'reader' | 'partsFrom' | 'wasSound'> & {
  readonly url: string;
  readonly pace: Pace;
  readonly partsFrom: number;
};

/** Parameters of every call. */
export const at = ({ bucket, account }: MemberBucket) => ({ Bucket: bucket, ExpectedBucketOwner: account });

/** Parameters of a call about one object. Throws `InvalidKey`. */
export function atKey(to: MemberBucket, key: string) {
  checkKey(key);
  return { ...at(to), Key: to.prefix + key };
}

/** Parameters that begin an object: encrypted as registered, without metadata, tags or ACL. */
export const newObject = (to: MemberBucket, key: string) => ({ ...atKey(to, key), ...encryptionFor(to) });

function encryptionFor({ kmsKey, otherServer }: MemberBucket) {
  if (kmsKey !== undefined)
    return { ServerSideEncryption: 'aws:kms', SSEKMSKeyId: kmsKey, BucketKeyEnabled: true } as const;
  return otherServer === true ? {} : ({ ServerSideEncryption: 'AES256' } as const);
}

/** What S3 answers about an object that it has written or will write. */
export interface Answer {
  readonly ServerSideEncryption?: string | undefined;
  readonly SSEKMSKeyId?: string | undefined;
  readonly ChecksumSHA256?: string | undefined;
  readonly ChecksumCRC64NVME?: string | undefined;
  readonly ChecksumCRC32?: string | undefined;
  readonly VersionId?: string | undefined;
}

/** The sealed digest, as S3 writes it. */
export const base64Of = ({ sha256 }: Pick<Deliverable, 'sha256'>): string =>
  Buffer.from(sha256, 'hex').toString('base64');

/**
 * Throws `MemberRefused` if S3 did not encrypt as asked. `sent`: the item, if it was sent in one request with its
 * digest.
 */
export function written(to: MemberBucket, answer: Answer, sent?: Deliverable): Stored {
  const { ChecksumCRC64NVME: crc64nvme, ChecksumCRC32: crc32, VersionId: versionId } = answer;
  const encryption = encryptionOf(to, answer);
  return {
    outcome: 'written',
    ...(sent === undefined || answer.ChecksumSHA256 !== base64Of(sent) ? {} : { attested: 'sha256' }),
    ...(crc64nvme === undefined ? {} : { crc64nvme }),
    ...(crc32 === undefined ? {} : { crc32 }),
    ...(versionId === undefined ? {} : { versionId }),
    ...(encryption === undefined ? {} : { encryption }),
  };
}

/** Throws like `written`. Undefined if a server other than AWS does not say it. */
export function encryptionOf(to: MemberBucket, { ServerSideEncryption: how, SSEKMSKeyId: key }: Answer) {
  const encryption = how === 'aws:kms' ? (key ?? 'a key that S3 does not name') : how;
  if (encryption === (to.kmsKey ?? 'AES256')) return encryption;
  if (encryption === undefined && to.otherServer === true) return undefined;
  throw new MemberRefused(keyNotUsed(to, encryption));
}

/** Throws `MemberRefused` if the registered values are invalid. Makes no call. */
export function checkClaim(to: MemberBucket): void {
  const [fault] = faultsOfClaim(to);
  if (fault !== undefined) throw new MemberRefused(fault);
}

/** An object to write, and the signal that stops it. */
export interface Putting {
  readonly item: Deliverable;
  readonly signal: AbortSignal;
}
