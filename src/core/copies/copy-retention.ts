import type { SnapshotRemoval } from '../snapshots/janitor.ts';
import type { SnapshotKind } from '../snapshots/snapshots.ts';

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
  /** `includesCopying`: also those that RDS is making, or is copying for a restore. */
  list(options?: { readonly includesCopying: boolean }): Promise<readonly StoredCopy[]>;
  remove(copy: StoredCopy): Promise<SnapshotRemoval>;
}

/** The owner of the second account protects a backup's copies with this tag on any of them. */
export const KEEP_TAG = 'ledgerhold:keep';

/** The hourly copy workflow must first record a finished copy, or it would make that copy again. */
export const MIN_COPY_AGE_SECONDS = 2 * 3600;

export const formatBackup = ({ node, seq }: Pick<BackupCopy, 'node' | 'seq'>): string => `${node}/${seq}`;
