import { PutObjectRetentionCommand } from '@aws-sdk/client-s3';
import type { LockPolicy, RenewLocks } from '#core/storage/object-lock.ts';
import { formatCount } from '#core/text/format-count.ts';
import { type KeyHistory, type ObjectVersion, VaultUnavailable } from '#core/vault.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import {
  getLockDays,
  isLockWatched,
  isRenewalDue,
  isWrittenSince,
  mayStayUnlocked,
} from '#vault/layout/lock-periods.ts';
import { parseKey } from '#vault/layout/parse-key.ts';
import { getAwaitingCopyPrefix, isAwaitingCopy } from '#vault/policy/awaiting-copy.ts';
import { type Marker, parseMarker } from '#vault/records/markers.ts';
import { createS3BucketContext, getObjectParams, type S3Bucket, type S3VaultOptions } from './bucket.ts';
import { hasErrorName, translateS3Error } from './errors.ts';
import { createObjectLockResolver } from './object-lock.ts';
import { listHistories, readLock } from './versions.ts';

/** Renewals run beside backups, and leave them most of the connections. */
const RENEWAL_CONCURRENCY = 16;
const BATCH_SIZE = 500;
const CLOCK_ERROR_MS = 60_000;

/** What a renewal does with a file: extend its lock, lock it if it has none, or only report that it has none. */
type Task = 'extend' | 'add' | 'watch';
type Outcome = 'renewed' | 'waiting' | 'unlocked' | 'unchanged';

/** Reads the lock of each file that is due or watched, and extends it if it is due. */
export function createLockRenewer(options: S3VaultOptions, policy: LockPolicy, now: () => Promise<Date>): RenewLocks {
  const bucket = createS3BucketContext(options);
  const lockFor = createObjectLockResolver(policy, now);
  const inspect = async (version: ObjectVersion, task: Task, last: Date | undefined): Promise<Outcome> => {
    const { key, id } = version;
    const stored = await readLock(bucket, key, id);
    if (stored === 'none' && mayStayUnlocked(version, last)) return 'unchanged';

    const active = typeof stored === 'object' && stored.until > (await now()) ? stored : undefined;
    const isDue = task === 'extend' || (task === 'add' && stored === 'none');
    const lock = isDue ? await lockFor(key) : undefined;
    if (lock === undefined) return stored !== undefined && active === undefined ? 'unlocked' : 'unchanged';
    if (active !== undefined && active.until.getTime() >= lock.retainUntil.getTime() - CLOCK_ERROR_MS)
      return 'unchanged';
    // Nobody can undo a compliance lock, so only a compliance policy extends one.
    if (active?.mode === 'compliance' && lock.mode !== 'COMPLIANCE') return 'waiting';
    // Changing the mode of a lock needs s3:BypassGovernanceRetention.
    const Retention = {
      Mode: active?.mode === 'governance' ? 'GOVERNANCE' : lock.mode,
      RetainUntilDate: lock.retainUntil,
    };
    try {
      await bucket.client.send(
        new PutObjectRetentionCommand({ ...getObjectParams(bucket, key), VersionId: id, Retention }),
      );
      return 'renewed';
    } catch (error) {
      if (hasErrorName(error, 'NoSuchKey', 'NoSuchVersion')) return 'unchanged';
      throw translateS3Error(bucket, error, 's3:PutObjectRetention, s3:GetObjectRetention');
    }
  };
  return async ({ last, signal, startAfter, deadline, mayLackLocks = false }) => {
    const at = await now();
    const failures: VaultUnavailable[] = [];
    const found = { renewed: 0, isWaiting: false, unlocked: [] as string[] };
    const renew = async ([version, task]: readonly [ObjectVersion, Task]) => {
      signal?.throwIfAborted();
      try {
        const outcome = await inspect(version, task, last);
        if (outcome === 'renewed') found.renewed += 1;
        if (outcome === 'waiting') found.isWaiting = true;
        if (outcome === 'unlocked') found.unlocked.push(version.key);
      } catch (error) {
        if (!(error instanceof VaultUnavailable)) throw error;
        failures.push(error);
      }
    };
    const awaitsCopy = createAwaitingCopyTest(bucket, startAfter !== undefined);
    const batch: [ObjectVersion, Task][] = [];
    let stoppedAfter: string | undefined;
    for await (const history of listHistories(bucket, '', startAfter)) {
      signal?.throwIfAborted();
      const version = findKeptVersion(history);
      const days = getLockDays(history.key, policy);
      const isDue = version !== undefined && days !== undefined && isRenewalDue(version, days, last, at);

      // It stays due, in case the backup is kept after all.
      if (await awaitsCopy(history.key)) found.isWaiting ||= isDue;
      else if (version !== undefined && days !== undefined) {
        if (isDue) batch.push([version, 'extend']);
        else if (mayLackLocks && isWrittenSince(version, last)) batch.push([version, 'add']);
        else if (isLockWatched(version.key)) batch.push([version, 'watch']);
      }

      if (batch.length === BATCH_SIZE) await mapConcurrent(batch.splice(0), renew, RENEWAL_CONCURRENCY);
      // One file must not hold up the others, but a store that refuses all is not asked for each.
      if (failures.length >= BATCH_SIZE) break;
      if (deadline === undefined || (await now()) < deadline) continue;
      stoppedAfter = history.key;
      break;
    }
    await mapConcurrent(batch, renew, RENEWAL_CONCURRENCY);
    const [cause] = failures;
    if (cause === undefined) return { at, ...found, ...(stoppedAfter !== undefined && { stoppedAfter }) };
    const message = `the locks of ${formatCount(failures.length, 'file')} were not extended: ${cause.message}`;
    throw new VaultUnavailable(message, cause.remedy, { cause });
  };
}

/** The version that was written under the free key, and not what has overwritten it. Undefined if the key was deleted. */
function findKeptVersion({ versions }: KeyHistory): ObjectVersion | undefined {
  const marker = versions.findIndex(({ isDeleteMarker }) => isDeleteMarker);
  return (marker < 0 ? versions : versions.slice(0, marker)).at(-1);
}

/**
 * Tells the files of the backups that stay only until they are copied. It must be called with each key of the listing,
 * in which their markers come first. A renewal that `isContinued` may have passed them, and lists them again.
 */
function createAwaitingCopyTest(bucket: S3Bucket, isContinued: boolean): (key: string) => Promise<boolean> {
  const markers = new Map<string, Marker | undefined>();

  return async (key) => {
    const { kind, owner = '' } = parseKey(key);
    if (kind !== 'artifact') {
      const [node = ''] = owner.split('.');
      const marker = parseMarker(getAwaitingCopyPrefix(node), key);
      if (marker !== undefined && !isContinued && !markers.has(node)) markers.set(node, marker);
      return false;
    }

    if (isContinued && !markers.has(owner)) {
      const prefix = getAwaitingCopyPrefix(owner);
      const { value: newest } = await listHistories(bucket, prefix).next();
      markers.set(owner, newest ? parseMarker(prefix, newest.key) : undefined);
    }
    return isAwaitingCopy(markers.get(owner), key);
  };
}
