import { randomBytes, randomUUID } from 'node:crypto';
import { createReadStream } from 'node:fs';
import { link, lstat, open, readlink, stat, unlink, writeFile } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { VaultUnfit } from '#core/vault.ts';
import { succeeds } from '#io/async/succeeds.ts';
import { UNFINISHED } from '#vault/layout/keys.ts';
import { findNearestExistingPath } from '../disk/disk.ts';
import { ignoreMissing, ignoreOrTranslateDiskErrors, translateDiskErrors } from '../disk/disk-errors.ts';
import { PROBE_PREFIX } from './foreign-files.ts';

/** Length of the longest file name in a vault: that of the file in which one signing key signs another. */
const MAX_NAME_LENGTH = 145;

/**
 * Tests the file system at `path`, which need not exist yet, for all that a vault or delivery needs. Leaves no files.
 * Rejects with `VaultUnavailable` if this user may not write there, and with `VaultUnfit` if the file system is unsuitable.
 */
export async function assertFileSystemSupportsVault(path: string): Promise<void> {
  await assertFolderOrMissing(resolve(path));
  const folder = await findProbeFolder(path);
  const getProbePath = (name: string) => join(folder, `${PROBE_PREFIX}${name}-${randomUUID()}`);
  await translateDiskErrors(folder, createAndRemoveFile(getProbePath('try')));
  const timed = getProbePath('2026-11-21T08:00:00Z');
  if (!(await succeeds(createAndRemoveFile(timed)))) throw createNoColonsError(folder);
  const long = getProbePath('long').padEnd(folder.length + 1 + MAX_NAME_LENGTH, 'x');
  if (!(await succeeds(createAndRemoveFile(long)))) throw createShortNamesError(folder);
  await assertHardLinksWork(folder, getProbePath('one'), getProbePath('other'));
}

async function findProbeFolder(path: string): Promise<string> {
  const unfinished = join(path, UNFINISHED);
  const found = await ignoreMissing(path, lstat(unfinished));
  return found?.isDirectory() === true ? unfinished : findNearestExistingPath(path);
}

/** The size of a part in a bucket. A mount may have a bucket or a gateway behind it. */
const LARGE_FILE_BYTES = 16 * 2 ** 20;

/** Writes a large file, reads its second half, and removes it. Resolves to its size. Rejects like a vault's write. */
export async function testLargeFile(path: string): Promise<number> {
  const folder = await findProbeFolder(path);
  const probePath = join(folder, `${PROBE_PREFIX}large-${randomUUID()}`);
  const written = randomBytes(LARGE_FILE_BYTES);
  const start = LARGE_FILE_BYTES / 2;

  try {
    await translateDiskErrors(folder, writeFile(probePath, written, { flag: 'wx', mode: 0o600, flush: true }));
    const read = await translateDiskErrors(folder, buffer(createReadStream(probePath, { start })));
    if (read.equals(written.subarray(start))) return LARGE_FILE_BYTES;

    throw new VaultUnfit(
      `the file system at ${folder} returns other bytes than were written`,
      `Name ${OTHER_FILE_SYSTEM}.`,
    );
  } finally {
    await ignoreOrTranslateDiskErrors(folder, ['ENOENT'], unlink(probePath));
  }
}

/** Rejects if a part of the path exists and is not a folder. */
async function assertFolderOrMissing(path: string): Promise<void> {
  const found = await ignoreMissing(path, lstat(path));
  if (found === undefined) return path === dirname(path) ? undefined : assertFolderOrMissing(dirname(path));
  const target = await ignoreMissing(path, stat(path));
  if (target === undefined) {
    const remedy = 'Mount the disk that it points to, or create that folder.';
    throw new VaultUnfit(`${path} is a symbolic link to ${await readlink(path)}, which does not exist`, remedy);
  }
  if (!target.isDirectory()) throw new VaultUnfit(`${path} is a file, not a folder`, 'Name a folder.');
}

async function createEmptyFile(path: string): Promise<void> {
  await using file = await open(path, 'wx', 0o600);
  await file.sync();
}

const createAndRemoveFile = (path: string): Promise<void> => createEmptyFile(path).then(() => unlink(path));

/** Checks that hard links work and never replace an existing file, which a vault relies on to write each file once. */
async function assertHardLinksWork(folder: string, probeFilePath: string, probeLinkPath: string): Promise<void> {
  const tryCreateHardLink = () => succeeds(link(probeFilePath, probeLinkPath));
  await translateDiskErrors(folder, createEmptyFile(probeFilePath));
  try {
    if (!(await tryCreateHardLink()) || (await tryCreateHardLink())) throw createNoHardLinksError(folder);
  } finally {
    for (const path of [probeLinkPath, probeFilePath])
      await ignoreOrTranslateDiskErrors(folder, ['ENOENT'], unlink(path));
  }
}

const OTHER_FILE_SYSTEM = 'a folder on another file system, such as ext4, xfs, zfs, apfs or NFS';

const createNoColonsError = (folder: string) =>
  new VaultUnfit(
    `the file system at ${folder} allows no colons in names, and names in a vault contain times. exFAT never allows them; ` +
      'NTFS and Windows shares do if they are mounted for it',
    `Name ${OTHER_FILE_SYSTEM}; or mount NTFS without \`windows_names\`, and a Windows share with \`mapposix\`.`,
  );

const createShortNamesError = (folder: string) =>
  new VaultUnfit(
    `the file system at ${folder} allows no names of ${MAX_NAME_LENGTH} characters`,
    `Name ${OTHER_FILE_SYSTEM}.`,
  );

const createNoHardLinksError = (folder: string) =>
  new VaultUnfit(
    `the file system at ${folder} has no hard links, which a vault needs to write each file once`,
    `Name ${OTHER_FILE_SYSTEM}.`,
  );
