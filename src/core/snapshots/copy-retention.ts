import type { Calendar } from '../time/calendar.ts';
import type { RetentionCounts } from './budget.ts';
import type { SnapshotRemoval } from './janitor.ts';
import type { SnapshotKind } from './snapshots.ts';

/** A copy of a snapshot in the second vault's account. */
export interface StoredCopy {
  readonly kind: SnapshotKind;
  readonly id: string;
  /** The database of the original. From RDS, as are the times. */
  readonly source: string;
  readonly copiedAt: Date;
  /** When the original was taken. RDS reports that only for instances; for clusters it is `copiedAt`. */
  readonly takenAt: Date;
  /** The backup that the copy belongs to. From its tags, which the first account can change. */
  readonly node: string;
  readonly seq: number;
  /** Whether it has `KEEP_TAG`. */
  readonly isPinned: boolean;
}

/** The finished copies of one network. Rejects with `SnapshotsUnavailable`. */
export interface CopyStore {
  list(): Promise<readonly StoredCopy[]>;
  remove(copy: StoredCopy): Promise<SnapshotRemoval>;
}

/** The owner of the second account protects a backup's copies with this tag on any of them. */
export const KEEP_TAG = 'ledgerhold:keep';

/** The hourly copy workflow must first record a finished copy, or it would make that copy again. */
export const MIN_COPY_AGE_SECONDS = 2 * 3600;

/** Longer than the longest schedule. A database without a copy for so long was replaced or removed. */
const RETIRED_AFTER_MS = 8 * 86_400_000;

/**
 * Selects the finished copies that retention no longer keeps. Whoever takes over the first account controls the tags,
 * so each database keeps its copies by what RDS itself reports, and tags can only keep more. Days and weeks count if
 * any database has a copy in them: a replaced database ages out, and nothing does while no copies arrive.
 */
export function selectExpiredCopies(
  copies: readonly StoredCopy[],
  { keepLast = 0, daily = 0, weekly = 0 }: RetentionCounts,
  { formatDay, formatWeek }: Pick<Calendar, 'formatDay' | 'formatWeek'>,
  now: Date,
): StoredCopy[] {
  if (keepLast + daily + weekly === 0) return [];
  const newestFirst = copies.toSorted((a, b) => b.takenAt.getTime() - a.takenAt.getTime());
  const newestMs = newestFirst[0]?.takenAt.getTime() ?? 0;
  const getDatabase = ({ kind, source }: StoredCopy) => `${kind} ${source}`;
  const databases = [...Map.groupBy(newestFirst, getDatabase).values()];

  const pickLastOfPeriods = (count: number, format: (instant: string) => string) =>
    [...Map.groupBy(newestFirst, ({ takenAt }) => format(takenAt.toISOString())).values()]
      .slice(0, count)
      .flatMap((period) => [...Map.groupBy(period, getDatabase).values()].flatMap((own) => own.slice(0, 1)));
  const pickLast = (own: readonly StoredCopy[]) => {
    const isRetired = newestMs - (own[0]?.takenAt.getTime() ?? 0) > RETIRED_AFTER_MS;
    const count = isRetired ? 1 : Math.max(1, keepLast);
    // A new second vault gets the newest backup first, so the times of cluster copies can be in reverse order.
    return [...own.slice(0, count), ...own.toSorted((a, b) => b.seq - a.seq).slice(0, count)];
  };
  const kept = [
    ...databases.flatMap(pickLast),
    ...pickLastOfPeriods(daily, formatDay),
    ...pickLastOfPeriods(weekly, formatWeek),
    ...copies.filter(
      ({ isPinned, copiedAt }) => isPinned || now.getTime() - copiedAt.getTime() < MIN_COPY_AGE_SECONDS * 1000,
    ),
  ];
  // A node is restored only from all copies of one backup.
  const getBackup = ({ node, seq }: StoredCopy) => `${node} ${seq}`;
  const keptBackups = new Set(kept.map(getBackup));
  return copies.filter((copy) => !keptBackups.has(getBackup(copy)));
}
