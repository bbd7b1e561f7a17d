/** Which objects get an Object Lock, for how long, and when it is renewed. */

import type { LockPolicy } from '#core/storage/object-lock.ts';
import { findFolder } from '#core/storage/vault-folders.ts';
import { DAY_MS } from '#core/time/day.ts';
import { parseKey, RUN_KINDS } from './parse-key.ts';

interface DatedObject {
  readonly key: string;
  readonly modifiedAt: Date;
}

/**
 * Returns the Object Lock period for a key. Undefined for objects that verification does not need, such as leases and
 * heartbeats, which are numerous and short-lived.
 */
export function getLockDays(key: string, policy: LockPolicy): number | undefined {
  const { recordDays, artifactDays, coversRecovery = false } = policy;
  const { kind, folder: name } = parseKey(key);

  if (kind === 'task') return undefined;
  if (kind === 'receipt' || kind === 'format') return recordDays;
  if (RUN_KINDS.includes(kind)) return artifactDays;
  // A deployment without renewals gives chunks the period of records, because later backups share them.
  if (kind === 'chunk' && coversRecovery) return artifactDays;

  const folder = findFolder(name);
  if (folder?.isLocked === true) return recordDays;

  const isForRecovery = ['node log', 'member log', 'files'].includes(folder?.kind ?? '') || name === 'lightning';
  return coversRecovery && isForRecovery ? recordDays : undefined;
}

/**
 * Whether another half of its period has passed for an object between the last complete renewal and `now`. So no lock
 * has to be read to know that it is due. Without an earlier renewal, every lock is due.
 */
export function isRenewalDue(object: DatedObject, days: number, last: Date | undefined, now: Date): boolean {
  if (last === undefined || last > now || awaitsFirstLock(object, last)) return true;

  const countHalves = (time: Date) =>
    Math.max(0, Math.floor((time.getTime() - object.modifiedAt.getTime()) / ((days * DAY_MS) / 2)));
  return countHalves(now) > countHalves(last);
}

/** AWS dates in whole seconds. */
export const isWrittenSince = ({ modifiedAt }: DatedObject, lastRenewal: Date | undefined): boolean =>
  lastRenewal === undefined || modifiedAt.getTime() >= lastRenewal.getTime() - 1000;

/** A Lightning replica, and a person's command for a deployment, may write without a lock. */
const awaitsFirstLock = (object: DatedObject, lastRenewal: Date): boolean =>
  findFolder(object.key)?.kind !== 'backups' && isWrittenSince(object, lastRenewal);

/**
 * Whether a renewal leaves an object alone that has never had a lock. Releases up to 0.8.0 locked nothing of a node,
 * member or slot named `tasks`, and an upgrade must not lock what they have stored.
 */
export function mayStayUnlocked(object: DatedObject, lastRenewal: Date | undefined): boolean {
  const wasExempt = object.key.split('/').slice(1, -1).includes('tasks');
  const isNew = lastRenewal !== undefined && awaitsFirstLock(object, lastRenewal);

  return wasExempt && !isNew;
}

/** Each renewal checks the locks of manifests and data. It leaves out the other records, because they are many. */
export function isLockWatched(key: string): boolean {
  const { kind, isSignature } = parseKey(key);
  return !isSignature && ['manifest', 'artifact', 'snapshot copy', 'chunk', 'chain file', 'genesis'].includes(kind);
}
