import { Instant } from '../names.ts';
import { applyPolicy, keepsAll, type PeriodNames, type RetentionPolicy } from '../sets/retention-policy.ts';
import { MAX_COPY_LAG_SECONDS } from './copies.ts';
import type { SnapshotRemoval } from './janitor.ts';
import type { SnapshotKind } from './snapshots.ts';

/** What the second vault's account has of a backup: the copy of one snapshot, or all its files. */
export interface BackupCopy {
  readonly kind: SnapshotKind | 'files';
  /** The database of the original, or the node of the files. */
  readonly source: string;
  /** When it arrived, from RDS or S3. */
  readonly copiedAt: Date;
  /** When the original was taken. RDS reports that only for instances; for the others it is `copiedAt`. */
  readonly takenAt: Date;
  /** The backup and its own time. The first account has written these, and can change them in the tags of a snapshot. */
  readonly node: string;
  readonly seq: number;
  readonly slot: string | undefined;
  readonly isPinned: boolean;
}

/** A copy of a snapshot in the second vault's account. It is pinned if it has `KEEP_TAG`. */
export interface StoredCopy extends BackupCopy {
  readonly kind: SnapshotKind;
  readonly id: string;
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
 * Selects the copies that retention no longer keeps, by each backup's own time. Whoever takes over the first account
 * can forge that time, so a copy also stays if it would by the time that AWS reports, where the two are far apart.
 */
export function selectExpiredCopies<Copy extends BackupCopy>(
  copies: readonly Copy[],
  keep: RetentionPolicy,
  calendar: PeriodNames,
  now: Date,
): Copy[] {
  if (keepsAll(keep)) return [];
  const getOwnTime = ({ slot = '', takenAt }: Copy) =>
    // A slot may also be a name that a user has chosen.
    Instant.safeParse(slot).success && new Date(slot) < takenAt ? new Date(slot) : takenAt;
  const getCredibleTime = (copy: Copy) =>
    copy.takenAt.getTime() - getOwnTime(copy).getTime() > MAX_COPY_LAG_SECONDS * 1000 ? copy.takenAt : getOwnTime(copy);
  const kept = [
    ...[getOwnTime, getCredibleTime].flatMap((getTime) =>
      selectKeptCopies(
        copies.map((copy) => ({ ...copy, takenAt: getTime(copy) })),
        keep,
        calendar,
      ),
    ),
    ...copies.filter(
      ({ isPinned, copiedAt }) => isPinned || now.getTime() - copiedAt.getTime() < MIN_COPY_AGE_SECONDS * 1000,
    ),
  ];
  // A node is restored only from all copies of one backup.
  const keptBackups = new Set(kept.map(formatBackup));
  return copies.filter((copy) => !keptBackups.has(formatBackup(copy)));
}

export const formatBackup = ({ node, seq }: Pick<BackupCopy, 'node' | 'seq'>): string => `${node}/${seq}`;

/**
 * Each database keeps its own copies. Periods count if any database has a copy in them: a replaced database ages
 * out. So does one whose copies have stopped, which the caller must protect.
 */
function selectKeptCopies(copies: readonly BackupCopy[], keep: RetentionPolicy, calendar: PeriodNames): BackupCopy[] {
  const newestFirst = copies.toSorted((a, b) => b.takenAt.getTime() - a.takenAt.getTime());
  const newestMs = newestFirst[0]?.takenAt.getTime() ?? 0;
  const groupByDatabase = (some: readonly BackupCopy[]) => [
    ...Map.groupBy(some, ({ kind, source }) => `${kind} ${source}`).values(),
  ];
  const isRetired = ([newest]: readonly BackupCopy[]) => newestMs - (newest?.takenAt.getTime() ?? 0) > RETIRED_AFTER_MS;
  const kept = applyPolicy(newestFirst, keep, calendar, {
    getTime: ({ takenAt }) => takenAt.toISOString(),
    pickLast: (all, count) =>
      groupByDatabase(all).flatMap((own) => own.slice(0, isRetired(own) ? 1 : Math.max(1, count))),
    pickOfPeriod: (all) => groupByDatabase(all).flatMap((own) => own.slice(0, 1)),
  });
  return Array.from(kept, ([copy]) => copy);
}
