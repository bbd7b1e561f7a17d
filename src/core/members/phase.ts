import * as z from 'zod';
import type { StatusView } from './api.ts';
import { isFileFault } from './check-reports.ts';
import { isAwaited, MANUAL_SUSPENSION_FAULT, type MemberFault } from './members.ts';

/** What is recorded about a member. The members' API has most of it, and the operator knows the rest. */
export interface MemberFacts
  extends Pick<
    StatusView,
    | 'member'
    | 'at'
    | 'state'
    | 'destination'
    | 'environmentBackupTarget'
    | 'targetSince'
    | 'chains'
    | 'chainFiles'
    | 'check'
    | 'checkWanted'
    | 'fault'
    | 'retry'
    | 'lastReceiptAt'
    | 'readBack'
    | 'mayReturn'
  > {
  /** Null if it is not known what the member lacks. */
  readonly behind: Readonly<StatusView['behind']> | null;
  /** Whether the config disables the member. */
  readonly isDisabled?: boolean;
}

/** `repaired`: a fault has suspended the member, and a later check has passed. `stopped`: it has not. */
export const Phase = z.enum([
  'unregistered',
  'invited',
  'checking',
  'check-failed',
  'paused',
  'active',
  'failing',
  'stopped',
  'repaired',
  'suspended',
  'disabled',
  'left',
]);
export type Phase = z.infer<typeof Phase>;

/**
 * What the receipts say. `complete`: everything was delivered, and no fault is known. `unconfirmed`: everything was
 * delivered, but nothing has shown since the last fault that it is still there.
 */
export const Copy = z.enum(['complete', 'manifests-only', 'behind', 'unconfirmed', 'nothing-due']);
export type Copy = z.infer<typeof Copy>;

/** A fault requests a check, so a passed check is newer than the fault only if none is pending. */
const hasCurrentCheck = ({ check, checkWanted }: MemberFacts): boolean => !checkWanted && check?.faults.length === 0;

/** A check that has looked at the files has also looked at the one that an earlier read-back has reported. */
export function hasReadBackFault(facts: MemberFacts): boolean {
  const { readBack, check } = facts;
  if (readBack === null || readBack.fault === null) return false;
  return !(hasCurrentCheck(facts) && check?.reads === true && check.at >= readBack.at);
}

export function findPhase(facts: MemberFacts): Phase {
  const { state, destination, fault, checkWanted } = facts;
  if (state === 'left') return 'left';
  if (facts.isDisabled === true) return 'disabled';
  if (fault?.name === MANUAL_SUSPENSION_FAULT) return 'suspended';
  if (destination === null) return 'unregistered';
  if (state === 'suspended') return hasCurrentCheck(facts) ? 'repaired' : 'stopped';
  if (state === 'degraded') return 'failing';
  if (state === 'active') return 'active';

  if (isAwaited(facts) && (fault === null || fault.name === 'NO_SUCH_BUCKET')) return 'invited';
  if (fault !== null) return 'check-failed';
  if (state === 'checked') return 'paused';
  return checkWanted ? 'checking' : 'check-failed';
}

export function judgeCopy(facts: MemberFacts): Copy {
  const { state, behind, fault, check, chainFiles } = facts;
  if (state === 'left') return 'nothing-due';
  if (behind === null) return 'unconfirmed';
  if (behind.some(({ manifests }) => manifests > 0)) return 'behind';
  if (behind.every(({ head }) => head === null)) return 'nothing-due';

  const isInDoubt = fault !== null || check?.faults.length !== 0 || hasReadBackFault(facts);
  if (isInDoubt) return 'unconfirmed';
  return chainFiles ? 'complete' : 'manifests-only';
}

/** When a check has seen the name and size of every file. Null if files were delivered, or a fault was found, since. */
export function findSeenCompleteAt(facts: MemberFacts): string | null {
  const { check, lastReceiptAt } = facts;
  const copy = judgeCopy(facts);
  if (copy !== 'complete' && copy !== 'manifests-only') return null;
  return check?.reads === true && lastReceiptAt !== null && check.at >= lastReceiptAt ? check.at : null;
}

export function listOpenFaults(facts: MemberFacts): MemberFault[] {
  const { fault, check, checkWanted } = facts;
  const phase = findPhase(facts);
  // Until an invited member has deployed its invitation, a missing bucket is the expected answer.
  if (['left', 'invited', 'repaired'].includes(phase)) return [];

  const found = check?.faults ?? [];
  // The check is then newer than the suspension, and lists what remains of its reason.
  if (fault === null || (phase === 'stopped' && !checkWanted)) return found;
  return [
    fault,
    ...found.filter((each) => each.name !== fault.name || (isFileFault(each) && each.message !== fault.message)),
  ];
}
