import { randomBytes } from 'node:crypto';
import { mkdir, open, stat, truncate } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { type Vault, VaultUnavailable } from '#core/vault.ts';
import { UNFINISHED } from '#vault/layout/keys.ts';
import { matchOwnerOfParent } from '../state/state-folder.ts';
import { readFreeBytes } from './disk.ts';
import { hasDiskFullCode, ignoreMissing, translateDiskErrors } from './disk-errors.ts';

/**
 * A file that reserves space on the vault's disk. Without it retention could not remove anything from a full disk,
 * because it writes a tombstone first. Not part of the vault.
 */
export const RESERVE = 'reserve';
const RESERVE_BYTES = 1024 * 1024;
/** Bytes of the reserve to free at a time: enough for a tombstone, its signature and their folder. */
const STEP_BYTES = 64 * 1024;

const getReservePath = (folder: string): string => join(folder, UNFINISHED, RESERVE);

/** Refills the reserve if the disk has plenty of free space. Rejects with `VaultUnavailable`. */
export async function refillReserveFile(folder: string): Promise<void> {
  const path = getReservePath(folder);
  const missing = RESERVE_BYTES - ((await readReserveSize(folder)) ?? 0);
  if (missing <= 0 || (await readFreeBytes(folder)) < 4 * RESERVE_BYTES) return;
  const first = await translateDiskErrors(folder, mkdir(dirname(path), { recursive: true, mode: 0o700 }));
  if (first !== undefined) for (const each of [first, dirname(path)]) await matchOwnerOfParent(each);
  await using file = await translateDiskErrors(folder, open(path, 'a', 0o600));
  await matchOwnerOfParent(path);
  // Random bytes, because a compressing file system would reserve no space for zeros.
  await translateDiskErrors(folder, file.appendFile(randomBytes(missing)));
  await translateDiskErrors(folder, file.sync());
}

/** Wraps a vault so that documents can be written on a full disk until the reserve is used up. */
export const withReserveReleaseOnDiskFull = (vault: Vault, folder: string): Vault => ({
  ...vault,
  putOnce: async (key, body) => {
    for (;;) {
      try {
        return await vault.putOnce(key, body);
      } catch (error) {
        if (!isVaultDiskFullError(error) || !(await shrinkReserveFile(folder))) throw error;
      }
    }
  },
});

/** Whether a write failed because the disk or this user's quota is full. */
export const isVaultDiskFullError = (error: unknown): boolean =>
  error instanceof VaultUnavailable && hasDiskFullCode(error.cause);

/** Frees a part of the reserve. Resolves to false if nothing is left. */
async function shrinkReserveFile(folder: string): Promise<boolean> {
  const size = await readReserveSize(folder);
  if (size === undefined || size === 0) return false;
  await translateDiskErrors(folder, truncate(getReservePath(folder), Math.max(0, size - STEP_BYTES)));
  return true;
}

const readReserveSize = async (folder: string): Promise<number | undefined> =>
  (await ignoreMissing(folder, stat(getReservePath(folder))))?.size;
