import { constants, existsSync, readdirSync, readlinkSync, statSync } from 'node:fs';
import { chmod, chown, copyFile, link, rename, rm, stat, writeFile } from 'node:fs/promises';
import { dirname } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { getErrorMessage, tryOrUndefined } from '#core/errors.ts';
import { syncFolder } from '#io/system/replace-file.ts';
import { tryReadDatabaseVars } from '../database-vars.ts';
import { getSqliteCode } from '../log/rebuild.ts';
import { readWithoutLock } from '../read-database.ts';
import { DatabaseUnusable } from '../restore/locked-database.ts';
import type { DatabaseState } from './decide.ts';

/** SQLite applies these files to whatever database has their name. */
export const SIDE_FILE_SUFFIXES = ['-journal', '-wal', '-shm'];

/** SQLITE_ERROR, SQLITE_IOERR, SQLITE_CORRUPT and SQLITE_NOTADB. A commit or a missing permission is no damage. */
const DAMAGE_CODES = [1, 10, 11, 26];

export const formatFileTime = (time: Date): string => time.toISOString().replace(/\W/g, '');

export async function copyWithJournal(file: string, copy: string): Promise<void> {
  for (const suffix of ['', '-journal']) await copyFile(file + suffix, copy + suffix, constants.COPYFILE_FICLONE);
}

/**
 * Copies a database with its journal, and rolls the copy back. The original stays as it is: without the journal, it may
 * be the only copy of the last commit.
 */
export async function copyCommittedState(file: string, copy: string): Promise<void> {
  await copyWithJournal(file, copy);
  using database = new DatabaseSync(copy);
  try {
    database.exec('PRAGMA schema_version');
  } catch {
    // `inspectDatabase` reports the damage.
  }
}

/**
 * Reads every page of a database that needs no rollback, and with `isThorough` compares the indexes, too.
 * Throws `DatabaseUnusable` if it cannot tell.
 */
export function inspectDatabase(file: string, isThorough: boolean): DatabaseState {
  if (!existsSync(file)) return { kind: 'missing' };
  if (statSync(file).size === 0) return { kind: 'empty' };
  const version = tryReadDatabaseVars(file)?.version;
  try {
    const pragma = isThorough ? 'integrity_check' : 'quick_check';
    const result = readWithoutLock(file, (database) => String(database.prepare(`PRAGMA ${pragma}(1)`).get()?.[pragma]));
    if (result !== 'ok') return { kind: 'damaged', why: result.split('\n').at(-1) ?? result, version };
    return version === undefined ? { kind: 'damaged', why: 'it has no data_version' } : { kind: 'sound', version };
  } catch (error) {
    if (!DAMAGE_CODES.includes(getSqliteCode(error))) throw new DatabaseUnusable(file, getErrorMessage(error));
    return { kind: 'damaged', why: getErrorMessage(error), version };
  }
}

/** Finds another process that has the file open, such as a lightningd that has not opened its RPC socket yet. */
export function findProcessUsing(file: string): string | undefined {
  // Processes end meanwhile, those of other users are hidden, and only Linux has `/proc`.
  const hasFileOpen = (pid: string) =>
    tryOrUndefined(() => readdirSync(`/proc/${pid}/fd`))?.some(
      (fd) => tryOrUndefined(() => readlinkSync(`/proc/${pid}/fd/${fd}`)) === file,
    );
  const pids = tryOrUndefined(() => readdirSync('/proc'))?.filter((name) => /^\d+$/.test(name));
  return pids?.find((pid) => Number(pid) !== process.pid && hasFileOpen(pid) === true);
}

/**
 * Moves `replacement` to `file`, whose content and side files are then at `keepAs`. Resolves to false if there was no
 * content to keep. A crash at any step leaves the old database with its journal, an empty file, or the new database.
 */
export async function replaceDatabase(file: string, replacement: string, keepAs: string): Promise<boolean> {
  const folder = dirname(file);
  const { mode, uid, gid, size } = await stat(file);
  const moveInPlace = async (path: string) => {
    // Only root may give a file away. For others, the file becomes their own.
    if (process.getuid?.() === 0) await chown(path, uid, gid);
    await chmod(path, mode);
    await rename(path, file);
    await syncFolder(folder);
  };
  if (size > 0) {
    for (const suffix of ['', ...SIDE_FILE_SUFFIXES]) {
      await rm(keepAs + suffix, { force: true });
      if (existsSync(file + suffix)) await link(file + suffix, keepAs + suffix);
    }
    await syncFolder(folder);
    await writeFile(`${replacement}-empty`, '', { flush: true });
    await moveInPlace(`${replacement}-empty`);
  }
  for (const suffix of SIDE_FILE_SUFFIXES) await rm(file + suffix, { force: true });
  await syncFolder(folder);
  await moveInPlace(replacement);
  return size > 0;
}
