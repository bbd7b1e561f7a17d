/** A long pause between two backups may be a clock that has jumped ahead, which must not age the backups before it. */

import { DAY_MS } from '../time/day.ts';
import { isInFuture } from '../time/future.ts';
import type { Backup } from './facts.ts';

/** Longer than the longest schedule. */
export const LONG_PAUSE_MS = 8 * DAY_MS;

/** How long somebody has to correct the clock, before retention believes it. */
const PAUSE_GRACE_MS = 7 * DAY_MS;

type Dated = Pick<Backup, 'seq' | 'sealedAt'>;

export const sortNewestFirst = <B extends Pick<Backup, 'seq'>>(backups: readonly B[]): B[] =>
  backups.toSorted((a, b) => b.seq - a.seq);

export const omitFuture = <B extends Dated>(backups: readonly B[], now: Date): B[] =>
  backups.filter(({ sealedAt }) => !isInFuture(new Date(sealedAt), now));

export const getAgeMs = ({ sealedAt }: Dated, now: Date): number => now.getTime() - Date.parse(sealedAt);

/** Finds the two consecutive backups around a long pause that has ended within the grace period. */
export function findRecentPause<B extends Dated>(
  newestFirst: readonly B[],
  now: Date,
): { readonly before: B; readonly after: B } | undefined {
  for (const [index, after] of newestFirst.entries()) {
    if (getAgeMs(after, now) > PAUSE_GRACE_MS) break;

    const before = newestFirst[index + 1];
    if (before?.seq !== after.seq - 1) continue;
    if (getAgeMs(before, new Date(after.sealedAt)) > LONG_PAUSE_MS) return { before, after };
  }

  return undefined;
}

/** The time by which holds and standstills end: `now`, or the start of a long pause that is recent or still lasts. */
export function findTimeForHolds(backups: readonly Dated[], now: Date): Date {
  const newestFirst = sortNewestFirst(omitFuture(backups, now));
  const [newest] = newestFirst;

  const isPaused = newest !== undefined && getAgeMs(newest, now) > LONG_PAUSE_MS;
  const last = isPaused ? newest : findRecentPause(newestFirst, now)?.before;

  return last === undefined ? now : new Date(last.sealedAt);
}
