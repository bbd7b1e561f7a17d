import { constants } from 'node:fs';
import { type FileHandle, open, realpath, rename, unlink } from 'node:fs/promises';
import { dirname } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { toCanonicalBytes } from '#core/canonical.ts';
import { defineError, getErrorCode, getErrorMessage, LedgerholdError } from '#core/errors.ts';
import { assertStorable, type SizeLimit } from '#core/parsing/stored-limits.ts';
import { Seen } from '#core/verify/seen.ts';
import { ignoreMissingFile } from '#io/system/file-errors.ts';
import { syncFolder } from '#io/system/replace-file.ts';
import { NotADocument, parseCanonicalDocument } from '#vault/logs/documents.ts';

/** The file with the state of the last verification cannot be read. Nothing was changed. */
export const SeenUnreadable = defineError('SeenUnreadable', 'usage');

/** The state of this verification could not be written. The file has not changed. */
export const SeenNotKept = defineError('SeenNotKept', 'external');

/** Size limit of the file: enough for 100 chains with 100 manifests each. */
const MAX_FILE_BYTES = 2 ** 20;
const FILE_LIMIT: SizeLimit = {
  name: 'the file of `--remember`',
  maxBytes: MAX_FILE_BYTES,
  remedy: 'The file has not changed. Verify fewer chains at a time, each with a file of its own.',
};
/** Generous, since the lock is normally held for milliseconds. */
const LOCK_TIMEOUT_MS = 10_000;
const POLL_MS = 20;

/**
 * Reads the manifests that the last verification saw. Undefined if there is no file. Rejects with `SeenUnreadable`, or
 * with `UnknownFormat` if a newer version wrote it.
 */
export async function readSeenFile(path: string): Promise<Seen | undefined> {
  try {
    return parseCanonicalDocument(path, await readRegularFileWithSizeLimit(path), Seen);
  } catch (error) {
    if (getErrorCode(error) === 'ENOENT') return undefined;
    if (error instanceof LedgerholdError && !(error instanceof NotADocument)) throw error;
    const reason = getErrorMessage(error);
    const remedy =
      'Put back a copy of it. If you have none, move it away: the next visit starts again, and cannot notice what was removed before.';
    throw new SeenUnreadable(`the state of the last visit cannot be read: ${reason}`, remedy, { cause: error });
  }
}

async function readRegularFileWithSizeLimit(path: string): Promise<Uint8Array> {
  // `O_NONBLOCK`: if the path is a named pipe, a plain open would hang until something writes to it.
  await using file = await open(path, constants.O_RDONLY | constants.O_NONBLOCK);
  const stats = await file.stat();
  if (!stats.isFile() || stats.size > MAX_FILE_BYTES)
    throw new Error(`${path} is not a file of at most ${MAX_FILE_BYTES} bytes`);
  return await file.readFile();
}

/**
 * Replaces the content with the result of `change`; undefined changes nothing. Atomic, also after a crash, and locked: no
 * writer overwrites what another one has added. Rejects with `SeenUnreadable`, `SeenNotKept` or
 * `StoredLimitExceeded`.
 */
export async function updateSeenFile(
  path: string,
  change: (current: Seen | undefined) => Seen | undefined,
  timeoutMs = LOCK_TIMEOUT_MS,
): Promise<void> {
  // Follows a symbolic link, so that the link is not replaced.
  const target = (await translateWriteErrors(path, realpath(path).catch(ignoreMissingFile))) ?? path;
  const lock = `${target}.lock`;
  const file = await translateWriteErrors(path, acquireLock(path, lock, timeoutMs));
  let isRenamed = false;
  try {
    const changed = change(await readSeenFile(target));
    if (changed === undefined) return;
    const bytes = toCanonicalBytes(changed);
    assertStorable(path, bytes.length, FILE_LIMIT);
    await translateWriteErrors(path, file.writeFile(bytes));
    await translateWriteErrors(path, file.sync());
    await translateWriteErrors(path, rename(lock, target));
    isRenamed = true;
    await translateWriteErrors(path, syncFolder(dirname(target)));
  } finally {
    await file.close();
    if (!isRenamed) await translateWriteErrors(path, unlink(lock));
  }
}

/** Creates the lock file, which also receives the new content. Only its creator may write. */
async function acquireLock(path: string, lockPath: string, timeoutMs: number): Promise<FileHandle> {
  for (let waited = 0; ; waited += POLL_MS) {
    try {
      return await open(lockPath, 'wx');
    } catch (error) {
      if (getErrorCode(error) !== 'EEXIST') throw error;
      if (waited >= timeoutMs) {
        const remedy = `Run it again. If no other ledgerhold is running, one was killed: remove ${lockPath}.`;
        throw new SeenNotKept(`another process is writing ${path}: ${lockPath} exists`, remedy, { cause: error });
      }
      await setTimeout(POLL_MS);
    }
  }
}

async function translateWriteErrors<T>(path: string, operation: Promise<T>): Promise<T> {
  return operation.catch((cause: unknown) => {
    if (getErrorCode(cause) === undefined || cause instanceof LedgerholdError) throw cause;
    const reason = (cause as Error).message;
    throw new SeenNotKept(`${path} cannot be written: ${reason}`, 'Name a file that you may write.', { cause });
  });
}
