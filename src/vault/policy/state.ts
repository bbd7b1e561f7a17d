import type { VaultRole } from '#core/evidence/record.ts';
import { toInstant } from '#core/names.ts';
import {
  type EarlierRules,
  NO_RETENTION_STATE,
  RetentionState,
  type VaultState,
  WEEK_MS,
} from '#core/sets/retention-state.ts';
import { openTaskState, type StatePlace, type TaskState } from '../records/task-state.ts';

export type RetentionLog = TaskState<RetentionState>;

/** Like the evidence, the first vault has the state of both. The second account has one of its own, for all nodes. */
export const openRetentionLog = (vault: StatePlace['vault'], node: string, keys: StatePlace['keys']): RetentionLog =>
  openTaskState({ vault, name: `${node}.retention`, keys }, RetentionState, NO_RETENTION_STATE);

export const updateVaultState = async (
  log: RetentionLog,
  role: VaultRole,
  change: (state: VaultState, record: number) => VaultState,
): Promise<VaultState> => (await log.update((state, n) => ({ ...state, [role]: change(state[role], n) })))[role];

/** The announced changes of a vault's settings, each with the end of its week. */
export async function listPolicyWaits(log: RetentionLog, role: VaultRole) {
  const waits: (EarlierRules & { readonly until: string })[] = [];
  for (const earlier of (await log.read())[role].earlier) {
    const began = (await log.readWriteTime(earlier.record)) ?? new Date(earlier.at);
    waits.push({ ...earlier, until: toInstant(new Date(began.getTime() + WEEK_MS)) });
  }
  return waits;
}
