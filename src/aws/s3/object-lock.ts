import { type LockPolicy } from '#core/storage/object-lock.ts';
import { DAY_MS } from '#core/time/day.ts';
import { getLockDays } from '#vault/layout/lock-periods.ts';
import type { S3VaultOptions } from './bucket.ts';

/** Returns a function that computes a new object's Object Lock from the period that the policy sets for its key. */
export const createObjectLockResolver =
  (policy: LockPolicy, now: () => Date | Promise<Date>): NonNullable<S3VaultOptions['lockFor']> =>
  async (key) => {
    // Also for a key without a lock, because a store's clock refuses a bucket without Object Lock.
    const time = (await now()).getTime();
    const days = getLockDays(key, policy);
    return days === undefined ? undefined : { mode: policy.mode, retainUntil: new Date(time + days * DAY_MS) };
  };
