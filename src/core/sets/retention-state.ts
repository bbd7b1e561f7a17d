import * as z from 'zod';
import { Instant, toInstant } from '../names.ts';
import { DAY_MS } from '../time/day.ts';
import { isInFuture } from '../time/future.ts';
import { keepsAll, RetentionPolicy } from './retention-policy.ts';

export const WEEK_MS = 7 * DAY_MS;

/** The log of the second account's retention has this event while an earlier policy applies, which raises an alarm. */
export const POLICY_WAITS = 'policy-shortened';

/** Likewise for a new gap in the history of its copies. */
export const HISTORY_GAP_FOUND = 'history-gap';

/** The second account has one policy for all nodes, so it keeps one state under this name. */
export const ALL_NODES = 'all';

/** The rules whose backups no later backup replaces. */
const LongRules = RetentionPolicy.pick({ history: true, monthly: true, yearly: true });
export type LongRules = z.infer<typeof LongRules>;

/** The notification of a change of settings. Release 0.9.0 applies its `rules` for the week. */
const EarlierRules = z.strictObject({
  rules: LongRules,
  /** The week began when the store received the record with this number. */
  record: z.int().min(1),
  /** The same time, by the writer's clock. */
  at: Instant,
  /** The number of backups that only the earlier settings kept at that time. */
  backups: z.int().min(0),
});
export type EarlierRules = z.infer<typeof EarlierRules>;

const ReadBackWait = z.strictObject({
  /** The backups that must be read back, oldest first. */
  needs: z.array(z.int().min(1)),
  /** The backups that have been kept for a read-back since `since`. */
  waiting: z.array(z.int().min(1)),
  since: Instant,
  isOverdue: z.boolean(),
});
export type ReadBackWait = z.infer<typeof ReadBackWait>;

const VaultState = z.strictObject({
  rules: LongRules,
  earlier: z.array(EarlierRules),
  readBack: ReadBackWait.nullable(),
});
export type VaultState = z.infer<typeof VaultState>;

/** What retention remembers about a node in each vault. Release 0.9.0 reads it strictly, so it can get no new field. */
export const RetentionState = z.strictObject({ first: VaultState, second: VaultState });
export type RetentionState = z.infer<typeof RetentionState>;

const NO_VAULT_STATE: VaultState = { rules: {}, earlier: [], readBack: null };
export const NO_RETENTION_STATE: RetentionState = { first: NO_VAULT_STATE, second: NO_VAULT_STATE };

const LONG_RULES = LongRules.keyof().options;

const getLength = (value: number | 'forever' = 0): number => (value === 'forever' ? Infinity : value);

/** The longest `history`, `monthly` and `yearly` of these policies. */
export function pickLongRules(...policies: readonly LongRules[]): LongRules {
  const longest = LONG_RULES.flatMap((rule) => {
    const values = policies.flatMap((policy) => policy[rule] ?? []);
    return values.length === 0 ? [] : [[rule, values.reduce((a, b) => (getLength(b) > getLength(a) ? b : a))]];
  });
  return LongRules.parse(Object.fromEntries(longest));
}

/** `keep`, with each of `rules` that is longer than its own. A policy without any rule keeps every backup already. */
export const extendPolicy = (keep: RetentionPolicy, rules: LongRules): RetentionPolicy =>
  keepsAll(keep) ? keep : { ...keep, ...pickLongRules(keep, rules) };

/** Retention runs at least weekly, so it ends a wait before this. */
export const LONGEST_WAIT_MS = 2 * WEEK_MS + DAY_MS;

/** `doubtful`: a time is not known, or the clock has jumped. The week must then start again. */
export function judgeWeek(began: Date | undefined, now: Date | undefined): 'running' | 'over' | 'doubtful' {
  if (began === undefined || now === undefined || isInFuture(began, now)) return 'doubtful';
  const elapsedMs = now.getTime() - began.getTime();
  if (elapsedMs > LONGEST_WAIT_MS) return 'doubtful';
  return elapsedMs < WEEK_MS ? 'running' : 'over';
}

/** Keeps a record small, however many backups wait. */
const MAX_BACKUPS_NOTED = 50;

/** The wait after a pass of retention. It lasts while any backup that waited at its start still waits. */
export function continueReadBackWait(
  before: ReadBackWait | null,
  found: Pick<ReadBackWait, 'needs' | 'waiting'>,
  now: Date,
): ReadBackWait | null {
  if (found.waiting.length === 0) return null;
  const needs = found.needs.slice(0, MAX_BACKUPS_NOTED);
  const still = before?.waiting.filter((seq) => found.waiting.includes(seq)) ?? [];
  if (before === null || still.length === 0 || isInFuture(new Date(before.since), now))
    return { needs, waiting: found.waiting.slice(0, MAX_BACKUPS_NOTED), since: toInstant(now), isOverdue: false };
  const { since } = before;
  return { needs, waiting: still, since, isOverdue: now.getTime() - Date.parse(since) > WEEK_MS };
}
