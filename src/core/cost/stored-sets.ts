import { countSetsAfterDays, type RetentionCounts } from '../snapshots/budget.ts';

/** A deployed bucket keeps a deleted object for this long, as a hidden version. A longer Object Lock takes precedence. */
export const HIDDEN_VERSION_DAYS = 30;

/** Counts the sets that a deployed bucket holds after this many days of backups, and that S3 bills. */
export function countStoredSets(days: number, everySeconds: number, keep: RetentionCounts, lockDays: number): number {
  const countTaken = (until: number) => countSetsAfterDays(until, everySeconds, {});
  const before = Math.max(0, days - HIDDEN_VERSION_DAYS);
  const gone = countTaken(before) - countSetsAfterDays(before, everySeconds, keep);
  return Math.max(countTaken(days) - gone, countTaken(Math.min(days, lockDays)));
}
