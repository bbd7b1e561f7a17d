import { stat, statfs } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { ignoreMissing, translateDiskErrors } from './disk-errors.ts';

/** The disk of `path`, which need not exist yet, in bytes. `free` is for this user. Rejects with `VaultUnavailable`. */
export async function readDiskSpace(path: string): Promise<{ readonly free: number; readonly size: number }> {
  const disk = await ignoreMissing(path, statfs(path));
  if (disk === undefined) return readDiskSpace(dirname(resolve(path)));
  return { free: disk.bavail * disk.bsize, size: disk.blocks * disk.bsize };
}

export const readFreeBytes = async (path: string): Promise<number> => (await readDiskSpace(path)).free;

/** Whether both paths are on one file system, so that one disk failure loses both. They need not exist yet. */
export async function isSameFileSystem(a: string, b: string): Promise<boolean> {
  const [one, other] = await Promise.all([readDeviceId(a), readDeviceId(b)]);
  return one === other;
}

const readDeviceId = async (path: string): Promise<number> =>
  (await translateDiskErrors(path, stat(await findNearestExistingPath(path)))).dev;

/** `path`, or the closest folder above it that exists. */
export async function findNearestExistingPath(path: string): Promise<string> {
  const at = resolve(path);
  const found = await ignoreMissing(at, stat(at));
  return found === undefined && at !== dirname(at) ? findNearestExistingPath(dirname(at)) : at;
}
