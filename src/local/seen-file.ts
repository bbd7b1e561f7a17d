import { constants } from 'node:fs';
import { type FileHandle, open, realpath, rename, unlink } from 'node:fs/promises';
import { dirname } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { canonicalBytes } from '../core/canonical.ts';
import { defineError, LedgerholdError, messageOf } from '../core/errors.ts';
import { Seen } from '../core/seen.ts';
import { NotADocument, parseDocument } from '../vault/documents.ts';
import { errorCode } from './disk-errors.ts';

/** The file with the state of the last visit cannot be read. Nothing was changed. */
export const SeenUnreadable = defineError('SeenUnreadable', 'usage');

/** The state of this visit could not be written. The file has not changed. */
export const SeenNotKept = defineError('SeenNotKept', 'external');

/** Enough for a hundred manifests of each of a hundred chains. */
const LARGEST = 2 ** 20;
/** The lock is held for milliseconds. */
const PATIENCE_MS = 10_000;
const POLL_MS = 20;

/** Undefined if there is no file. Rejects with `SeenUnreadable`, or with `UnknownFormat` if a newer version wrote it. */
export async function readSeen(path: string): Promise<Seen | undefined> {
  try {
    return parseDocument(path, await readBounded(path), Seen);
  } catch (error) {
    if (errorCode(error) === 'ENOENT') return undefined;
    if (error instanceof LedgerholdError && !(error instanceof NotADocument)) throw error;
    const why = messageOf(error);
    const remedy =
      'Put back a copy of it. If you have none, move it away: the next visit starts again, and cannot notice what was removed before.';
    throw new SeenUnreadable(`the state of the last visit cannot be read: ${why}`, remedy, { cause: error });
  }
}

async function readBounded(path: string): Promise<Uint8Array> {
  // Does not wait for the writer of a pipe.
  const file = await open(path, constants.O_RDONLY | constants.O_NONBLOCK);
  try {
    const stats = await file.stat();
    if (!stats.isFile() || stats.size > LARGEST) throw new Error(`${path} is not a file of at most ${LARGEST} bytes`);
    return await file.readFile();
  } finally {
    await file.close();
  }
}

/**
 * Replaces the content with the result of `change`; undefined changes nothing. Atomic, also after a crash, and locked: no
 * writer overwrites what another one has added. Rejects with `SeenUnreadable` or `SeenNotKept`.
 */
export async function changeSeen(
  path: string,
  change: (current: Seen | undefined) => Seen | undefined,
  patience = PATIENCE_MS,
): Promise<void> {
  const target = await kept(path, realTarget(path));
  const lock = `${target}.lock`;
  const file = await kept(path, lockOf(path, lock, patience));
  let named = false;
  try {
    const changed = change(await readSeen(target));
    if (changed === undefined) return;
    await kept(path, fill(file, canonicalBytes(changed)));
    await kept(path, rename(lock, target));
    named = true;
    await kept(path, syncEntry(target));
  } finally {
    await file.close();
    if (!named) await kept(path, unlink(lock));
  }
}

/** Follows a symbolic link, so that the link is not replaced. */
async function realTarget(path: string): Promise<string> {
  return realpath(path).catch((error: unknown) => {
    if (errorCode(error) === 'ENOENT') return path;
    throw error;
  });
}

/** The file for the new content is also the lock: only its creator writes. */
async function lockOf(path: string, lock: string, patience: number): Promise<FileHandle> {
  for (let waited = 0; ; waited += POLL_MS) {
    try {
      return await open(lock, 'wx');
    } catch (error) {
      if (errorCode(error) !== 'EEXIST') throw error;
      if (waited >= patience) {
        const remedy = `Run it again. If no other ledgerhold is running, one was killed: remove ${lock}.`;
        throw new SeenNotKept(`another process is writing ${path}: ${lock} exists`, remedy, { cause: error });
      }
      await setTimeout(POLL_MS);
    }
  }
}

async function fill(file: FileHandle, bytes: Uint8Array): Promise<void> {
  await file.writeFile(bytes);
  await file.sync();
}

async function syncEntry(path: string): Promise<void> {
  const folder = await open(dirname(path));
  try {
    await folder.sync();
  } finally {
    await folder.close();
  }
}

async function kept<T>(path: string, answer: Promise<T>): Promise<T> {
  return answer.catch((cause: unknown) => {
    if (errorCode(cause) === undefined || cause instanceof LedgerholdError) throw cause;
    const why = (cause as Error).message;
    throw new SeenNotKept(`${path} cannot be written: ${why}`, 'Name a file that you may write.', { cause });
  });
}
