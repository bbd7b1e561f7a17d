import {
  closeSync,
  existsSync,
  fdatasyncSync,
  fsyncSync,
  ftruncateSync,
  mkdirSync,
  openSync,
  readFileSync,
  readSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
  writeSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { messageOf } from '../../../core/errors.ts';
import { TargetAway, WriteRefused } from '../errors.ts';
import { AcknowledgedMark, readAcknowledged } from '../log/acknowledged.ts';
import { decide } from '../log/decide.ts';
import { LogDamaged } from '../log/errors.ts';
import { listLog, logFile, syncFolder, UNFINISHED } from '../log/files.ts';
import { readRecords } from '../log/read.ts';
import { decodeRecord, encodeRecord, HEADER, type LogRecord, lengthOfRecord, RECORD } from '../log/record.ts';
import { LogState } from '../log/state.ts';
import type { Write } from '../ports.ts';
import { arePragmas, packStatements } from '../statements.ts';

/** In the folder of lightningd's network. It may be a link to another disk. Has a folder for each node, as a replica has. */
export const SPOOLS = 'ledgerhold-spool';

/** Where the node of this name keeps changes while its replica is away. `folder`: of its database, usually. */
export const spoolFolder = (folder: string, node: string): string => join(folder, SPOOLS, node);

const REPLICA_FILE = 'replica';

/** The pin of the replica that has stored that it may lack the changes of this spool. */
export function readSpoolReplica(folder: string): string | undefined {
  const file = join(folder, REPLICA_FILE);
  return existsSync(file) ? readFileSync(file, 'utf8') : undefined;
}

/** What a spool has. */
export interface Spooled {
  readonly changes: number;
  /** Bytes. */
  readonly size: number;
  /** Of its oldest and newest change. Undefined if it is empty. */
  readonly versions: { readonly first: number; readonly newest: number } | undefined;
}

interface Found extends Spooled {
  readonly number: number;
  readonly state: LogState | undefined;
}

/** Reads a spool without changing it, also while the plugin uses it. Undefined if there is none. Throws `TargetAway`. */
export function lookAtSpool(folder: string): Spooled | undefined {
  try {
    if (!existsSync(folder) || listLog(folder).logs.length === 0) return undefined;
    return find(folder);
  } catch (error) {
    throw unusable(folder, error);
  }
}

/** Bytes of a spool's changes, without reading them. 0 if there is none. */
export function sizeOfSpool(folder: string): number {
  if (!existsSync(folder)) return 0;
  // The plugin may remove one meanwhile.
  const sizes = listLog(folder).logs.map((each) => statSync(logFile(folder, each), { throwIfNoEntry: false })?.size);
  return sizes.reduce((sum: number, size = 0) => sum + size, 0);
}

/** The changes of a spool that nobody uses, in order. */
export function* spooledRecords(folder: string): Generator<LogRecord> {
  const fd = openSync(logFile(folder, listLog(folder).logs.at(-1) ?? 1), 'r');
  try {
    yield* readRecords(fd);
  } finally {
    closeSync(fd);
  }
}

/**
 * Keeps the changes of a node on its own machine while its replica is away. Everything is on stable storage when a call
 * returns. Nothing here waits, so that no change can come between two steps.
 */
export class Spool {
  readonly folder: string;
  readonly #mark: AcknowledgedMark;
  #number: number;
  #fd: number;
  #state: LogState | undefined;
  #size: number;
  #changes: number;

  private constructor(folder: string, { number, state, size, changes }: Found) {
    this.folder = folder;
    this.#mark = new AcknowledgedMark(folder);
    this.#number = number;
    this.#state = state;
    this.#size = size;
    this.#changes = changes;
    this.#fd = openSync(logFile(folder, number), 'r+');
    // A change that was cut off was never answered.
    ftruncateSync(this.#fd, size);
    fsyncSync(this.#fd);
  }

  /** Makes the folder if it is missing. Throws `TargetAway` if it cannot be used. */
  static open(folder: string): Spool {
    try {
      mkdirSync(folder, { recursive: true, mode: 0o700 });
      for (const each of [dirname(dirname(folder)), dirname(folder)]) syncFolder(each);
      if (readAcknowledged(folder).number === 0 && listLog(folder).logs.length === 0) createLog(folder, 1);
      const found = find(folder);
      removeBefore(folder, found.number);
      return new Spool(folder, found);
    } catch (error) {
      throw unusable(folder, error);
    }
  }

  get changes(): number {
    return this.#changes;
  }

  /** Bytes. */
  get size(): number {
    return this.#size;
  }

  /**
   * Keeps a change if there are no more than `most` bytes then. Throws `TargetAway` if there is no room, and `WriteRefused` if the
   * change does not follow the newest one.
   */
  add({ version, statements }: Write, most: number): void {
    const packed = packStatements(statements);
    const isPragmaOnly = arePragmas(packed);
    const record = encodeRecord(isPragmaOnly ? RECORD.beside : RECORD.write, version, packed);
    const state = this.#state ?? stateBefore(record);
    const decision = decide(state.newest, { version, digest: record.digest, isPragmaOnly });
    if (decision === 'repeat') return;
    if (decision === 'older' || decision === 'gap')
      throw new WriteRefused(
        `the node sends version ${version}, which does not follow version ${state.newest?.version} in its spool`,
        'Do not start it again before its replica answers: then `ledgerhold lightning check` says what to do.',
      );
    if (this.#size + record.bytes.length > most) throw new TargetAway(`${this.folder} is full`, 'Start the replica.');
    this.#store(record);
    state.add(record);
    this.#state = state;
    this.#mark.set(this.#number, this.#size, state.newest?.version ?? version);
  }

  /** Each change in order, with those that are added meanwhile. After the last one the spool is empty. */
  *drain(): Generator<LogRecord> {
    for (let at = 0; at < this.#size; ) {
      const record = this.#recordAt(at);
      at += record.bytes.length;
      yield record;
    }
    this.#empty();
  }

  /** Whether the replica with this pin has stored that it may lack changes. */
  isKnownTo(pin: string): boolean {
    return readSpoolReplica(this.folder) === pin;
  }

  /** Undefined: no replica knows it any more. */
  setKnownTo(pin: string | undefined): void {
    if (pin === undefined) rmSync(this.#knownFile, { force: true });
    else if (!this.isKnownTo(pin)) {
      writeFileSync(this.#knownFile + UNFINISHED, pin, { mode: 0o600, flush: true });
      renameSync(this.#knownFile + UNFINISHED, this.#knownFile);
    }
    syncFolder(this.folder);
  }

  close(): void {
    closeSync(this.#fd);
    this.#mark.close();
  }

  get #knownFile(): string {
    return join(this.folder, REPLICA_FILE);
  }

  #store({ bytes }: LogRecord): void {
    try {
      for (let written = 0; written < bytes.length; )
        written += writeSync(this.#fd, bytes, written, bytes.length - written, this.#size + written);
      fdatasyncSync(this.#fd);
    } catch (error) {
      throw unusable(this.folder, error);
    }
    this.#size += bytes.length;
    this.#changes += 1;
  }

  #recordAt(position: number): LogRecord {
    const header = Buffer.alloc(HEADER);
    readSync(this.#fd, header, 0, HEADER, position);
    const bytes = Buffer.alloc(lengthOfRecord(header) ?? 0);
    readSync(this.#fd, bytes, 0, bytes.length, position);
    const record = decodeRecord(bytes);
    if (record === undefined)
      throw unusable(
        this.folder,
        new LogDamaged(logFile(this.folder, this.#number), `byte ${position} begins no whole change`),
      );
    return record;
  }

  /** A new file, so that the mark of the old one says nothing about it. */
  #empty(): void {
    if (this.#size === 0) return;
    createLog(this.folder, this.#number + 1);
    closeSync(this.#fd);
    this.#number += 1;
    this.#fd = openSync(logFile(this.folder, this.#number), 'r+');
    this.#state = undefined;
    this.#size = 0;
    this.#changes = 0;
    removeBefore(this.folder, this.#number);
  }
}

/** Throws `LogDamaged` if anything is missing that was answered. */
function find(folder: string): Found {
  const acknowledged = readAcknowledged(folder);
  const number = Math.max(acknowledged.number, ...listLog(folder).logs);
  const file = logFile(folder, number);
  const fd = openSync(file, 'r');
  try {
    let state: LogState | undefined;
    let first: number | undefined;
    let changes = 0;
    const records = readRecords(fd);
    for (let next = records.next(); ; next = records.next()) {
      if (next.done === true) {
        const { position, following } = next.value;
        if (following !== undefined || (acknowledged.number === number && acknowledged.position > position))
          throw new LogDamaged(file, `byte ${position} begins no whole change`);
        const newest = state?.newest?.version;
        const versions = first === undefined || newest === undefined ? undefined : { first, newest };
        return { number, state, size: position, changes, versions };
      }
      state ??= stateBefore(next.value);
      first ??= next.value.version;
      changes += 1;
      if (!state.add(next.value))
        throw new LogDamaged(file, `changes before version ${next.value.version} are missing`);
    }
  } finally {
    closeSync(fd);
  }
}

/** A spool begins with any change. PRAGMAs have the version of the change before them. */
const stateBefore = ({ kind, version }: LogRecord): LogState =>
  new LogState(kind === RECORD.write ? (version - 1) >>> 0 : version);

function createLog(folder: string, number: number): void {
  closeSync(openSync(logFile(folder, number), 'w', 0o600));
  syncFolder(folder);
}

/** These were sent to the replica as a whole. */
function removeBefore(folder: string, number: number): void {
  for (const each of listLog(folder).logs) if (each < number) rmSync(logFile(folder, each));
}

const unusable = (folder: string, cause: unknown): TargetAway =>
  new TargetAway(
    `the spool ${folder} cannot be used: ${messageOf(cause)}`,
    cause instanceof LogDamaged
      ? 'The node’s own database is whole: stop lightningd, run `ledgerhold lightning snapshot`, remove this folder, and start it again.'
      : 'Check that its disk is there, and has space.',
    { cause },
  );
