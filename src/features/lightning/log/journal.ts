import {
  closeSync,
  existsSync,
  fdatasync,
  fstatSync,
  fsyncSync,
  mkdirSync,
  openSync,
  readFileSync,
  renameSync,
  write,
  writeSync,
} from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { messageOf } from '../../../core/errors.ts';
import { TargetAway } from '../errors.ts';
import { encodeBatch, type JournalEntry, readBatches } from './batch.ts';
import { distrustLogs } from './distrust.ts';
import { syncFolder } from './files.ts';

const writeAt = promisify(write);
const syncData = promisify(fdatasync);

/** Bytes of each of the two files. */
const SIZE = 8 * 1024 * 1024;

/** A log whose new bytes are in the journal before they are in its own file. */
export interface JournaledLog {
  /** Receives what is on stable storage now. */
  take(bytes: Buffer): void;
  /** Resolves when everything that it took is on stable storage in its own file. */
  sync(): Promise<void>;
}

interface Waiting extends JournalEntry {
  readonly log: JournaledLog;
  resolve(): void;
  reject(error: Error): void;
}

/**
 * What many logs store at the same time is synced once, here. Its two files have their whole length from the start, so a
 * sync has to write nothing but the data, whatever else the file system is busy with. While one is filled, the logs bring
 * to their own files what the other has. After a crash both are played into the logs again.
 */
export class Journal {
  readonly folder: string;
  readonly #size: number;
  readonly #files: readonly [number, number];
  /** Counts how often the file was changed. The file is chosen by its lowest bit. */
  #epoch: number;
  #number = 0;
  #position = 0;
  #waiting: Waiting[] = [];
  #isBusy = false;
  /** The logs with entries in the file that is filled now. */
  #touched = new Set<JournaledLog>();
  /** The same of the other file. */
  #before: ReadonlySet<JournaledLog> = new Set();
  /** Resolves when the other file may be written over. */
  #other: Promise<unknown> = Promise.resolve();
  /** What could not be stored may lie at the end of the file. It has to be written over. */
  #hasFailed = false;

  private constructor(folder: string, size: number, files: readonly [number, number], epoch: number) {
    this.folder = folder;
    this.#size = size;
    this.#files = files;
    this.#epoch = epoch;
  }

  /** Brings what the last process had stored into the logs, which lie in folders beside it. Open no log before. */
  static open(folder: string, size: number = SIZE): Journal {
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    const epoch = replay(folder) + 1;
    const files = [0, 1].map((n) => allocated(journalFile(folder, n), size)) as [number, number];
    syncFolder(folder);
    return new Journal(folder, size, files, epoch);
  }

  /** Resolves when the bytes are on stable storage, after `log` has taken them. Rejects with `TargetAway`. */
  store(log: JournaledLog, entry: JournalEntry): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ ...entry, log, resolve, reject });
      if (!this.#isBusy) void this.#work();
    });
  }

  /** Every log must be closed before. */
  close(): void {
    for (const file of this.#files) closeSync(file);
  }

  async #work(): Promise<void> {
    this.#isBusy = true;
    while (this.#waiting.length > 0) {
      const entries = this.#waiting;
      this.#waiting = [];
      try {
        await this.#write(entries);
        for (const { log, bytes } of entries) log.take(bytes);
        for (const { resolve } of entries) resolve();
        this.#hasFailed = false;
      } catch (error) {
        this.#hasFailed = true;
        const away = new TargetAway(
          `${this.folder} cannot store a write: ${messageOf(error)}`,
          'Check the disk and its space.',
        );
        for (const { reject } of entries) reject(away);
      }
    }
    this.#isBusy = false;
  }

  async #write(entries: readonly Waiting[]): Promise<void> {
    let batch = encodeBatch({ epoch: this.#epoch, number: this.#number, entries });
    if (this.#position > 0 && this.#position + batch.length > this.#size && !this.#hasFailed) {
      await this.#change();
      batch = encodeBatch({ epoch: this.#epoch, number: this.#number, entries });
    }
    const file = this.#files[this.#epoch % 2] ?? -1;
    for (let written = 0; written < batch.length; )
      written += (await writeAt(file, batch, written, batch.length - written, this.#position + written)).bytesWritten;
    await syncData(file);
    this.#number += 1;
    this.#position += batch.length;
    for (const { log } of entries) this.#touched.add(log);
  }

  /** Goes on in the other file, once the logs have everything that it holds. */
  async #change(): Promise<void> {
    const sync = (logs: ReadonlySet<JournaledLog>) => Promise.all([...logs].map((log) => log.sync()));
    // If there was no space for the logs, there may be now.
    await this.#other.catch(() => sync(this.#before));
    this.#before = this.#touched;
    this.#touched = new Set();
    this.#other = sync(this.#before);
    this.#other.catch(() => undefined);
    this.#epoch += 1;
    this.#number = 0;
    this.#position = 0;
  }
}

/** An open file of at least this length, without holes. */
function allocated(path: string, size: number): number {
  const isNew = !existsSync(path);
  const fd = openSync(path, isNew ? 'w+' : 'r+', 0o600);
  const zeros = Buffer.alloc(1024 * 1024);
  for (let at = fstatSync(fd).size; at < size; ) at += writeSync(fd, zeros, 0, Math.min(zeros.length, size - at), at);
  fsyncSync(fd);
  return fd;
}

/** Plays both files into the logs, and returns the newest epoch. */
function replay(folder: string): number {
  const files = [0, 1].map((n) => {
    const file = journalFile(folder, n);
    return { file, ...readBatches(existsSync(file) ? readFileSync(file) : Buffer.alloc(0)) };
  });
  const epochs = files.map(({ batches }) => batches[0]?.epoch ?? 0);
  const newest = Math.max(...epochs);
  const batches = files.flatMap((each) => each.batches).sort((a, b) => a.epoch - b.epoch || a.number - b.number);
  playInto(
    folder,
    batches.flatMap(({ entries }) => entries),
  );
  for (const { file, batches, beyond } of files) {
    // Without its first batch, a file has what was there before. That is in the logs, unless it is newer than the other file.
    if (beyond === undefined || (batches.length === 0 && beyond < newest)) continue;
    distrustLogs(folder, `batch ${batches.length} of ${file} is not whole`);
    renameSync(file, `${file}.damaged`);
  }
  return newest;
}

function playInto(folder: string, entries: readonly JournalEntry[]): void {
  const logs = new Map<string, number>();
  for (const { file, position, bytes } of entries) {
    const path = join(folder, file);
    // A snapshot has replaced it.
    if (!existsSync(path)) continue;
    const fd = logs.get(path) ?? openSync(path, 'r+');
    logs.set(path, fd);
    writeSync(fd, bytes, 0, bytes.length, position);
  }
  for (const fd of logs.values()) {
    fsyncSync(fd);
    closeSync(fd);
  }
}

const journalFile = (folder: string, n: number): string => join(folder, `journal-${n}`);
