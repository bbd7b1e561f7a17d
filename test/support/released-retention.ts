// The rules of 0.6.0, as the oracle for the policies that it accepts. Never change what they compute.

import type { BackupCopy } from '../../src/core/copies/copy-retention.ts';
import type { PeriodNames } from '../../src/core/sets/retention-policy.ts';
import { isInFuture } from '../../src/core/time/future.ts';
import type { RetainableSet, RetentionGuards } from './decision/policy.ts';

export type RetentionCounts = Partial<Record<'keepLast' | 'daily' | 'weekly', number | undefined>>;
type RetentionPolicy = RetentionCounts & PeriodNames;
const DAY = 86_400;
const RETIRED_AFTER_MS = 8 * 86_400_000;

export function decideRetention<S extends RetainableSet>(
  sets: readonly S[],
  policy: RetentionPolicy,
  now: Date,
  guards: RetentionGuards,
): { set: S; keep: boolean; reasons: string[] }[] {
  const newestFirst = sets.toSorted((a, b) => b.seq - a.seq);
  const reasons = new Map(newestFirst.map((set) => [set, [] as string[]]));
  const addKeepReason = (set: S, reason: string) => reasons.get(set)?.push(reason);

  const dated = newestFirst.filter(({ sealedAt }) => !isInFuture(new Date(sealedAt), now));
  markSetsKeptByPolicy(dated, policy, addKeepReason);
  markProtectedSets(newestFirst, dated, now, guards, addKeepReason);
  markSetsBeforeRecentPause(dated, policy, now, addKeepReason);
  const isKept = (set: S) => reasons.get(set)?.length !== 0;
  const sound = dated.filter(({ seq }) => guards.faulty?.has(seq) !== true);
  markSetsThatCloseGaps(sound, (set) => set === sound[0] || isKept(set), guards.maxGapHours, addKeepReason);
  markSetsThatCloseGaps(dated, isKept, guards.maxGapHours, addKeepReason);
  return newestFirst.map((set) => {
    const why = reasons.get(set) ?? [];
    return { set, keep: why.length > 0, reasons: why.length > 0 ? why : ['no rule keeps it'] };
  });
}

type Keep<S> = (set: S, reason: string) => void;

function markSetsKeptByPolicy<S extends RetainableSet>(
  newestFirst: readonly S[],
  policy: RetentionPolicy,
  addKeepReason: Keep<S>,
): void {
  const { keepLast, daily, weekly, formatDay, formatWeek } = policy;
  if (keepLast === undefined && daily === undefined && weekly === undefined) {
    for (const set of newestFirst) addKeepReason(set, 'the config has no retention');
  }
  const counted = newestFirst.filter(({ isExtra }) => isExtra !== true);
  const extra = newestFirst.slice(0, keepLast ?? 1).find(({ isExtra }) => isExtra);
  if (extra !== undefined) addKeepReason(extra, 'the newest extra backup');
  for (const set of counted.slice(0, keepLast ?? 0)) addKeepReason(set, `one of the last ${keepLast}`);
  for (const [day, set] of pickNewestPreferablyVerifiedPerPeriod(counted, formatDay).slice(0, daily ?? 0))
    addKeepReason(set, `the last of ${day}`);
  for (const [week, set] of pickNewestPreferablyVerifiedPerPeriod(counted, formatWeek).slice(0, weekly ?? 0))
    addKeepReason(set, `the last of ${week}`);
}

function pickNewestPreferablyVerifiedPerPeriod<S extends RetainableSet>(
  newestFirst: readonly S[],
  formatPeriod: (instant: string) => string,
): [string, S][] {
  const best = new Map<string, S>();
  for (const set of newestFirst) {
    const name = formatPeriod(set.sealedAt);
    const chosen = best.get(name);
    if (chosen === undefined || (chosen.verdict !== 'proven' && set.verdict === 'proven')) best.set(name, set);
  }
  return [...best];
}

function markProtectedSets<S extends RetainableSet>(
  newestFirst: readonly S[],
  dated: readonly S[],
  now: Date,
  { inUse }: RetentionGuards,
  addKeepReason: Keep<S>,
): void {
  const newestGood = dated.find(({ verdict }) => verdict === 'proven');
  const withIdentities = newestFirst[0]?.identities === 'missing' ? newestFirst.find(hasIdentities) : undefined;
  for (const set of newestFirst) {
    const reason = inUse.get(set.seq);
    const user = reason?.code === 'in-use' ? reason.by : undefined;
    if (set === withIdentities) addKeepReason(set, 'the newest backup with the node’s identities');
    if (set === newestGood) addKeepReason(set, 'the newest backup that is in order');
    if (set.verdict !== 'proven' && set.seq > (newestGood?.seq ?? 0))
      addKeepReason(set, 'its order is unknown, but no newer backup is in order');
    if (set.reason !== 'schedule' && set.reason !== 'manual') addKeepReason(set, `pinned: taken for ${set.reason}`);
    if (set.pinned === true) addKeepReason(set, 'pinned');
    if (user !== undefined) addKeepReason(set, `in use: ${user}`);
    if (!(Date.parse(set.sealedAt) <= now.getTime())) addKeepReason(set, 'dated in the future');
  }
}

const hasIdentities = ({ identities }: RetainableSet): boolean => identities === 'held';

const HOUR_MS = 3_600_000;

const LONG_PAUSE_MS = 8 * 24 * HOUR_MS;

const PAUSE_GRACE_MS = 7 * 24 * HOUR_MS;

function findRecentPause<S extends RetainableSet>(newestFirst: readonly S[], now: Date) {
  for (const [index, after] of newestFirst.entries()) {
    const before = newestFirst[index + 1];
    const endedAt = Date.parse(after.sealedAt);
    if (now.getTime() - endedAt > PAUSE_GRACE_MS) break;
    if (before?.seq === after.seq - 1 && endedAt - Date.parse(before.sealedAt) > LONG_PAUSE_MS)
      return { before, after };
  }
  return undefined;
}

function markSetsBeforeRecentPause<S extends RetainableSet>(
  newestFirst: readonly S[],
  policy: RetentionPolicy,
  now: Date,
  addKeepReason: Keep<S>,
): void {
  const pause = findRecentPause(newestFirst, now);
  if (pause === undefined) return;
  const kept = new Set([pause.before, pause.after]);
  const earlier = newestFirst.filter(({ seq }) => seq <= pause.before.seq);
  markSetsKeptByPolicy(earlier, { ...policy, keepLast: 0 }, (set) => kept.add(set));
  for (const set of kept) addKeepReason(set, 'for a week after a long pause, in case the clock is ahead');
}

function markSetsThatCloseGaps<S extends Pick<RetainableSet, 'sealedAt'>>(
  newestFirst: readonly S[],
  isKept: (set: S) => boolean,
  maxGapHours: number | undefined,
  addKeepReason: Keep<S>,
): void {
  if (maxGapHours === undefined) return;
  const reason = `without it, more than ${maxGapHours} h would be between two kept backups`;
  const isWithinGap = (newer: S, older: S) =>
    Date.parse(newer.sealedAt) - Date.parse(older.sealedAt) <= maxGapHours * HOUR_MS;
  const kept = [...newestFirst.entries()].filter(([, set]) => isKept(set));
  for (const [i, [olderAt, older]] of kept.entries()) {
    const [newerAt, newer] = kept[i - 1] ?? [olderAt, older];
    let from = newer;
    let between = newestFirst.slice(newerAt + 1, olderAt);
    while (between.length > 0 && !isWithinGap(from, older)) {
      const reached = Math.max(
        0,
        between.findLastIndex((set) => isWithinGap(from, set)),
      );
      from = between[reached] ?? from;
      addKeepReason(from, reason);
      between = between.slice(reached + 1);
    }
  }
}

export function selectKeptCopies(
  copies: readonly BackupCopy[],
  { keepLast = 0, daily = 0, weekly = 0 }: RetentionCounts,
  { formatDay, formatWeek }: PeriodNames,
): BackupCopy[] {
  const newestFirst = copies.toSorted((a, b) => b.takenAt.getTime() - a.takenAt.getTime());
  const newestMs = newestFirst[0]?.takenAt.getTime() ?? 0;
  const getDatabase = ({ kind, source }: BackupCopy) => `${kind} ${source}`;
  const pickLastOfPeriods = (count: number, format: (instant: string) => string) =>
    [...Map.groupBy(newestFirst, ({ takenAt }) => format(takenAt.toISOString())).values()]
      .slice(0, count)
      .flatMap((period) => [...Map.groupBy(period, getDatabase).values()].flatMap((own) => own.slice(0, 1)));
  const pickLast = (own: readonly BackupCopy[]) => {
    const isRetired = newestMs - (own[0]?.takenAt.getTime() ?? 0) > RETIRED_AFTER_MS;
    return own.slice(0, isRetired ? 1 : Math.max(1, keepLast));
  };
  return [
    ...[...Map.groupBy(newestFirst, getDatabase).values()].flatMap(pickLast),
    ...pickLastOfPeriods(daily, formatDay),
    ...pickLastOfPeriods(weekly, formatWeek),
  ];
}

function countSetsAfterDays(days: number, everySeconds: number, { keepLast, daily, weekly }: RetentionCounts): number {
  const taken = Math.ceil((days * DAY) / everySeconds);
  if (keepLast === undefined && daily === undefined && weekly === undefined) return taken;
  const last = Math.min(keepLast ?? 0, taken);
  const setsADay = Math.max(1, DAY / everySeconds);
  const daysAWeek = Math.min(7, Math.max(1, (7 * DAY) / everySeconds));
  const daysSoFar = Math.ceil(taken / setsADay);
  const daysOfLast = Math.ceil(last / Math.ceil(setsADay));
  const dailySets = Math.max(Math.min(daily ?? 0, daysSoFar), daysOfLast);
  const weeksOfDays = Math.ceil(dailySets / Math.ceil(daysAWeek));
  const weeklySets = Math.max(Math.min(weekly ?? 0, Math.ceil(daysSoFar / daysAWeek)), weeksOfDays);
  return Math.min(taken, last + (dailySets - daysOfLast) + (weeklySets - weeksOfDays));
}

export function countMaxSets(everySeconds: number, keep: RetentionCounts): number {
  const { keepLast = 0, daily = 0, weekly = 0 } = keep;
  if (keepLast + daily + weekly === 0) return Infinity;
  const days = (keepLast + daily + 7 * weekly) * Math.max(1, everySeconds / DAY);
  return countSetsAfterDays(days, everySeconds, keep);
}
