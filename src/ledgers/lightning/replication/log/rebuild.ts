import { fsyncSync, rmSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { getErrorMessage } from '#core/errors.ts';
import { unpackStatements } from '../statements.ts';
import { dropReplacedWrites } from './current.ts';
import { LogDamaged } from './errors.ts';
import { getLogPath, getSnapshotPath, type LogFiles, openDescriptor } from './files.ts';
import { copyFileWithPeriodicSync, withPeriodicSync } from './in-steps.ts';
import { readLogFile } from './read.ts';
import { getPackedStatements, type LogRecord, RECORD } from './record.ts';

export interface RebuildRequest {
  readonly folder: string;
  readonly files: LogFiles;
  /** The database file to write. An existing file is replaced. */
  readonly to: string;
  /** Omits the newest write, which the node may not have committed. */
  readonly toCommitted?: boolean;
}

/**
 * Builds the database from the snapshot and the logs, checks it, and syncs it to disk. Returns its version.
 * Throws `LogDamaged` if a log is incomplete, or a write cannot be applied to the preceding state.
 */
export function rebuildDatabase({ folder, files, to, toCommitted = false }: RebuildRequest): number {
  const { snapshot, logs } = files;
  rmSync(to, { force: true });
  if (snapshot !== undefined) copyFileWithPeriodicSync(getSnapshotPath(folder, snapshot), to);
  const version = replayRecords(
    to,
    withPeriodicSync(dropReplacedWrites(readLogRecords(folder, logs), toCommitted), to),
  );
  using database = openDescriptor(to, 'r');
  fsyncSync(database.fd);
  return version;
}

function* readLogRecords(folder: string, logNumbers: readonly number[]): Generator<LogRecord> {
  for (const number of logNumbers) {
    const file = getLogPath(folder, number);
    const { position, size, following } = yield* readLogFile(file);
    // Only the last log may end in a partial write, which is still being stored.
    if (following !== undefined || (position < size && number !== logNumbers.at(-1)))
      throw new LogDamaged(file, `byte ${position} does not start a complete write`);
  }
}

/** Turns off durability. Only for a file that is read once it is complete, and is rebuilt after a crash or error. */
export const FAST_PRAGMAS = 'PRAGMA synchronous = OFF; PRAGMA journal_mode = OFF; PRAGMA locking_mode = EXCLUSIVE;';

/**
 * Applies records to a database, and returns its version. Writes share a transaction, because a commit per write would
 * dominate the time. PRAGMAs run between transactions, as the node sent them, because SQLite ignores some inside one.
 */
export function replayRecords(databaseFile: string, records: Iterable<LogRecord>): number {
  using database = new DatabaseSync(databaseFile, { enableDoubleQuotedStringLiterals: true });
  try {
    database.exec(FAST_PRAGMAS);
    const changes = database.prepare('SELECT changes() AS count');
    let newest: number | undefined;
    let isOpen = false;
    const beginOrCommitTransaction = (shouldBeOpen: boolean) => {
      if (shouldBeOpen !== isOpen) database.exec(shouldBeOpen ? 'BEGIN' : 'COMMIT');
      isOpen = shouldBeOpen;
    };
    const applyRecord = (record: LogRecord) => {
      const isWrite = record.kind === RECORD.write;
      beginOrCommitTransaction(isWrite);
      for (const statement of unpackStatements(getPackedStatements(record))) database.exec(statement);
      if (isWrite) assertOneRowChanged(changes.get()?.['count']);
    };
    const withErrorsAsLogDamaged = (task: () => void) => {
      try {
        task();
      } catch (error) {
        if (isDiskError(error)) throw error;
        throw new LogDamaged(
          databaseFile,
          `the write of version ${newest} cannot be applied: ${getErrorMessage(error)}`,
        );
      }
    };
    for (const record of records) {
      if (record.kind === RECORD.write) newest = record.version;
      withErrorsAsLogDamaged(() => applyRecord(record));
    }
    withErrorsAsLogDamaged(() => beginOrCommitTransaction(false));
    const version = queryCheckedVersion(database, databaseFile);
    if (newest !== undefined && newest !== version)
      throw new LogDamaged(databaseFile, `it has version ${version} after the write of version ${newest}`);
    return version;
  } catch (error) {
    // SQLITE_CORRUPT or SQLITE_NOTADB: the snapshot cannot even be opened.
    if (![11, 26].includes(getSqliteCode(error))) throw error;
    throw new LogDamaged(databaseFile, getErrorMessage(error));
  }
}

/** The primary result code of an error of SQLite. */
export const getSqliteCode = (error: unknown): number =>
  Number((error as { readonly errcode?: number }).errcode) & 0xff;

/** Whether the error is SQLITE_IOERR or SQLITE_FULL, which does not mean that the log is damaged. */
const isDiskError = (error: unknown): boolean => [10, 13].includes(getSqliteCode(error));

/** Checks a database of lightningd, and returns its version. Throws `LogDamaged`. */
export function readVerifiedVersion(file: string): number {
  using database = new DatabaseSync(file, { readOnly: true });
  return queryCheckedVersion(database, file);
}

function queryCheckedVersion(database: DatabaseSync, file: string): number {
  try {
    const result = database.prepare('PRAGMA integrity_check').get()?.['integrity_check'];
    if (result !== 'ok') throw new Error(String(result));
    const version = database.prepare("SELECT intval FROM vars WHERE name = 'data_version'").get()?.['intval'];
    if (typeof version !== 'number') throw new Error('it has no data_version');
    return version % 2 ** 32;
  } catch (error) {
    throw new LogDamaged(file, getErrorMessage(error));
  }
}

/** A write's last statement updates the version only from its predecessor: out of order, it changes no row. */
function assertOneRowChanged(changedRowCount: unknown): void {
  if (changedRowCount !== 1) throw new Error(`its last statement changes ${String(changedRowCount)} rows, not one`);
}
