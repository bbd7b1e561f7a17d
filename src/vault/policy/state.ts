import type { VaultRole } from '../../core/evidence/record.ts';
import { toInstant } from '../../core/names.ts';
import type { RetentionPolicy } from '../../core/sets/retention-policy.ts';
import {
  changePolicy,
  type EarlierRules,
  extendPolicy,
  isShortenedBy,
  judgeWeek,
  NO_RETENTION_STATE,
  RetentionState,
  type VaultState,
  WEEK_MS,
} from '../../core/sets/retention-state.ts';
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

interface ScheduledPass {
  readonly role: VaultRole;
  readonly keep: RetentionPolicy;
  readonly now: Date;
  /** The ids of the backups that a policy would give up. Called only if the policy was just shortened. */
  readonly listGivenUp: (keep: RetentionPolicy) => Promise<readonly string[]>;
}

/**
 * Records the config's policy, and resolves to the one that scheduled retention applies. For a week after `history`,
 * `monthly` or `yearly` was shortened, that one has the earlier value.
 */
export async function recordScheduledPolicy(log: RetentionLog, pass: ScheduledPass): Promise<RetentionPolicy> {
  const { role, keep, now, listGivenUp } = pass;
  const before = await endFinishedWeeks(log, pass);
  let backups = 0;
  if (isShortenedBy(before.rules, keep)) {
    const givenUpAnyway = new Set(await listGivenUp(extendPolicy(keep, before)));
    backups = (await listGivenUp(keep)).filter((id) => !givenUpAnyway.has(id)).length;
  }
  const at = toInstant(now);
  const after = await updateVaultState(log, role, (state, record) =>
    changePolicy(state, keep, { record, at, backups }),
  );
  return extendPolicy(keep, after);
}

/** This machine's clock only decides when to ask the store for its time. */
async function endFinishedWeeks(log: RetentionLog, { role, now }: ScheduledPass): Promise<VaultState> {
  const state = (await log.read())[role];
  const starts = new Map<number, Date | undefined>();
  for (const { record } of state.earlier) starts.set(record, await log.readWriteTime(record));
  if ([...starts.values()].every((began) => judgeWeek(began, now) === 'running')) return state;
  const storeTime = await log.readStoreTime();
  const continueWeek = (earlier: EarlierRules, record: number): EarlierRules[] => {
    const week = judgeWeek(starts.get(earlier.record), storeTime);
    if (week === 'over') return [];
    return [week === 'running' ? earlier : { ...earlier, record, at: toInstant(now) }];
  };
  return updateVaultState(log, role, (latest, record) => ({
    ...latest,
    earlier: latest.earlier.flatMap((each) => continueWeek(each, record)),
  }));
}

/** The policy that a preview applies. A change that retention has not seen yet shows its full effect. */
export const readAnnouncedPolicy = async (log: RetentionLog, role: VaultRole, keep: RetentionPolicy) =>
  extendPolicy(keep, { ...(await log.read())[role], rules: {} });

/** The earlier rules that still apply in a vault, each with the end of its week. */
export async function listPolicyWaits(log: RetentionLog, role: VaultRole) {
  const waits: (EarlierRules & { readonly until: string })[] = [];
  for (const earlier of (await log.read())[role].earlier) {
    const began = (await log.readWriteTime(earlier.record)) ?? new Date(earlier.at);
    waits.push({ ...earlier, until: toInstant(new Date(began.getTime() + WEEK_MS)) });
  }
  return waits;
}
