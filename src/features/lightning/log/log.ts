import { closeSync, fsyncSync, ftruncateSync, mkdirSync, open, openSync, rmSync } from 'node:fs';
import { open as openFolder } from 'node:fs/promises';
import { dirname, relative } from 'node:path';
import { promisify } from 'node:util';
import { messageOf } from '../../../core/errors.ts';
import { WriteRefused } from '../errors.ts';
import { arePragmas } from '../statements.ts';
import { type Acknowledged, AcknowledgedMark, readAcknowledged } from './acknowledged.ts';
import type { Compaction } from './compact.ts';
import { decide } from './decide.ts';
import { requireTrust } from './distrust.ts';
import { LogDamaged } from './errors.ts';
import { listLog, logFile, oldFiles, syncFolder } from './files.ts';
import type { Journal } from './journal.ts';
import { LogFile } from './log-file.ts';
import { type LogEnd, readRecords } from './read.ts';
import { encodeRecord, RECORD } from './record.ts';
import { LogState } from './state.ts';

const openLater = promisify(open);

/** The writes of one node on stable storage. Only one process may have it open. */
export class WriteLog {
  readonly folder: string;
  readonly #journal: Journal;
  readonly #state: LogState;
  readonly #mark: AcknowledgedMark;
  #file: LogFile;
  /** Resolves when nobody writes. */
  #turn: Promise<unknown> = Promise.resolve();

  private constructor(folder: string, journal: Journal, state: LogState, mark: AcknowledgedMark, end: LogPosition) {
    this.folder = folder;
    this.#journal = journal;
    this.#state = state;
    this.#mark = mark;
    this.#file = this.#growing(end);
  }

  /**
   * Reads everything again. Removes a write at the end that a power loss has cut off: it was never acknowledged. Throws
   * `LogDamaged` if anything else is not whole.
   */
  static open(folder: string, journal: Journal): WriteLog {
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    syncFolder(dirname(folder));
    requireTrust(folder);
    for (const file of oldFiles(folder)) rmSync(file);
    const { snapshot, logs } = listLog(folder);
    const state = new LogState(snapshot?.version);
    const acknowledged = readAcknowledged(folder);
    const first = snapshot?.number ?? 1;
    const last = Math.max(first, acknowledged.number, ...logs);
    if (last === 1 && logs.length === 0 && acknowledged.number === 0)
      closeSync(openSync(logFile(folder, last), 'a', 0o600));
    const mark = new AcknowledgedMark(folder);
    try {
      for (let number = first; number < last; number += 1)
        closeSync(recover(folder, number, { state, acknowledged }).fd);
      const end = recover(folder, last, { state, acknowledged, isLast: true });
      syncFolder(folder);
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

  /** The newest version that the node has committed for sure: it may still replace the newest write. 0 of an empty log. */
  get committed(): number {
    const { version = 0, write } = this.#state.newest ?? {};
    return write === undefined ? version : (version - 1) >>> 0;
  }

  /** Bytes that a snapshot would make superfluous. */
  get grown(): number {
    return this.#file.end;
  }

  /** Resolves when the write is on stable storage. Rejects as `Target.append` does. */
  append(version: number, packed: Buffer): Promise<void> {
    return this.#inTurn(async () => {
      const isPragmaOnly = arePragmas(packed);
      const record = encodeRecord(isPragmaOnly ? RECORD.beside : RECORD.write, version, packed);
      const decision = decide(this.#state.newest, { version, digest: record.digest, isPragmaOnly });
      if (decision === 'repeat') return;
      if (decision === 'older') throw olderDatabase(version, this.newest);
      if (decision === 'gap') throw missingVersions(version, this.newest);
      await this.#store(record.bytes);
      this.#state.add(record);
    });
  }

  /**
   * Goes on in a new log. Resolves to the finished ones, for a snapshot. The new log begins with the newest write: the node
   * may replace it.
   */
  async finish(): Promise<Compaction> {
    const { folder } = this;
    const { snapshot, logs } = listLog(folder);
    const next = this.#file.number + 1;
    // An attempt that failed may have left the file of the new log.
    const files = { snapshot, logs: logs.filter((number) => number < next) };
    const fd = await createLog(folder, next);
    return this.#inTurn(async () => {
      const finished = this.#file;
      await finished.settle();
      this.#file = this.#growing({ number: next, fd, position: 0 });
      // The journal has it until this succeeds.
      finished.close().catch(() => undefined);
      // All or none: `foreign_keys = OFF` without the `ON` after it would hold for every later write.
      const carried = Buffer.concat(this.#state.carried.map(({ bytes }) => bytes));
      if (carried.length > 0) await this.#store(carried);
      return { folder, files, next };
    });
  }

  /** Resolves when every write that has begun is stored or refused, and what is stored can be read from the files. */
  async settle(): Promise<void> {
    await this.#inTurn(() => this.#file.settle());
  }

  async close(): Promise<void> {
    await this.#inTurn(async () => {
      await this.#file.close();
      this.#mark.close();
    });
  }

  async #store(bytes: Buffer): Promise<void> {
    if (this.#file.isBehind) await this.#file.settle();
    const file = relative(this.#journal.folder, logFile(this.folder, this.#file.number));
    await this.#journal.store(this.#file, { file, position: this.#file.end, bytes });
  }

  #growing({ number, fd, position }: LogPosition): LogFile {
    return new LogFile(number, fd, position, (written) => this.#mark.set(number, written, this.newest ?? 0));
  }

  #inTurn<Result>(act: () => Promise<Result>): Promise<Result> {
    const result = this.#turn.then(act);
    this.#turn = result.catch(() => undefined);
    return result;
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
function recover(folder: string, number: number, { state, acknowledged, isLast = false }: Recovery): LogPosition {
  const file = logFile(folder, number);
  const fd = openLog(file);
  try {
    const { position, size, following } = readInto(state, file, fd);
    if (acknowledged.number === number && acknowledged.position > position)
      throw new LogDamaged(file, `it ends at byte ${position}`);
    if (position < size && (!isLast || following !== undefined))
      throw new LogDamaged(file, `byte ${position} begins no whole write`);
    if (position < size) ftruncateSync(fd, position);
    // What was read may still be in memory alone.
    fsyncSync(fd);
    return { number, fd, position };
  } catch (error) {
    closeSync(fd);
    throw error;
  }
}

/** Without a sync that other nodes would have to wait for. */
async function createLog(folder: string, number: number): Promise<number> {
  const fd = await openLater(logFile(folder, number), 'w', 0o600);
  await using names = await openFolder(folder);
  await names.sync();
  return fd;
}

function openLog(file: string): number {
  try {
    return openSync(file, 'r+');
  } catch (error) {
    throw new LogDamaged(file, messageOf(error));
  }
}

function readInto(state: LogState, file: string, fd: number): LogEnd {
  const records = readRecords(fd);
  for (let next = records.next(); ; next = records.next()) {
    if (next.done === true) return next.value;
    const { version } = next.value;
    if (!state.add(next.value)) throw new LogDamaged(file, `writes before version ${version} are missing`);
  }
}

const olderDatabase = (version: number, newest: number | undefined): WriteRefused =>
  new WriteRefused(
    `the node's database is older than the replica's: it sends version ${version}, and ${newest} is stored`,
    'Never start this node with this database. Restore the newest one with `ledgerhold lightning restore`.',
  );

const missingVersions = (version: number, newest: number | undefined): WriteRefused =>
  new WriteRefused(
    `the replica was set back, or the node has changed its database without the plugin: it sends version ${version}, and ${newest ?? 'nothing'} is stored`,
    'Stop the node, run `ledgerhold lightning snapshot`, and start it again.',
  );
