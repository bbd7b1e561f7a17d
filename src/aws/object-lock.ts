import { getLockDays, type LockPolicy } from '../core/object-lock.ts';
import type { Clock } from '../core/ports.ts';
import type { S3VaultOptions } from './s3/bucket.ts';

const DAY_MS = 86_400_000;

/** Returns a function that computes a new object's Object Lock from the period that the policy sets for its key. */
export const createObjectLockResolver =
  (policy: LockPolicy, { now }: Clock): NonNullable<S3VaultOptions['lockFor']> =>
  (key) => {
    const days = getLockDays(key, policy);
    return days === undefined
      ? undefined
      : { mode: policy.mode, retainUntil: new Date(now().getTime() + days * DAY_MS) };
  };
