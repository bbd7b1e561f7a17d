import { stat, statfs } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { onDisk, unless } from './disk-errors.ts';

/** Free bytes for this user on the disk of `path`, which need not exist yet. Rejects with `VaultUnavailable`. */
export async function freeBytes(path: string): Promise<number> {
  const { bavail, bsize } = await onDisk(path, statfs(await nearest(path)));
  return bavail * bsize;
}

/** Are both paths on one file system? Then one broken disk loses both. They need not exist yet. */
export async function sameFileSystem(a: string, b: string): Promise<boolean> {
  const [one, other] = await Promise.all([device(a), device(b)]);
  return one === other;
}

const device = async (path: string): Promise<number> => (await onDisk(path, stat(await nearest(path)))).dev;

/** `path`, or the closest folder above it that exists. */
export async function nearest(path: string): Promise<string> {
  const at = resolve(path);
  const found = await unless(at, ['ENOENT', 'ENOTDIR'], stat(at));
  return found === undefined && at !== dirname(at) ? nearest(dirname(at)) : at;
}
