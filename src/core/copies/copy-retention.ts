import type { CaptureAttempt } from '../aws/deployed-names.ts';
import type { SnapshotRemoval } from '../snapshots/janitor.ts';
import type { SnapshotKind } from '../snapshots/snapshots.ts';

/** What the second vault's account has of a backup: the copy of one snapshot, or all its files. */
export interface BackupCopy {
  readonly kind: SnapshotKind | 'files';
  /** The database of the original, or the node of the files. */
  readonly source: string;
  /** When it arrived: from S3, or from the tag of a snapshot. A snapshot without that tag has RDS's time. */
  readonly copiedAt: Date;
  /** When the original was taken, from RDS. For files it is `copiedAt`. The first account cannot change it. */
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
  /** RDS's time, which the first account cannot change. The copy did not arrive earlier. */
  readonly createdAt: Date;
  /** The original's attempt and component, by the tags. Undefined if these are not valid. */
  readonly capture: CaptureAttempt | undefined;
}

/** The finished copies of one network. Rejects with `SnapshotsUnavailable`. */
export interface CopyStore {
  /** `includesCopying`: also those that RDS is making, or is copying for a restore. */
  list(options?: { readonly includesCopying: boolean }): Promise<readonly StoredCopy[]>;
  remove(copy: StoredCopy): Promise<SnapshotRemoval>;
}

/** The owner of the second account protects a backup's copies with this tag on any of them. */
export const KEEP_TAG = 'ledgerhold:keep';

/** The hourly copy workflow must first record a finished copy, or it would make that copy again. */
export const MIN_COPY_AGE_SECONDS = 2 * 3600;

export const formatBackup = ({ node, seq }: Pick<BackupCopy, 'node' | 'seq'>): string => `${node}/${seq}`;
