import type { KeepReason } from '#core/decision/keep-reasons.ts';
import type { VaultRole } from '#core/evidence/record.ts';
import { continueReadBackWait } from '#core/sets/retention-state.ts';
import { type RetentionLog, updateVaultState } from '../policy/state.ts';
import type { RetentionPlan } from './retain.ts';

type Decision = RetentionPlan['sets'][number];

const UNTIL_READ: readonly KeepReason['code'][] = ['history-unread', 'no-newer-read'];

const isKeptOnlyFor = ({ keep, reasons }: Decision, codes: readonly KeepReason['code'][]): boolean =>
  keep && reasons.every(({ code }) => codes.includes(code));

/** Whether all of a backup's data was read back lately. */
export function isReadBack({ history }: RetentionPlan, seq: number): boolean {
  const backup = history.facts.backups.find(({ manifest }) => manifest.seq === seq);
  return backup?.manifest.components.every(({ component }) => backup.isRead(component)) === true;
}

/** Whether a backup that would replace this one in the history is cold, and so cannot be read back. */
function waitsForColdBackup(plan: RetentionPlan, seq: number): boolean {
  const unread = (plan.history.cover?.replacements.get(seq) ?? []).filter((each) => !isReadBack(plan, each));
  return plan.sets.some(({ set }) => unread.includes(set.seq) && set.row.condition === 'cold');
}

/** Records which backups wait for a read-back, so that the read-back and the checks need no plan of their own. */
export async function recordReadBackWait(log: RetentionLog, role: VaultRole, plan: RetentionPlan, now: Date) {
  const waiting = plan.sets
    .filter((each) => isKeptOnlyFor(each, UNTIL_READ))
    // The second vault waits for nothing while the first keeps the backup.
    .filter(({ set }) => role === 'first' || set.stored.tombstone !== undefined)
    // No budget would end this wait, and a cold backup is cheap to keep.
    .filter(({ set }) => !waitsForColdBackup(plan, set.seq))
    .map(({ set }) => set.seq)
    .toReversed();
  const replacements = new Set(waiting.flatMap((seq) => plan.history.cover?.replacements.get(seq) ?? []));
  const needs = [...replacements].filter((seq) => !isReadBack(plan, seq)).sort((a, b) => a - b);
  await updateVaultState(log, role, (state) => ({
    ...state,
    readBack: continueReadBackWait(state.readBack, { waiting, needs }, now),
  }));
}
