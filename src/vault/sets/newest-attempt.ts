import { GRACE_MS } from '#core/checks/grace.ts';
import type { Lease } from '#core/sets/manifest.ts';
import { isInFuture } from '#core/time/future.ts';
import { toSlot } from '#core/time/schedule.ts';
import type { Vault } from '#core/vault.ts';
import { getLeasesPrefix, parseKeyNumber } from '../layout/layout.ts';
import { readOrAddFinding } from '../logs/verify-log.ts';
import { readLease } from '../records/leases.ts';

/** The newest attempt at a due slot or a later one. */
export interface NewestAttempt {
  /** Undefined if there is no attempt. */
  readonly slot: string | undefined;
  /** The newest lease. Undefined if there is none, or it cannot be read. */
  readonly lease: Lease | undefined;

  /** The keys of the leases before the newest, oldest first. */
  readonly earlierKeys: readonly string[];
  /** All slots that have an attempt. A manual backup's slot is the second of its start. */
  readonly slots?: readonly string[];
}

/** Slots of schedules are named by time (`toSlot`), so they sort by time. Names from people do not. */
const SCHEDULED_SLOT_PATTERN = /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ$/;

/** Finds the newest backup attempt at `earliestSlot` or a later slot that is not in the future, with one listing and one read. */
export async function findNewestAttemptSinceSlot(
  vault: Vault,
  node: string,
  earliestSlot: string,
  now: Date,
): Promise<NewestAttempt> {
  const versions: { key: string; slot: string }[] = [];
  for await (const { key } of vault.list(getLeasesPrefix(node), `${getLeasesPrefix(node)}${earliestSlot}`)) {
    const [slot = ''] = key.slice(getLeasesPrefix(node).length).split('/');
    if (slot < earliestSlot || !SCHEDULED_SLOT_PATTERN.test(slot) || parseKeyNumber(key) === undefined) continue;
    if (!isInFuture(new Date(slot), now)) versions.push({ key, slot });
  }
  const slots = [...new Set(versions.map((each) => each.slot))];
  const newest = versions.pop();
  const earlierKeys = versions.map(({ key }) => key);
  if (newest === undefined) return { slot: undefined, lease: undefined, earlierKeys };
  const { key, slot } = newest;
  const lease = await readOrAddFinding([], key, () => readLease(vault, key));
  return { slot, lease: lease?.value, earlierKeys, slots };
}

interface FailureSearch {
  readonly vault: Vault;
  readonly now: Date;
  /** When the newest backup was finished. It resolves all earlier failures. */
  readonly sealedAt: Date | undefined;
  /** An execution that is stopped or times out records nothing, so its lease only expires. */
  readonly isOnAws: boolean;
}

const ABANDONED = { name: 'RunAbandoned', message: 'its execution was stopped, or has timed out' };

/** The lease of the last finished attempt, if that failed. A running or interrupted attempt hides no earlier failure. */
export async function findLastFailure(
  attempt: NewestAttempt,
  { vault, now, sealedAt, isOnAws }: FailureSearch,
): Promise<Lease | undefined> {
  const isResolved = ({ state, at }: Lease) =>
    state === 'sealed' || (sealedAt !== undefined && !isInFuture(sealedAt, now) && sealedAt > new Date(at));
  let keys = [...attempt.earlierKeys];
  let lease = attempt.lease;
  let later: Lease | undefined;
  while (lease !== undefined && !isResolved(lease)) {
    if (lease.state === 'failed' && lease.error?.name !== 'Interrupted') return lease;
    const isRenewed = later?.slot === lease.slot && later.fence === lease.fence;
    const hasExpired = lease.state === 'held' && !isRenewed && Date.parse(lease.expiresAt) + GRACE_MS < now.getTime();
    if (isOnAws && hasExpired) return { ...lease, error: ABANDONED };
    // The other versions of a slot's first attempt are only renewals.
    const slotPrefix = getLeasesPrefix(lease.node, lease.slot);
    if (lease.fence === 1) keys = keys.filter((each) => !each.startsWith(slotPrefix));
    const key = keys.pop();
    later = lease;
    lease = key === undefined ? undefined : (await readOrAddFinding([], key, () => readLease(vault, key)))?.value;
  }
  return attempt.lease?.state === 'failed' && !isResolved(attempt.lease) ? attempt.lease : undefined;
}

/** When the first attempt at a slot after this time began. Undefined if there is none. Rejects with `NotADocument`. */
export async function findFirstAttemptTime(
  vault: Vault,
  node: string,
  after: Date,
  now: Date,
): Promise<Date | undefined> {
  const prefix = getLeasesPrefix(node);
  for await (const { key } of vault.list(prefix, `${prefix}${toSlot(after)}/~`)) {
    // Slots that people have named do not sort by time.
    if (!/^\d{4}-\d\d-\d\dT/.test(key.slice(prefix.length)) || parseKeyNumber(key) === undefined) continue;
    const lease = await readLease(vault, key);
    // A date in the future must not prolong a wait.
    if (lease !== undefined) return isInFuture(new Date(lease.value.at), now) ? after : new Date(lease.value.at);
  }
  return undefined;
}
