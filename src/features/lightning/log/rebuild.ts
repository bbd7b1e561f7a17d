import { closeSync, fsyncSync, openSync, rmSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { messageOf } from '../../../core/errors.ts';
import { currentRecords } from './current.ts';
import { LogDamaged } from './errors.ts';
import { type LogFiles, logFile, snapshotFile } from './files.ts';
import { copyInSteps, syncingInSteps } from './in-steps.ts';
import { readRecords } from './read.ts';
import { type LogRecord, RECORD, statementsOf } from './record.ts';

export interface Rebuild {
  readonly folder: string;
  readonly files: LogFiles;
  /** The file to write. It is replaced. */
  readonly to: string;
  /** Leaves out the newest write. */
  readonly toCommitted?: boolean;
}

/**
 * Makes the database from the snapshot and the logs, checks it, and brings it to stable storage. Returns its version.
 * Throws `LogDamaged` if a log is not whole, or a write does not fit the database before it.
 */
export function rebuild({ folder, files, to, toCommitted = false }: Rebuild): number {
  const { snapshot, logs } = files;
  rmSync(to, { force: true });
  if (snapshot !== undefined) copyInSteps(snapshotFile(folder, snapshot), to);
  const version = replay(to, syncingInSteps(currentRecords(recordsOf(folder, logs), toCommitted), to));
  const fd = openSync(to, 'r');
  fsyncSync(fd);
  closeSync(fd);
  return version;
}

function* recordsOf(folder: string, logs: readonly number[]): Generator<LogRecord> {
  for (const number of logs) {
    const file = logFile(folder, number);
    const fd = openSync(file, 'r');
    try {
      const { position, size, following } = yield* readRecords(fd);
      // Only the last log may end within a write: that one is being stored.
      if (following !== undefined || (position < size && number !== logs.at(-1)))
        throw new LogDamaged(file, `byte ${position} begins no whole write`);
    } finally {
      closeSync(fd);
    }
  }
}

/** For a file that nobody reads before it is whole: after a crash or an error it is made again. */
export const FAST = 'PRAGMA synchronous = OFF; PRAGMA journal_mode = OFF; PRAGMA locking_mode = EXCLUSIVE;';

/**
 * Plays records into a database. Returns its version. Writes share a transaction, because committing each would take most of
 * the time; PRAGMAs are between transactions, as the node sent them, because SQLite ignores some of them inside.
 */
export function replay(file: string, records: Iterable<LogRecord>): number {
  const database = new DatabaseSync(file, { enableDoubleQuotedStringLiterals: true });
  try {
    database.exec(FAST);
    const changes = database.prepare('SELECT changes() AS count');
    let newest: number | undefined;
    let isOpen = false;
    const transact = (open: boolean) => {
      if (open !== isOpen) database.exec(open ? 'BEGIN' : 'COMMIT');
      isOpen = open;
    };
    const play = (record: LogRecord) => {
      const isWrite = record.kind === RECORD.write;
      transact(isWrite);
      for (const statement of statementsOf(record)) database.exec(statement);
      if (isWrite) requireOne(changes.get()?.['count']);
    };
    const fitting = (act: () => void) => {
      try {
        act();
      } catch (error) {
        if (isOfDisk(error)) throw error;
        throw new LogDamaged(file, `the write of version ${newest} does not fit: ${messageOf(error)}`);
      }
    };
    for (const record of records) {
      if (record.kind === RECORD.write) newest = record.version;
      fitting(() => play(record));
    }
    fitting(() => transact(false));
    const version = checked(database, file);
    if (newest !== undefined && newest !== version)
      throw new LogDamaged(file, `it has version ${version} after the write of version ${newest}`);
    return version;
  } finally {
    database.close();
  }
}

/** Whether SQLite could not write, with SQLITE_IOERR or SQLITE_FULL: that says nothing about the log. */
const isOfDisk = (error: unknown): boolean =>
  [10, 13].includes(Number((error as { readonly errcode?: number }).errcode) & 0xff);

/** Checks a database of lightningd, and returns its version. Throws `LogDamaged`. */
export function checkDatabase(file: string): number {
  const database = new DatabaseSync(file, { readOnly: true });
  try {
    return checked(database, file);
  } finally {
    database.close();
  }
}

function checked(database: DatabaseSync, file: string): number {
  try {
    const result = database.prepare('PRAGMA integrity_check').get()?.['integrity_check'];
    if (result !== 'ok') throw new Error(String(result));
    const version = database.prepare("SELECT intval FROM vars WHERE name = 'data_version'").get()?.['intval'];
    if (typeof version !== 'number') throw new Error('it has no data_version');
    return version % 2 ** 32;
  } catch (error) {
    throw new LogDamaged(file, messageOf(error));
  }
}

/** The last statement raises the version, but only from the one before it: a write that was never committed changes nothing. */
function requireOne(changed: unknown): void {
  if (changed !== 1) throw new Error(`its last statement changes ${String(changed)} rows, not one`);
}
