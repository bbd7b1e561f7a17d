import { defineError } from './errors.ts';
import type { Sha256 } from './names.ts';
import type { Clock } from './ports.ts';
import type { ChargedClass } from './storage/storage-classes.ts';
import { type ColdKey, describeColdKeys, explainThaw, type Thaw } from './storage/thaw.ts';

/** One object in a vault. `size` in bytes. */
export interface StoredObject {
  readonly key: string;
  readonly size: number;
  readonly modifiedAt: Date;
  /** The object is cold: it is in an archive class, and cannot be read until it is thawed. */
  readonly isArchived?: boolean;
  /** A listing cannot show whether an object in S3 Intelligent-Tiering is cold. `Vault.stat` can. */
  readonly mayBeArchived?: boolean;
  /** Only a cold object has it. */
  readonly thaw?: Thaw;
  /** Its storage class, if that has a retrieval fee. */
  readonly chargedClass?: ChargedClass;
}

/** Bytes `start` to `end`, both included, counted from 0. */
export interface ByteRange {
  readonly start: number;
  readonly end: number;
}

export interface ReadOptions {
  /** The reader retains no chunk, so the vault may overwrite each one when the next is requested. Saves CPU time. */
  readonly reuseBuffer?: boolean;
  /** The size of the ranges in which a bucket's object is downloaded. Default: `RANGE_BYTES`. */
  readonly rangeBytes?: number;
  /** The most that is downloaded before the reader asks for it. Default: as much as the shared memory allows. */
  readonly maxBytesAhead?: number;
  /** Called at the end of a read for which the store has sent the whole object, because it refuses or ignores ranges. */
  readonly onOneStream?: () => void;
}

/**
 * The bucket or folder that stores all backups. Keys are relative, have `/` between segments, only printable ASCII, and
 * no `.` or `..` segments; any other key is `InvalidKey` (`src/vault/layout/keys.ts`). No key is also the folder of others (`a`
 * beside `a/b`), because file systems do not allow that. Every method rejects with `VaultUnavailable` if the store
 * cannot be reached or refuses us, and with other errors only where stated here. Reading a cold object rejects with the
 * subclass `ColdObject`.
 * `test/conformance/behaves-like-a-vault.ts` tests every implementation against this text.
 */
export interface Vault {
  /** For display: `file:///…` or `s3://bucket/prefix`. */
  readonly url: string;
  /** The server of a bucket, unless it is its cloud's own. Two servers may have buckets with the same `url`. */
  readonly server?: string;
  /** Set on a `CachedView`, and on each wrapper of one. */
  readonly isCached?: true;

  /**
   * Stores a small body under a free key. If the key is taken, writes nothing and resolves to false. After true, the
   * object is durable and complete. If several calls write the same key at once, exactly one wins.
   */
  putOnce(key: string, body: Uint8Array): Promise<boolean>;

  /**
   * Stores a stream of any length under a free key, in bounded memory, and resolves to its size and SHA-256. If the
   * source throws or `signal` aborts, rejects with that error, and no object is visible, now or after a crash. If the
   * key is taken, rejects with `KeyTaken` and changes nothing. Always closes a source that it has begun to read; if it
   * has not begun, because the key is taken, the caller must close it. Each chunk is valid until the next one is asked
   * for.
   */
  writeOnce(key: string, body: AsyncIterable<Uint8Array>, signal?: AbortSignal): Promise<WrittenObject>;

  /**
   * A small object: at most `limit` bytes (default 4 MiB), or else rejects with `ObjectTooLarge`. Undefined if absent.
   */
  get(key: string, limit?: number): Promise<Uint8Array | undefined>;

  /**
   * An object's bytes in order, or the existing bytes of a range. Rejects when iteration begins: with `NoSuchKey` if
   * absent, with `RangeError` if the range is not valid.
   */
  read(key: string, range?: ByteRange, options?: ReadOptions): AsyncIterable<Uint8Array>;

  /** Returns an object's size and modification time, or undefined if the key does not exist. */
  stat(key: string): Promise<StoredObject | undefined>;

  /**
   * All objects whose keys start with `prefix` and come after `startAfter`, in ascending byte order of keys. A caller
   * that will probably stop early says after how many: `expected` changes the size of pages, never the result.
   */
  list(prefix: string, startAfter?: string, expected?: number): AsyncIterable<StoredObject>;

  /** The probable names of the folders in `prefix`, which ends with `/`, in one request. Any may be missing or wrong. */
  readonly guessFolders?: (prefix: string) => Promise<string[]>;

  /** Only an S3 bucket has them. */
  readonly versions?: VaultVersions;

  /** A warning with its remedy, if the credentials will expire and nothing renews them. Makes no request to the store. */
  readonly describeExpiringCredentials?: () => Promise<string | undefined>;

  /** Readers that compare a file with its digest, or decrypt it, report here. No store implements this. */
  readonly onFileCheck?: (check: FileCheck) => void;
}

/** What it takes to write a dated record. */
export interface VaultPorts {
  readonly vault: Vault;
  readonly clock: Clock;
}

/** One version of an object, or the marker that a deletion has put over the older ones. */
export interface ObjectVersion extends StoredObject {
  readonly id: string;
  readonly etag: string | undefined;
  readonly isCurrent: boolean;
  readonly isDeleteMarker: boolean;
}

export interface KeyHistory {
  readonly key: string;
  /** Newest first. */
  readonly versions: readonly ObjectVersion[];
}

/** An Object Lock, as the store reports it. */
export interface StoredLock {
  readonly mode: 'governance' | 'compliance';
  readonly until: Date;
}

/** What a bucket keeps of objects that were deleted or overwritten. Without versioning, each key has one version. */
export interface VaultVersions extends Pick<Vault, 'guessFolders'> {
  /** False if the server lacks or denies listings of versions. */
  canList(): Promise<boolean>;
  /** Like `Vault.list`, and with the keys that were deleted. */
  list(prefix: string, startAfter?: string, expected?: number): AsyncIterable<KeyHistory>;
  read(version: ObjectVersion, range?: ByteRange): AsyncIterable<Uint8Array>;
  /** The lock of a key's current version, which may have ended. Undefined if the store does not say. */
  readLock(key: string): Promise<StoredLock | 'none' | undefined>;
  /** After how many days a lifecycle rule deletes a hidden version. Undefined if no such rule is seen. */
  readExpiryDays(): Promise<number | undefined>;
}

export const getVaultId = ({ url, server = '' }: Pick<Vault, 'url' | 'server'>): string => `${server} ${url}`;

export const isSameVault = (one: Vault, other: Vault): boolean => getVaultId(one) === getVaultId(other);

/** `opened` and `locked` are about an operator's own age key, whose public keys are `recipients`. */
export type FileCheck = { readonly file: string } & (
  | { readonly outcome: 'whole' | 'locked' }
  | { readonly outcome: 'damaged'; readonly text: string }
  | { readonly outcome: 'opened'; readonly recipients: readonly string[] }
);

/** Deletes objects. Separate from `Vault`, so that only retention gets this permission. */
export interface VaultJanitor {
  /** Resolves to false if there was no such object. */
  remove(key: string): Promise<boolean>;
  /** Removes leftovers of interrupted writes from before `before`. No reader can see them. Resolves to their number. */
  sweepUnfinished(before: Date): Promise<number>;
}

export interface WrittenObject {
  readonly key: string;
  readonly size: number;
  readonly sha256: Sha256;
}

export const NoSuchKey = defineError(
  'NoSuchKey',
  { kind: 'violation', means: 'absent' },
  (key: string, options?: ErrorOptions) => [
    `the vault has no object ${key}`,
    'Run `ledgerhold verify --all` to see what else is missing.',
    options,
  ],
);

export const KeyTaken = defineError('KeyTaken', 'refused', (key: string, options?: ErrorOptions) => [
  `the vault already has an object ${key}, which is never overwritten`,
  'Run the backup again, without --slot or with another one.',
  options,
]);

export const ObjectTooLarge = defineError(
  'ObjectTooLarge',
  { kind: 'violation', means: 'absent' },
  (key: string, limit: number) => [
    `object ${key} is larger than the limit of ${limit} bytes`,
    'Run `ledgerhold verify --all`. This software does not write such large documents.',
  ],
);

export const VaultUnavailable = defineError('VaultUnavailable', { kind: 'external', means: 'unread' });
export type VaultUnavailable = InstanceType<typeof VaultUnavailable>;

/** An object exists, but cannot be read until it is thawed. This is neither damage nor an outage. */
export class ColdObject extends defineError(
  'ColdObject',
  { kind: 'external', means: 'absent' },
  undefined,
  VaultUnavailable,
) {
  readonly key: string;
  readonly objects: readonly ColdKey[];

  /** `others`: more cold objects that the same task needs. */
  constructor(url: string, key: string, thaw: Thaw, options?: ErrorOptions & { readonly others?: readonly ColdKey[] }) {
    const all = [{ key, thaw }, ...(options?.others ?? [])];
    super(describeColdKeys(url, all), explainThaw(all), options);
    this.key = key;
    this.objects = all;
  }
}

/** The store does not support a feature that every write needs. Sets could be lost there, or never be sealed. */
export const VaultUnfit = defineError('VaultUnfit', 'refused');
