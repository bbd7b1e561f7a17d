import { defineError } from '../errors.ts';
import { isInFuture } from '../time/future.ts';
import type { Lease } from './manifest.ts';

/** A newer attempt (with a higher fence number) has claimed the slot, so this attempt's work is discarded. */
export const StaleFence = defineError('StaleFence', 'refused');

export type SlotDecision =
  | { readonly outcome: 'sealed' }
  | { readonly outcome: 'running'; readonly lease: Lease }
  | { readonly outcome: 'take'; readonly fence: number; readonly why: 'first' | 'failed' | 'expired' | 'holder gone' };

/**
 * Decides who may work on a slot. If its lease is sealed, the slot is done. If a lease is valid, another run is working
 * on it. Otherwise this run takes it with the next fence: files of an earlier attempt stay apart and are never cited.
 * `isHolderGone` returns true only if the holder's process has certainly ended.
 */
export function decideSlotClaim(
  latestLease: Lease | undefined,
  now: Date,
  isHolderGone: (holder: string) => boolean,
): SlotDecision {
  if (latestLease?.state === 'sealed') return { outcome: 'sealed' };
  if (latestLease === undefined) return { outcome: 'take', fence: 1, why: 'first' };
  const fence = latestLease.fence + 1;
  if (latestLease.state === 'failed') return { outcome: 'take', fence, why: 'failed' };
  if (!isLeaseValid(latestLease, now)) return { outcome: 'take', fence, why: 'expired' };
  if (isHolderGone(latestLease.holder)) return { outcome: 'take', fence, why: 'holder gone' };
  return { outcome: 'running', lease: latestLease };
}

/** A lease from the future counts as expired, or it would block its slot until then. Its fence keeps that safe. */
export const isLeaseValid = ({ at, expiresAt }: Pick<Lease, 'at' | 'expiresAt'>, now: Date): boolean =>
  Date.parse(expiresAt) > now.getTime() && !isInFuture(new Date(at), now);

/** How long a lease is valid without renewal. Each poll renews it, at least every 5 minutes. */
export const LEASE_SECONDS = 900;

/** Whether a third of the lease's time has passed. Renewing only then keeps the number of lease versions small. */
export const needsRenewal = (lease: Lease, now: Date): boolean =>
  !isLeaseValid(lease, now) || Date.parse(lease.expiresAt) - now.getTime() < (LEASE_SECONDS * 1000 * 2) / 3;
