import { randomUUID } from 'node:crypto';
import {
  closeSync,
  existsSync,
  fdatasyncSync,
  fsyncSync,
  ftruncateSync,
  mkdirSync,
  openSync,
  readSync,
  rmSync,
  statSync,
  writeSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { getErrorMessage } from '#core/errors.ts';
import { syncFolderSync, writeFileAtomicallySync } from '#io/system/replace-file.ts';
import { TargetAway, WriteRefused } from '../errors.ts';
import { AcknowledgedMark, readAcknowledgedPosition } from '../log/acknowledged.ts';
import { classifyWrite } from '../log/decide.ts';
import { LogDamaged } from '../log/errors.ts';
import { createEmptyLogFileSync, getLogPath, listLogFiles, openDescriptor, readTextIfPresent } from '../log/files.ts';
import { readLogFile, readRecordsUntilIncomplete } from '../log/read.ts';
import {
  decodeRecord,
  encodeRecord,
  type LogRecord,
  RECORD,
  RECORD_HEADER_BYTES,
  readRecordLength,
} from '../log/record.ts';
import { LogState } from '../log/state.ts';
import type { AnyWrite, ReplicaStatus } from '../ports.ts';
import { areAllStatementsPragmas, packWrite } from '../statements.ts';

/** In lightningd's network folder; a link to another disk, or its mount point. Has one subfolder per node, like a replica. */
export const SPOOLS_FOLDER = 'ledgerhold-spool';

/** Where this node spools writes while its replica is unreachable. `folder` is usually that of its database. */
export const getSpoolFolder = (folder: string, node: string): string => join(folder, SPOOLS_FOLDER, node);

/** Why the node must not spool in this network folder: the spool has to outlive the disk of `databasePath`. */
export function findSpoolDiskProblem(folder: string, databasePath: string): string | undefined {
  const spools = join(folder, SPOOLS_FOLDER);
  const readDevice = (path: string) => statSync(path, { throwIfNoEntry: false })?.dev;
  const device = readDevice(spools);
  if (device === undefined) return `${spools} is missing, or its disk is not mounted`;
  return device === readDevice(databasePath) ? `${spools} is on the disk of the database` : undefined;
}

const REPLICA_FILE = 'replica';
const ID_FILE = 'id';

/** Reads the key fingerprint of the replica that was told that this node may buffer writes in this spool. */
export const readSpoolReplicaPin = (folder: string): string | undefined =>
  readTextIfPresent(join(folder, REPLICA_FILE));

export const readSpoolId = (folder: string): string | undefined => readTextIfPresent(join(folder, ID_FILE));

/** Whether the replica has recorded a spool that is not in this folder. That spool may have newer changes. */
export const isRecordedSpoolMissing = (folder: string, { spoolId }: Pick<ReplicaStatus, 'spoolId'>): boolean =>
  spoolId !== undefined && spoolId !== readSpoolId(folder);

export const createSpoolMissingError = (folder: string): WriteRefused =>
  new WriteRefused(
    `the spool that this node has used, which may have its newest changes, is not in ${folder}`,
    'Mount its disk, or link it there. Only if it is lost for good, stop lightningd and run `ledgerhold lightning snapshot`.',
  );

/** A summary of a spool's contents. */
export interface SpoolInfo {
  readonly changes: number;
  /** The size of the spool in bytes. */
  readonly size: number;
  /** The versions of the oldest and newest change. Undefined if the spool is empty. */
  readonly versions: { readonly first: number; readonly newest: number } | undefined;
}

interface SpoolScan extends SpoolInfo {
  readonly number: number;
  readonly state: LogState | undefined;
}

/** Read-only, so safe while the plugin uses the spool. Undefined if there is no spool. Throws `TargetAway`. */
export function readSpoolSummary(folder: string): SpoolInfo | undefined {
  try {
    if (!existsSync(folder) || listLogFiles(folder).logs.length === 0) return undefined;
    return scanSpoolLog(folder);
  } catch (error) {
    throw createSpoolError(folder, error);
  }
}

/** Returns the spool's size in bytes without reading its contents, or 0 if there is no spool. */
export function readSpoolSize(folder: string): number {
  if (!existsSync(folder)) return 0;
  // The plugin may remove a log file meanwhile.
  const sizes = listLogFiles(folder).logs.map(
    (each) => statSync(getLogPath(folder, each), { throwIfNoEntry: false })?.size,
  );
  return sizes.reduce((sum: number, size = 0) => sum + size, 0);
}

/** Yields the records of a spool in order. The spool must not be in use. */
export const readSpooledRecords = (folder: string): Generator<LogRecord> =>
  readLogFile(getLogPath(folder, listLogFiles(folder).logs.at(-1) ?? 1));

/**
 * Stores a node's changes on its own machine while its replica is unreachable. Everything is on stable storage when a
 * call returns. All I/O is synchronous, so that no change can arrive between two steps.
 */
export class Spool {
  readonly folder: string;
  readonly #mark: AcknowledgedMark;
  #number: number;
  #fd: number;
  #state: LogState | undefined;
  #size: number;
  #changes: number;

  private constructor(folder: string, { number, state, size, changes }: SpoolScan) {
    this.folder = folder;
    this.#mark = new AcknowledgedMark(folder);
    this.#number = number;
    this.#state = state;
    this.#size = size;
    this.#changes = changes;
    this.#fd = openSync(getLogPath(folder, number), 'r+');
    // A torn change at the end was never acknowledged, so it is safe to drop.
    ftruncateSync(this.#fd, size);
    fsyncSync(this.#fd);
  }

  /** Creates the folder if it is missing. Throws `TargetAway` if it cannot be used. */
  static open(folder: string): Spool {
    try {
      mkdirSync(folder, { recursive: true, mode: 0o700 });
      for (const each of [dirname(dirname(folder)), dirname(folder)]) syncFolderSync(each);
      if (readAcknowledgedPosition(folder).number === 0 && listLogFiles(folder).logs.length === 0)
        createEmptyLogFileSync(folder, 1);
      if (readSpoolId(folder) === undefined) writeFileAtomicallySync(join(folder, ID_FILE), randomUUID());
      const found = scanSpoolLog(folder);
      removeEarlierLogs(folder, found.number);
      return new Spool(folder, found);
    } catch (error) {
      throw createSpoolError(folder, error);
    }
  }

  get changes(): number {
    return this.#changes;
  }

  /** The size of the spool in bytes. */
  get size(): number {
    return this.#size;
  }

  /**
   * Stores a change if the spool then has at most `maxBytes`. Throws `TargetAway` if there is no room, and
   * `WriteRefused` if the change does not follow the newest one.
   */
  add(write: AnyWrite, maxBytes: number): void {
    const { version } = write;
    const packed = packWrite(write);
    const isPragmaOnly = areAllStatementsPragmas(packed);
    const record = encodeRecord(isPragmaOnly ? RECORD.pragmas : RECORD.write, version, packed);
    const state = this.#state ?? createStateBeforeRecord(record);
    const decision = classifyWrite(state.newest, { version, digest: record.digest, isPragmaOnly });
    if (decision === 'repeat') return;
    if (decision === 'older' || decision === 'gap')
      throw new WriteRefused(
        `the node sends version ${version}, which does not follow version ${state.newest?.version} in its spool`,
        'Do not start it again before its replica answers: then `ledgerhold lightning check` says what to do.',
      );
    if (this.#size + record.bytes.length > maxBytes)
      throw new TargetAway(`${this.folder} is full`, 'Start the replica.');
    this.#appendAndSyncRecord(record);
    state.tryAddRecord(record);
    this.#state = state;
    this.#mark.set(this.#number, this.#size, state.newest?.version ?? version);
  }

  /** Yields each change in order, including those added meanwhile. Empties the spool after the last one. */
  *yieldRecordsThenClear(): Generator<LogRecord> {
    for (let at = 0; at < this.#size;) {
      const record = this.#readRecord(at);
      at += record.bytes.length;
      yield record;
    }
    this.#clearByStartingNewLog();
  }

  /** Whether the replica with this key fingerprint was told that the node may buffer changes in this spool. */
  hasReplicaPin(pin: string): boolean {
    return readSpoolReplicaPin(this.folder) === pin;
  }

  /** Records which replica knows of this spool. Pass undefined if none does. */
  saveOrClearReplicaPin(pin: string | undefined): void {
    if (pin === undefined) rmSync(this.#replicaPinFile, { force: true });
    else if (!this.hasReplicaPin(pin)) return writeFileAtomicallySync(this.#replicaPinFile, pin);
    syncFolderSync(this.folder);
  }

  close(): void {
    closeSync(this.#fd);
    this.#mark.close();
  }

  get #replicaPinFile(): string {
    return join(this.folder, REPLICA_FILE);
  }

  #appendAndSyncRecord({ bytes }: LogRecord): void {
    try {
      for (let written = 0; written < bytes.length;)
        written += writeSync(this.#fd, bytes, written, bytes.length - written, this.#size + written);
      fdatasyncSync(this.#fd);
    } catch (error) {
      throw createSpoolError(this.folder, error);
    }
    this.#size += bytes.length;
    this.#changes += 1;
  }

  #readRecord(position: number): LogRecord {
    const header = Buffer.alloc(RECORD_HEADER_BYTES);
    readSync(this.#fd, header, 0, RECORD_HEADER_BYTES, position);
    const bytes = Buffer.alloc(readRecordLength(header) ?? 0);
    readSync(this.#fd, bytes, 0, bytes.length, position);
    const record = decodeRecord(bytes);
    if (record === undefined)
      throw createSpoolError(
        this.folder,
        new LogDamaged(getLogPath(this.folder, this.#number), `byte ${position} does not start a complete change`),
      );
    return record;
  }

  /** Empties the spool by starting a new log file: truncating the old one would look like lost acknowledged writes. */
  #clearByStartingNewLog(): void {
    if (this.#size === 0) return;
    createEmptyLogFileSync(this.folder, this.#number + 1);
    closeSync(this.#fd);
    this.#number += 1;
    this.#fd = openSync(getLogPath(this.folder, this.#number), 'r+');
    this.#state = undefined;
    this.#size = 0;
    this.#changes = 0;
    removeEarlierLogs(this.folder, this.#number);
  }
}

/** Throws `LogDamaged` if an acknowledged change is missing. */
function scanSpoolLog(folder: string): SpoolScan {
  const acknowledged = readAcknowledgedPosition(folder);
  const number = Math.max(acknowledged.number, ...listLogFiles(folder).logs);
  const file = getLogPath(folder, number);
  using log = openDescriptor(file, 'r');
  let state: LogState | undefined;
  let first: number | undefined;
  let changes = 0;
  const records = readRecordsUntilIncomplete(log.fd);
  for (let next = records.next(); ; next = records.next()) {
    if (next.done === true) {
      const { position, following } = next.value;
      if (following !== undefined || (acknowledged.number === number && acknowledged.position > position))
        throw new LogDamaged(file, `byte ${position} does not start a complete change`);
      const newest = state?.newest?.version;
      const versions = first === undefined || newest === undefined ? undefined : { first, newest };
      return { number, state, size: position, changes, versions };
    }
    state ??= createStateBeforeRecord(next.value);
    first ??= next.value.version;
    changes += 1;
    if (!state.tryAddRecord(next.value))
      throw new LogDamaged(file, `changes before version ${next.value.version} are missing`);
  }
}

/** The state before a spool's first record, which may have any version. PRAGMAs carry the previous write's version. */
const createStateBeforeRecord = ({ kind, version }: LogRecord): LogState =>
  new LogState(kind === RECORD.write ? (version - 1) >>> 0 : version);

/** Removes the spool's older log files, whose changes have all been sent to the replica. */
function removeEarlierLogs(folder: string, currentLogNumber: number): void {
  for (const each of listLogFiles(folder).logs) if (each < currentLogNumber) rmSync(getLogPath(folder, each));
}

const createSpoolError = (folder: string, cause: unknown): TargetAway =>
  new TargetAway(
    `the spool ${folder} cannot be used: ${getErrorMessage(cause)}`,
    cause instanceof LogDamaged
      ? 'The node’s own database is intact: stop lightningd, run `ledgerhold lightning snapshot`, remove this folder, and start it again.'
      : 'Check that its disk is mounted and has free space.',
    { cause },
  );
