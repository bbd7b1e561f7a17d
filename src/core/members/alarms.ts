import { describeStoredFailure } from '../text/failure.ts';
import { getAgeSeconds } from '../time/age.ts';
import { MANUAL_SUSPENSION_FAULT, type MemberFault } from './members.ts';

/** What the alarms need to know about a member. Times are ISO 8601, UTC. */
export interface WatchedMember {
  readonly state: string;
  readonly fault: MemberFault | null;
  readonly check?: { readonly faults: readonly MemberFault[] } | null;
  readonly environmentBackupTarget: boolean;
  /** When the member became a backup target; null if it is not one. */
  readonly targetSince: string | null;
  readonly lastReceiptAt: string | null;
  /** For each subscribed chain: since when the member has been missing files; null if it is up to date. */
  readonly behindSince: readonly (string | null)[];
}

type MemberAlarm = 'MEMBER_SUSPENDED' | 'MEMBER_LAGS' | 'BACKFILL_STALLED';

/** A chain is exported up to four times a day, so the alarm comes with the next delivery after a missed one. */
export const LAG_SECONDS = 6 * 3600;
/** Deliveries run every hour, so a backfill counts as stalled after two of them without a delivered file. */
const STALL_SECONDS = 2 * 3600;
/** Progress alone must not excuse a member for ever: it may be too slow, or in another chain. */
const MAX_BACKFILL_SECONDS = 7 * 86_400;

/** The fault that stops a member's deliveries until a person acts. A new registration that fails its check has one too. */
export function findStoppingFault(
  member: Pick<WatchedMember, 'state' | 'fault' | 'check' | 'environmentBackupTarget'>,
): MemberFault | undefined {
  const { state, fault, check, environmentBackupTarget } = member;
  if (state === 'invited' && environmentBackupTarget) return check?.faults[0];
  return state === 'suspended' && fault !== null && fault.name !== MANUAL_SUSPENSION_FAULT ? fault : undefined;
}

/** The alarms of one member, each with its message; undefined if it is not raised. */
export function evaluateMemberAlarms(
  member: WatchedMember,
  now: Date,
): Readonly<Record<MemberAlarm, string | undefined>> {
  const { state, fault, environmentBackupTarget, targetSince, lastReceiptAt } = member;
  const messages: Record<MemberAlarm, string | undefined> = {
    MEMBER_SUSPENDED: undefined,
    MEMBER_LAGS: undefined,
    BACKFILL_STALLED: undefined,
  };
  const stopping = findStoppingFault(member);
  if (stopping !== undefined) return { ...messages, MEMBER_SUSPENDED: describeStoredFailure(stopping) };
  const oldest = member.behindSince.filter((since) => since !== null).toSorted()[0];
  if (!environmentBackupTarget || targetSince === null || state === 'suspended' || oldest === undefined)
    return messages;
  const why = fault === null ? '' : `; ${describeStoredFailure(fault)}`;
  // Backfill: files from before the member became a backup target raise an alarm if their delivery stalls or lasts.
  if (Date.parse(oldest) < Date.parse(targetSince)) {
    const lastProgressAt = lastReceiptAt !== null && lastReceiptAt > targetSince ? lastReceiptAt : targetSince;
    if (getAgeSeconds(lastProgressAt, now) > STALL_SECONDS)
      messages.BACKFILL_STALLED = `nothing was delivered since ${lastProgressAt}${why}`;
    if (getAgeSeconds(targetSince, now) > MAX_BACKFILL_SECONDS)
      messages.MEMBER_LAGS = `the backfill that began at ${targetSince} is still not complete${why}`;
  } else if (getAgeSeconds(oldest, now) > LAG_SECONDS) {
    messages.MEMBER_LAGS = `the backup of ${oldest} is still not delivered${why}`;
  }
  return messages;
}
