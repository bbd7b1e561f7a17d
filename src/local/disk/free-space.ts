import { defineError } from '#core/errors.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import { VaultUnavailable } from '#core/vault.ts';
import { readDiskSpace } from './disk.ts';
import { hasOwnDisk } from './own-disk.ts';

/** The factor by which a set is expected to grow, at most, over the previous one. */
const GROWTH = 1.2;

const MIB = 2 ** 20;
/** A backup of keys is no larger than the records that even a failed run leaves. */
const SMALL_BACKUP_BYTES = MIB / 4;
/** Three files of PostgreSQL's log. */
const MIN_HEADROOM_BYTES = 48 * MIB;
/** PostgreSQL's default `max_wal_size`. */
export const MAX_HEADROOM_BYTES = 1024 * MIB;

/**
 * The space that a backup of `bytes` must leave to the nodes on its disk. It grows with the backup, up to 5 % of the
 * disk, so that a small backup continues where a large one must stop.
 */
export function computeHeadroom(bytes: number, diskSize: number): number {
  if (bytes <= SMALL_BACKUP_BYTES) return 0;

  const least = Math.min(MIN_HEADROOM_BYTES, diskSize / 4);
  const most = Math.min(MAX_HEADROOM_BYTES, Math.max(least, diskSize / 20));
  return Math.min(least + bytes, most);
}

export interface BackupSpace {
  readonly free: number;
  /** The part of `free` that the backup must not use. */
  readonly headroom: number;
}

/** The space in `folder` for a backup of `bytes`, of which `unwritten` are to come. Rejects with `VaultUnavailable`. */
export async function readBackupSpace(folder: string, bytes: number, unwritten: number = bytes): Promise<BackupSpace> {
  const { free, size } = await readDiskSpace(folder);
  const headroom = computeHeadroom(bytes, size);

  // The disk is examined only if the answer matters.
  const isTight = headroom > 0 && free < unwritten + headroom;
  return { free, headroom: isTight && (await hasOwnDisk(folder)) ? 0 : headroom };
}

export const describeHeadroom = (headroom: number): string =>
  headroom === 0 ? '' : `, and ${formatBytes(headroom)} must stay free for the nodes that may share this disk`;

/**
 * Call it before each write of `nextBytes`, which brings a backup to `totalBytes`. If the write would use the nodes'
 * headroom, rejects like a write to a full disk, so that callers free space and clean up in the same way.
 */
export async function assertHeadroom(folder: string, totalBytes: number, nextBytes: number): Promise<void> {
  if (totalBytes <= SMALL_BACKUP_BYTES) return;

  const { free, headroom } = await readBackupSpace(folder, totalBytes, nextBytes);
  if (headroom === 0 || free - nextBytes >= headroom) return;

  throw new VaultUnavailable(
    `the backup does not fit: the disk of ${folder} has ${formatBytes(free)} free${describeHeadroom(headroom)}`,
    'Move the vault to another disk or a bucket, free space there, or shorten `retention`; then run again.',
    { cause: Object.assign(new Error('ENOSPC: the rest of the disk is reserved'), { code: 'ENOSPC' }) },
  );
}

/** The run was not started, because its set would not fit. */
export const DiskTooFull = defineError('DiskTooFull', 'external');
export type DiskTooFull = InstanceType<typeof DiskTooFull>;

/** Rejects with `DiskTooFull` if the next backup set, estimated from the last one's size, will not fit on disk. */
export async function assertSpaceForNextSet(folder: string, lastSetBytes: number | undefined): Promise<void> {
  if (lastSetBytes === undefined) return;

  const needed = Math.ceil(lastSetBytes * GROWTH);
  const { free, headroom } = await readBackupSpace(folder, needed);
  if (free >= needed + headroom) return;

  throw new DiskTooFull(
    `the disk of ${folder} has ${formatBytes(free)} free; the next backup will need about ${formatBytes(needed)}${describeHeadroom(headroom)}`,
    'Free space there, shorten `retention` and run `ledgerhold prune`, or move the vault to a larger disk.',
  );
}
