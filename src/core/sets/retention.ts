import { isInFuture } from '../time/future.ts';
import type { IdentitiesState } from './absent-identities.ts';
import type { Reason } from './manifest.ts';
import type { Verdict } from './positions.ts';

/** What retention needs to know about a set that has not expired. */
export interface RetainableSet {
  readonly seq: number;
  /** ISO 8601, UTC. */
  readonly sealedAt: string;
  /** Sets with a reason other than `schedule` and `manual` are kept. */
  readonly reason: Reason;
  readonly verdict: Verdict['status'];
  /** For ledgers with identities; `missing` if the set should have them. */
  readonly identities?: IdentitiesState['state'] | undefined;
  /** Whether a user has pinned the set, which protects it from retention. */
  readonly pinned?: boolean;
  /** Whether the scheduler took it between two scheduled ones. */
  readonly isExtra?: boolean;
}

/** How many sets of one node to keep. Only days and weeks with a set count. */
export interface RetentionPolicy {
  readonly keepLast?: number | undefined;
  readonly daily?: number | undefined;
  readonly weekly?: number | undefined;
  /** The day and week of a time in the config's time zone, such as `2026-11-21` and `2026-W47`. */
  readonly formatDay: (instant: string) => string;
  readonly formatWeek: (instant: string) => string;
}

export interface RetentionGuards {
  /** Sets that somebody needs, by number, with the reason, such as a restore plan that was not applied yet. */
  readonly inUse: ReadonlyMap<number, string>;
  /** The ledger's pruning window. Dropping sets must not make a gap between two kept sets longer than this. */
  readonly maxGapHours?: number | undefined;
  /** The numbers of the sets that no restore would take. They close no gap. */
  readonly faulty?: ReadonlySet<number>;
}

/** The decision about a set, with all reasons. */
export interface KeptSet<S extends RetainableSet = RetainableSet> {
  readonly set: S;
  readonly keep: boolean;
  readonly reasons: readonly string[];
}

/**
 * Decides for every set, newest first. Each rule that keeps a set adds its reason; sets without a reason are dropped.
 */
export function decideRetention<S extends RetainableSet>(
  sets: readonly S[],
  policy: RetentionPolicy,
  now: Date,
  guards: RetentionGuards,
): KeptSet<S>[] {
  const newestFirst = sets.toSorted((a, b) => b.seq - a.seq);
  const reasons = new Map(newestFirst.map((set) => [set, [] as string[]]));
  const addKeepReason = (set: S, reason: string) => reasons.get(set)?.push(reason);

  // Sets from the future are kept, but take the place of no other: their age is unknown.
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
  // Extra backups take the place of no other, and add only one to the backups that are kept.
  const counted = newestFirst.filter(({ isExtra }) => isExtra !== true);
  const extra = newestFirst.slice(0, keepLast ?? 1).find(({ isExtra }) => isExtra);
  if (extra !== undefined) addKeepReason(extra, 'the newest extra backup');
  for (const set of counted.slice(0, keepLast ?? 0)) addKeepReason(set, `one of the last ${keepLast}`);
  for (const [day, set] of pickNewestPreferablyVerifiedPerPeriod(counted, formatDay).slice(0, daily ?? 0))
    addKeepReason(set, `the last of ${day}`);
  for (const [week, set] of pickNewestPreferablyVerifiedPerPeriod(counted, formatWeek).slice(0, weekly ?? 0))
    addKeepReason(set, `the last of ${week}`);
}

/** Picks the set to keep for each day or week, newest first: the newest verified one, or else the newest. */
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
  // If the newest set lacks the identities, keep the last set that has them.
  const withIdentities = newestFirst[0]?.identities === 'missing' ? newestFirst.find(hasIdentities) : undefined;
  for (const set of newestFirst) {
    const user = inUse.get(set.seq);
    if (set === withIdentities) addKeepReason(set, 'the newest backup with the node’s identities');
    if (set === newestGood) addKeepReason(set, 'the newest backup that is in order');
    if (set.verdict !== 'proven' && set.seq > (newestGood?.seq ?? 0))
      addKeepReason(set, 'its order is unknown, but no newer backup is in order');
    if (set.reason !== 'schedule' && set.reason !== 'manual') addKeepReason(set, `pinned: taken for ${set.reason}`);
    if (set.pinned === true) addKeepReason(set, 'pinned');
    if (user !== undefined) addKeepReason(set, `in use: ${user}`);
    // A future date means that a clock is wrong. Never drop a set of unknown age.
    if (!(Date.parse(set.sealedAt) <= now.getTime())) addKeepReason(set, 'dated in the future');
  }
}

const hasIdentities = ({ identities }: RetainableSet): boolean => identities === 'held';

const HOUR_MS = 3_600_000;

/** Longer than the longest schedule. Such a pause between two backups may be a clock that has jumped ahead. */
const LONG_PAUSE_MS = 8 * 24 * HOUR_MS;

/** How long somebody has to correct the clock, before retention believes it. */
const PAUSE_GRACE_MS = 7 * 24 * HOUR_MS;

/** The two consecutive sets around a long pause that has ended within the grace period. */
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

/** Dates after a long pause may be wrong, so for a while they take the place of no day or week before it. */
function markSetsBeforeRecentPause<S extends RetainableSet>(
  newestFirst: readonly S[],
  policy: RetentionPolicy,
  now: Date,
  addKeepReason: Keep<S>,
): void {
  const pause = findRecentPause(newestFirst, now);
  if (pause === undefined) return;
  // The next run finds the pause by these two.
  const kept = new Set([pause.before, pause.after]);
  const earlier = newestFirst.filter(({ seq }) => seq <= pause.before.seq);
  markSetsKeptByPolicy(earlier, { ...policy, keepLast: 0 }, (set) => kept.add(set));
  for (const set of kept) addKeepReason(set, 'for a week after a long pause, in case the clock is ahead');
}

/** The time by which holds end: `now`, or the start of a long pause that is recent or still lasts. */
export function findTimeForHolds(sets: readonly RetainableSet[], now: Date): Date {
  const dated = sets.filter(({ sealedAt }) => !isInFuture(new Date(sealedAt), now)).sort((a, b) => b.seq - a.seq);
  const [newest] = dated;
  const isPaused = newest !== undefined && now.getTime() - Date.parse(newest.sealedAt) > LONG_PAUSE_MS;
  const last = isPaused ? newest : findRecentPause(dated, now)?.before;
  return last === undefined ? now : new Date(last.sealedAt);
}

/** If two kept sets are too far apart, keeps as few sets between them as possible to make the gaps short enough. */
export function markSetsThatCloseGaps<S extends Pick<RetainableSet, 'sealedAt'>>(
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
