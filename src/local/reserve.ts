import { randomBytes } from 'node:crypto';
import { mkdir, open, stat, truncate } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { type Vault, VaultUnavailable } from '../core/vault.ts';
import { UNFINISHED } from '../vault/keys.ts';
import { freeBytes } from './disk.ts';
import { isFull, onDisk, unless } from './disk-errors.ts';
import { GONE } from './folder-tree.ts';

/**
 * A file that reserves room on the vault's disk. Without it retention could not remove anything from a full disk, because it
 * writes a tombstone first. Not part of the vault.
 */
export const RESERVE = 'reserve';
const RESERVE_BYTES = 1024 * 1024;
/** Room for a tombstone, its signature and the folder of both. */
const STEP_BYTES = 64 * 1024;

const reserveIn = (folder: string): string => join(folder, UNFINISHED, RESERVE);

/** Fills the reserve up, if there is plenty of room. Rejects with `VaultUnavailable`. */
export async function keepReserve(folder: string): Promise<void> {
  const path = reserveIn(folder);
  const missing = RESERVE_BYTES - ((await sizeOf(folder)) ?? 0);
  if (missing <= 0 || (await freeBytes(folder)) < 4 * RESERVE_BYTES) return;
  await onDisk(folder, mkdir(dirname(path), { recursive: true, mode: 0o700 }));
  const file = await onDisk(folder, open(path, 'a', 0o600));
  try {
    // A file system with compression would reserve no room for zeros.
    await onDisk(folder, file.appendFile(randomBytes(missing)));
    await onDisk(folder, file.sync());
  } finally {
    await file.close();
  }
}

/** The same vault, but documents can be written on a full disk until the reserve is used up. */
export const withReserve = (vault: Vault, folder: string): Vault => ({
  ...vault,
  putOnce: async (key, body) => {
    for (;;) {
      try {
        return await vault.putOnce(key, body);
      } catch (error) {
        if (!isDiskFull(error) || !(await release(folder))) throw error;
      }
    }
  },
});

/** Did a write fail because the disk or this user's quota is full? */
export const isDiskFull = (error: unknown): boolean => error instanceof VaultUnavailable && isFull(error.cause);

/** Frees a part of the reserve. Resolves to false if nothing is left. */
async function release(folder: string): Promise<boolean> {
  const size = await sizeOf(folder);
  if (size === undefined || size === 0) return false;
  await onDisk(folder, truncate(reserveIn(folder), Math.max(0, size - STEP_BYTES)));
  return true;
}

const sizeOf = async (folder: string): Promise<number | undefined> =>
  (await unless(folder, GONE, stat(reserveIn(folder))))?.size;
