import { randomUUID } from 'node:crypto';
import { link, lstat, open, readlink, stat, unlink } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { VaultUnfit } from '../core/vault.ts';
import { UNFINISHED } from '../vault/keys.ts';
import { nearest } from './disk.ts';
import { onDisk, unless } from './disk-errors.ts';
import { GONE } from './folder-tree.ts';

/** Length of the longest file name in a vault: the signature of one key over another. */
const LONGEST = 145;

/**
 * Tries everything that a vault or a delivery needs of the file system at `path`, which need not exist yet. Leaves no files.
 * Rejects with `VaultUnavailable` if this user may not write there, and with `VaultUnfit` if the file system is unsuitable.
 */
export async function tryDisk(path: string): Promise<void> {
  await refuseNoFolder(resolve(path));
  const unfinished = join(path, UNFINISHED);
  const found = await unless(path, GONE, lstat(unfinished));
  const folder = found?.isDirectory() === true ? unfinished : await nearest(path);
  const at = (name: string) => join(folder, `.ledgerhold-${name}-${randomUUID()}`);
  await make(folder, at('try'));
  const timed = at('2026-11-21T08:00:00Z');
  if (!(await makes(timed))) throw noColons(folder);
  const long = at('long').padEnd(folder.length + 1 + LONGEST, 'x');
  if (!(await makes(long))) throw shortNames(folder);
  await tryLinks(folder, at('one'), at('other'));
}

/** Rejects if a part of the path exists and is not a folder. */
async function refuseNoFolder(path: string): Promise<void> {
  const found = await unless(path, GONE, lstat(path));
  if (found === undefined) return path === dirname(path) ? undefined : refuseNoFolder(dirname(path));
  const meant = await unless(path, GONE, stat(path));
  if (meant === undefined) {
    const remedy = 'Mount the disk that it points to, or create that folder.';
    throw new VaultUnfit(`${path} is a symbolic link to ${await readlink(path)}, which does not exist`, remedy);
  }
  if (!meant.isDirectory()) throw new VaultUnfit(`${path} is a file, not a folder`, 'Name a folder.');
}

async function make(folder: string, path: string): Promise<void> {
  await onDisk(folder, write(path));
  await onDisk(folder, unlink(path));
}

async function write(path: string): Promise<void> {
  const file = await open(path, 'wx', 0o600);
  try {
    await file.sync();
  } finally {
    await file.close();
  }
}

/** Does the file system accept this name? */
const makes = (path: string): Promise<boolean> =>
  write(path)
    .then(() => unlink(path))
    .then(
      () => true,
      () => false,
    );

/** A file in a vault gets its name by a hard link, which never replaces another file. */
async function tryLinks(folder: string, one: string, other: string): Promise<void> {
  const links = () =>
    link(one, other).then(
      () => true,
      () => false,
    );
  await onDisk(folder, write(one));
  try {
    if (!(await links()) || (await links())) throw noLinks(folder);
  } finally {
    for (const path of [other, one]) await unless(folder, ['ENOENT'], unlink(path));
  }
}

const ELSEWHERE = 'a folder on another file system, such as ext4, xfs, zfs, apfs or NFS';

const noColons = (folder: string) =>
  new VaultUnfit(
    `the file system at ${folder} allows no colons in names, and names in a vault contain times. exFAT never allows them; ` +
      'NTFS and Windows shares do if they are mounted for it',
    `Name ${ELSEWHERE}; or mount NTFS without \`windows_names\`, and a Windows share with \`mapposix\`.`,
  );

const shortNames = (folder: string) =>
  new VaultUnfit(`the file system at ${folder} allows no names of ${LONGEST} characters`, `Name ${ELSEWHERE}.`);

const noLinks = (folder: string) =>
  new VaultUnfit(
    `the file system at ${folder} has no hard links, which a vault needs to write each file once`,
    `Name ${ELSEWHERE}.`,
  );
