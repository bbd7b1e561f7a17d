import { tryRead } from '#core/errors.ts';
import { DEFAULT_LOCK, type DefaultLocking, type Renewal, type RenewalRequest } from '#core/storage/object-lock.ts';
import { VaultUnavailable } from '#core/vault.ts';
import { getLockDays } from '#vault/layout/lock-periods.ts';
import { createS3BucketContext, type ObjectLock, type S3VaultOptions } from './bucket.ts';
import { BUCKET_LOCK_MAX_AGE_MS, createBucketLockReader } from './bucket-lock.ts';
import { getHttpStatus } from './errors.ts';
import { createLockRenewer } from './locks.ts';
import { createObjectLockResolver } from './object-lock.ts';

export interface DefaultLocks extends Required<Pick<S3VaultOptions, 'lockFor' | 'onLockRefused'>> {
  /** Resolves to undefined if the vault gets no locks from us. */
  renew(request: RenewalRequest): Promise<Renewal | undefined>;
  /** Rejects with `VaultUnavailable`. */
  inspect(): Promise<DefaultLocking>;
}

/**
 * Locks the files of a vault whose config says nothing about locks, if its bucket has Object Lock. A default retention
 * is left alone, because our lock would replace it. No write fails for these locks: the next renewal adds a missing one.
 */
export function createDefaultLocks(options: S3VaultOptions, warn: (message: string) => void): DefaultLocks {
  const { url } = createS3BucketContext(options);
  const readBucketLock = createBucketLockReader(options);
  let refusedAt = -Infinity;
  let failedAt = -Infinity;
  const isRecent = (time: number): boolean => performance.now() - time < BUCKET_LOCK_MAX_AGE_MS;

  const lockFor = async (key: string): Promise<ObjectLock | undefined> => {
    if (getLockDays(key, DEFAULT_LOCK) === undefined || isRecent(refusedAt) || isRecent(failedAt)) return undefined;

    const read = await tryRead(readBucketLock);
    if (read.failure !== undefined) {
      if (!isRecent(failedAt)) warn(`new files get no lock, because Object Lock is unknown: ${read.failure.message}`);
      failedAt = performance.now();
      return undefined;
    }

    const { setting, now } = read.value;
    if (setting !== 'on' || now === undefined) return undefined;
    return createObjectLockResolver(DEFAULT_LOCK, () => now)(key);
  };

  const onLockRefused = (): void => {
    if (!isRecent(refusedAt)) warn(`${url} has Object Lock, but refuses our locks. Allow s3:PutObjectRetention.`);
    refusedAt = performance.now();
  };

  const readTime = async (): Promise<Date> => {
    const { setting, now } = await readBucketLock();
    if (setting === 'on' && now !== undefined) return now;
    throw new VaultUnavailable(
      `the Object Lock setting of ${url} cannot be read, or has changed`,
      'Allow s3:GetBucketObjectLockConfiguration.',
    );
  };

  const renew = async (request: RenewalRequest): Promise<Renewal | undefined> => {
    const hasLocked = request.last !== undefined;
    const read = await tryRead(readBucketLock);
    if (read.failure !== undefined) {
      if (hasLocked) throw read.failure;
      return undefined;
    }

    const { setting, now } = read.value;
    const isUnreadable = setting === 'denied' || now === undefined;
    if (setting === 'off' || setting === 'default retention' || (isUnreadable && !hasLocked)) return undefined;

    const renewing = createLockRenewer(options, DEFAULT_LOCK, readTime)({ ...request, mayLackLocks: true });
    return renewing.catch((error: unknown) => {
      // No permission would help on a server that cannot list versions.
      if (error instanceof VaultUnavailable && getHttpStatus(error.cause ?? {}) === 501) return undefined;
      throw error;
    });
  };

  const inspect = async (): Promise<DefaultLocking> => {
    const { setting, now } = await readBucketLock();
    if (setting !== 'on') return setting;
    return now === undefined || isRecent(refusedAt) ? 'refused' : 'on';
  };

  return { lockFor, onLockRefused, renew, inspect };
}
