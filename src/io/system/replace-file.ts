import { closeSync, fsyncSync, openSync, renameSync, writeFileSync } from 'node:fs';
import { chmod, chown, open, realpath, rename, rm, stat, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { getErrorMessage } from '#core/errors.ts';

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
  await writeFile(unfinished, text, { mode: 0o600, flush: durable }).catch(async (error: unknown) => {
    await rm(unfinished, { force: true }).catch(() => undefined);
    throw error;
  });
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

/** Creates a file, and never overwrites one. A failed write leaves no file, which a retry would take for complete. */
export async function createFile(path: string, content: string | Uint8Array, mode = 0o666): Promise<void> {
  const file = await open(path, 'wx', mode);
  try {
    await file.writeFile(content);
    await file.sync();
  } catch (error) {
    await rm(path, { force: true });
    // The error of a write does not name its file.
    throw Object.assign(error as Error, { message: `${getErrorMessage(error)} '${path}'` });
  } finally {
    await file.close();
  }
}

/** Replaces the text of a user's file, such as the config. Keeps its mode and symbolic links, and on failure its text. */
export async function rewriteFile(path: string, text: string): Promise<void> {
  const target = await realpath(path);
  const { mode, uid, gid } = await stat(target);
  const unfinished = getTemporaryFilePath(target, true);
  await createFile(unfinished, text, 0o600);
  try {
    // Only root may give a file away. For others, the file becomes their own.
    if (process.getuid?.() === 0) await chown(unfinished, uid, gid);
    await chmod(unfinished, mode);
    await rename(unfinished, target);
  } finally {
    await rm(unfinished, { force: true });
  }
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
