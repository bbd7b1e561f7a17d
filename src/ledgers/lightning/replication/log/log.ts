import { closeSync, fsyncSync, ftruncateSync, mkdirSync, open, openSync, rmSync } from 'node:fs';
import { dirname, relative } from 'node:path';
import { promisify } from 'node:util';
import pLimit from 'p-limit';
import { getErrorMessage } from '#core/errors.ts';
import { syncFolder, syncFolderSync } from '#io/system/replace-file.ts';
import { WriteRefused } from '../errors.ts';
import { areAllStatementsPragmas } from '../statements.ts';
import { type Acknowledged, AcknowledgedMark, readAcknowledgedPosition } from './acknowledged.ts';
import type { Compaction } from './compact.ts';
import { classifyWrite } from './decide.ts';
import { assertLogTrusted } from './distrust.ts';
import { LogDamaged } from './errors.ts';
import { getLogPath, listFilesBeforeNewestSnapshot, listLogFiles } from './files.ts';
import type { WriteJournal } from './journal.ts';
import { LogFile } from './log-file.ts';
import { type LogEnd, readRecordsUntilIncomplete } from './read.ts';
import { encodeRecord, type LogRecord, RECORD } from './record.ts';
import { LogState } from './state.ts';

const openAsync = promisify(open);

/** The writes of one node on stable storage. Only one process may have it open. */
export class WriteLog {
  readonly folder: string;
  readonly #journal: WriteJournal;
  readonly #state: LogState;
  readonly #mark: AcknowledgedMark;
  #file: LogFile;
  readonly #enqueue = pLimit(1);

  private constructor(
    folder: string,
    journal: WriteJournal,
    state: LogState,
    mark: AcknowledgedMark,
    end: LogPosition,
  ) {
    this.folder = folder;
    this.#journal = journal;
    this.#state = state;
    this.#mark = mark;
    this.#file = this.#createLogFile(end);
  }

  /**
   * Reads and checks the entire log. Truncates a final write that was torn by a power loss, since it was never
   * acknowledged. Throws `LogDamaged` if anything else is incomplete.
   */
  static open(folder: string, journal: WriteJournal): WriteLog {
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    syncFolderSync(dirname(folder));
    assertLogTrusted(folder);
    for (const file of listFilesBeforeNewestSnapshot(folder)) rmSync(file);
    const { snapshot, logs } = listLogFiles(folder);
    const state = new LogState(snapshot?.version);
    const acknowledged = readAcknowledgedPosition(folder);
    const first = snapshot?.number ?? 1;
    const last = Math.max(first, acknowledged.number, ...logs);
    if (last === 1 && logs.length === 0 && acknowledged.number === 0)
      closeSync(openSync(getLogPath(folder, last), 'a', 0o600));
    const mark = new AcknowledgedMark(folder);
    try {
      for (let number = first; number < last; number += 1)
        closeSync(recoverLog(folder, number, { state, acknowledged }).fd);
      const end = recoverLog(folder, last, { state, acknowledged, isLast: true });
      syncFolderSync(folder);
      if (state.newest !== undefined) mark.set(last, end.position, state.newest.version);
      return new WriteLog(folder, journal, state, mark, end);
    } catch (error) {
      mark.close();
      throw error;
    }
  }

  /** The version of the newest write. Undefined if there is none. */
  get newest(): number | undefined {
    return this.#state.newest?.version;
  }

  /** The newest version known to be committed: a crash may have cost the node its newest write. 0 for an empty log. */
  get committed(): number {
    const { version = 0, write } = this.#state.newest ?? {};
    return write === undefined ? version : (version - 1) >>> 0;
  }

  /** Size of the current log file, which a snapshot would supersede. */
  get currentFileBytes(): number {
    return this.#file.end;
  }

  /** Resolves to the write's record when it is on stable storage. Rejects as `Target.append` does. */
  append(version: number, packedStatements: Buffer): Promise<LogRecord> {
    return this.#enqueue(async () => {
      const isPragmaOnly = areAllStatementsPragmas(packedStatements);
      const record = encodeRecord(isPragmaOnly ? RECORD.pragmas : RECORD.write, version, packedStatements);
      const decision = classifyWrite(this.#state.newest, { version, digest: record.digest, isPragmaOnly });
      if (decision === 'repeat') return record;
      if (decision === 'older') throw createOlderDatabaseError(version, this.newest);
      if (decision === 'gap') throw createMissingVersionsError(version, this.newest);
      await this.#appendThroughJournal(record.bytes);
      this.#state.tryAddRecord(record);
      return record;
    });
  }

  /**
   * Switches to a new log file, and resolves to the finished ones for compaction. The new file starts with a copy of
   * the newest write, so that a repetition of it is recognized.
   */
  async rotate(): Promise<Compaction> {
    const { folder } = this;
    const { snapshot, logs } = listLogFiles(folder);
    const next = this.#file.number + 1;
    // Excludes the next log's file from compaction: an earlier, failed rotation may have created it already.
    const files = { snapshot, logs: logs.filter((number) => number < next) };
    const fd = await createEmptyLogFile(folder, next);
    return this.#enqueue(async () => {
      const finished = this.#file;
      await finished.flush();
      this.#file = this.#createLogFile({ number: next, fd, position: 0 });
      // No need to await the close: the journal keeps the old log file's data until that file has been synced.
      finished.close().catch(() => undefined);
      // Copies records to the new log in one write, so a crash cannot part `foreign_keys = OFF` from its `ON`.
      const carried = Buffer.concat(this.#state.carried.map(({ bytes }) => bytes));
      if (carried.length > 0) await this.#appendThroughJournal(carried);
      return { folder, files, next };
    });
  }

  /** Resolves when all pending writes are stored or refused, and the stored ones can be read from the files. */
  async flush(): Promise<void> {
    await this.#enqueue(() => this.#file.flush());
  }

  async close(): Promise<void> {
    await this.#enqueue(async () => {
      await this.#file.close();
      this.#mark.close();
    });
  }

  async #appendThroughJournal(bytes: Buffer): Promise<void> {
    if (this.#file.isBehind) await this.#file.flush();
    const file = relative(this.#journal.folder, getLogPath(this.folder, this.#file.number));
    await this.#journal.store(this.#file, { file, position: this.#file.end, bytes });
  }

  #createLogFile({ number, fd, position }: LogPosition): LogFile {
    return new LogFile(number, fd, position, (written) => this.#mark.set(number, written, this.newest ?? 0));
  }
}

interface LogPosition {
  readonly number: number;
  readonly fd: number;
  readonly position: number;
}

interface Recovery {
  readonly state: LogState;
  readonly acknowledged: Acknowledged;
  readonly isLast?: boolean;
}

/** Reads a log into the state, and opens it at its end. */
function recoverLog(folder: string, logNumber: number, { state, acknowledged, isLast = false }: Recovery): LogPosition {
  const file = getLogPath(folder, logNumber);
  const fd = openLogOrThrowDamaged(file);
  try {
    const { position, size, following } = addFileRecordsToState(state, file, fd);
    if (acknowledged.number === logNumber && acknowledged.position > position)
      throw new LogDamaged(file, `it ends at byte ${position}`);
    if (position < size && (!isLast || following !== undefined))
      throw new LogDamaged(file, `byte ${position} does not start a complete write`);
    if (position < size) ftruncateSync(fd, position);
    // The records just read may exist only in the page cache.
    fsyncSync(fd);
    return { number: logNumber, fd, position };
  } catch (error) {
    closeSync(fd);
    throw error;
  }
}

/** Creates a log file asynchronously, so that the folder sync does not block other nodes. */
async function createEmptyLogFile(folder: string, logNumber: number): Promise<number> {
  const fd = await openAsync(getLogPath(folder, logNumber), 'w', 0o600);
  await syncFolder(folder);
  return fd;
}

function openLogOrThrowDamaged(file: string): number {
  try {
    return openSync(file, 'r+');
  } catch (error) {
    throw new LogDamaged(file, getErrorMessage(error));
  }
}

function addFileRecordsToState(state: LogState, file: string, fd: number): LogEnd {
  const records = readRecordsUntilIncomplete(fd);
  for (let next = records.next(); ; next = records.next()) {
    if (next.done === true) return next.value;
    const { version } = next.value;
    if (!state.tryAddRecord(next.value)) throw new LogDamaged(file, `writes before version ${version} are missing`);
  }
}

const createOlderDatabaseError = (sentVersion: number, newestStoredVersion: number | undefined): WriteRefused =>
  new WriteRefused(
    `the node's database is older than the replica's: it sends version ${sentVersion}, and ${newestStoredVersion} is stored`,
    'Run `ledgerhold lightning check` before each start of lightningd: it brings the database up to date.',
  );

const createMissingVersionsError = (sentVersion: number, newestStoredVersion: number | undefined): WriteRefused =>
  new WriteRefused(
    `the replica was rolled back, or the node has changed its database without the plugin: it sends version ${sentVersion}, and ${newestStoredVersion ?? 'nothing'} is stored`,
    'Stop the node, run `ledgerhold lightning snapshot`, and start it again.',
  );
