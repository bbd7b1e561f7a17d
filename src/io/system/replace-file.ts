import { closeSync, fsyncSync, openSync, renameSync, writeFileSync } from 'node:fs';
import { open, rename, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';

/** Suffix of files that are being written. They are ignored until they are renamed. */
export const UNFINISHED_SUFFIX = '.unfinished';

export interface ReplaceOptions {
  /** False: nothing is synced, so a power loss may undo the change or leave the file empty. Default: true. */
  readonly durable?: boolean;
  /** Other processes write the file too, so the unfinished file's name includes the pid. */
  readonly shared?: boolean;
}

/** Creates or replaces a file atomically. Only its owner can read it. */
export async function writeFileAtomically(
  path: string,
  text: string,
  { durable = true, shared }: ReplaceOptions = {},
): Promise<void> {
  const unfinished = getTemporaryFilePath(path, shared);
  await writeFile(unfinished, text, { mode: 0o600, flush: durable });
  await rename(unfinished, path);
  if (durable) await syncFolder(dirname(path));
}

export function writeFileAtomicallySync(
  path: string,
  text: string,
  { durable = true, shared }: ReplaceOptions = {},
): void {
  const unfinished = getTemporaryFilePath(path, shared);
  writeFileSync(unfinished, text, { mode: 0o600, flush: durable });
  renameSync(unfinished, path);
  if (durable) syncFolderSync(dirname(path));
}

const getTemporaryFilePath = (path: string, includesPid = false): string =>
  `${path}${includesPid ? `.${process.pid}` : ''}${UNFINISHED_SUFFIX}`;

/** Makes new, renamed and removed files in the folder survive a power loss. */
export async function syncFolder(path: string): Promise<void> {
  const folder = await open(path);
  try {
    await folder.sync();
  } finally {
    await folder.close();
  }
}

export function syncFolderSync(path: string): void {
  const fd = openSync(path, 'r');
  try {
    fsyncSync(fd);
  } finally {
    closeSync(fd);
  }
}
