import { decideBackups } from '../decision/decide.ts';
import type { Backup } from '../decision/facts.ts';
import { getAnchoringRules, keepsAll, PERIODS, type RetentionPolicy } from '../sets/retention-policy.ts';
import { createCalendar } from '../time/calendar.ts';

const DAY = 86_400;

/** The last second of a day, a week, a month and a year. The rules overlap least then, and so keep the most. */
const END_MS = Date.UTC(2028, 11, 31, 23, 59, 59);

/** A node whose backups all succeed. */
export interface RetainedSchedule {
  readonly everySeconds: number;
  readonly keep: RetentionPolicy;
  /** The limit of the gap rule. Default: none. */
  readonly maxGapHours?: number | undefined;
  /** Whether the node's first backup is pinned. */
  readonly hasPin?: boolean;
}

/** A backup's age is the number of backups after it. */
interface KeptBackups {
  /** This many of the newest backups are all kept. They can be millions, so they are only counted. */
  readonly recent: number;
  /** The ages of the other kept backups, youngest first. */
  readonly olderAges: readonly number[];
}

/** Many nodes have the same schedule, and each default policy is tried for all of them. */
const simulated = new Map<string, KeptBackups>();

function findKeptAfterDays(days: number, { everySeconds, keep, maxGapHours, hasPin }: RetainedSchedule): KeptBackups {
  const taken = Math.ceil((days * DAY) / everySeconds);
  if (keepsAll(keep) || taken === 0) return { recent: taken, olderAges: [] };

  const key = JSON.stringify([taken, everySeconds, keep, maxGapHours, hasPin]);
  return simulated.getOrInsertComputed(key, () =>
    simulateRetention(taken, { everySeconds, keep, maxGapHours }, hasPin === true),
  );
}

/** Counts the backups that retention keeps after this many days, by applying it to a simulated node. */
export function countSetsAfterDays(days: number, schedule: RetainedSchedule): number {
  const { recent, olderAges } = findKeptAfterDays(days, schedule);
  return recent + olderAges.length;
}

/** The ages in seconds of the backups that `countSetsAfterDays` counts, youngest first. */
export function listKeptAgesAfterDays(days: number, schedule: RetainedSchedule): number[] {
  const { recent, olderAges } = findKeptAfterDays(days, schedule);
  const recentAges = Array.from({ length: recent }, (_, age) => age);
  return [...recentAges, ...olderAges].map((age) => age * schedule.everySeconds);
}

/** The highest number of backups of one node at any time. Infinite if it grows without end. */
export function countMaxSets(schedule: RetainedSchedule): number {
  const { keep, everySeconds, maxGapHours, hasPin } = schedule;
  const isAnchoredForever = maxGapHours !== undefined && (hasPin === true || keep.history === 'forever');
  if (keepsAll(keep) || isAnchoredForever) return Infinity;
  return countSetsAfterDays(getReachSeconds(keep, everySeconds) / DAY + 1, schedule);
}

/** How many backups a pin adds each year, once it is older than all that the policy keeps. */
export function countYearlyGrowthFromPin(schedule: RetainedSchedule): number {
  if (schedule.keep.history === 'forever') return 0;
  const days = getReachSeconds(schedule.keep, schedule.everySeconds) / DAY;
  const pinned = { ...schedule, hasPin: true };
  return countSetsAfterDays(days + 365, pinned) - countSetsAfterDays(days, pinned);
}

/** An age beyond which no rule keeps a backup. */
function getReachSeconds(keep: RetentionPolicy, everySeconds: number): number {
  const { keepLast = 0, within = 0, history } = keep;
  const periods = PERIODS.map(({ rule, days }) => (keep[rule] ?? 0) * Math.max(days * DAY, everySeconds));
  return (
    Math.max(keepLast * everySeconds, within, typeof history === 'number' ? history : 0, ...periods) + everySeconds
  );
}

/**
 * Years of frequent backups would be millions, so the rule sees only
 * those that it can choose: the last of each day, and as many between them as the gap rule needs.
 */
function simulateRetention(
  taken: number,
  { everySeconds, keep, maxGapHours }: RetainedSchedule,
  hasPin: boolean,
): KeptBackups {
  const { keepLast = 0 } = getAnchoringRules(keep);
  const { within, history } = keep;
  const toAge = (seconds: number) => Math.min(taken - 1, Math.floor(seconds / everySeconds));
  // A connected history needs a backup in each pruning window, as the gap rule does after a pin.
  const historyAge = history === undefined ? undefined : toAge(history === 'forever' ? Infinity : history);
  const pinnedAge = hasPin ? taken - 1 : historyAge;
  const anchoredAge = Math.max(pinnedAge ?? 0, toAge(getReachSeconds(getAnchoringRules(keep), everySeconds)));
  const oldestAge = Math.max(anchoredAge, toAge(getReachSeconds(keep, everySeconds)));
  const gapAge = Math.max(1, Math.floor(((maxGapHours ?? Infinity) * 3600) / everySeconds));

  const ages = new Set([toAge(Math.max(0, keepLast - 1) * everySeconds), pinnedAge ?? 0]);
  for (let age = 0; age <= oldestAge;) {
    ages.add(age);
    const dayBefore = Math.ceil(((Math.floor((age * everySeconds) / DAY) + 1) * DAY) / everySeconds);
    age = age < anchoredAge ? Math.min(dayBefore, age + gapAge) : dayBefore;
  }
  const sets = [...ages].map(
    (age): Backup => ({
      seq: taken - age,
      sealedAt: new Date(END_MS - age * everySeconds * 1000).toISOString(),
      reason: 'schedule',
      verdict: 'proven',
      condition: 'whole',
      pinned: age === pinnedAge,
    }),
  );
  const policy = { ...keep, keepLast: [...ages].filter((age) => age < keepLast).length };
  const terms = { policy, calendar: createCalendar('UTC'), now: new Date(END_MS), maxGapHours };
  const decided = decideBackups({ ...terms, place: 'first-vault', backups: sets }).sets;
  // `keepLast` and `within` also keep the recent backups that the rule did not see.
  const recent = Math.min(taken, Math.max(keepLast, within === undefined ? 0 : toAge(within) + 1));
  const keptAges = decided.filter((each) => each.keep).map(({ set }) => taken - set.seq);
  return { recent, olderAges: keptAges.filter((age) => age >= recent).sort((a, b) => a - b) };
}
