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
  writeSync,
} from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { getErrorMessage } from '#core/errors.ts';
import { syncFolderSync } from '#io/system/replace-file.ts';
import { TargetAway } from '../errors.ts';
import type { Acknowledged } from './acknowledged.ts';
import { decodeConsecutiveBatches, encodeBatch, type JournalEntry } from './batch.ts';
import { markAllNodeLogsDistrusted } from './distrust.ts';
import { sumLengths, writeAllAt } from './write-all.ts';

const syncData = promisify(fdatasync);

/** Size of each of the two journal files. */
const JOURNAL_FILE_BYTES = 8 * 1024 * 1024;

/** A log whose new bytes are in the journal before they are in its own file. */
export interface JournaledLog {
  /** Receives bytes that are now on stable storage in the journal. */
  accept(bytes: Buffer): void;
  /** Resolves when all accepted bytes are on stable storage in the log's own file. */
  sync(): Promise<void>;
}

interface PendingEntry extends JournalEntry {
  readonly log: JournaledLog;
  resolve(): void;
  reject(error: Error): void;
}

/**
 * Group commit: the concurrent writes of many logs are synced once, in this journal. Its two files are preallocated, so
 * a sync writes only data, however busy the file system is. While one file is filled, the logs sync the other file's
 * entries to their own files. After a crash both files are replayed into the logs.
 */
export class WriteJournal {
  readonly folder: string;
  readonly #size: number;
  readonly #files: readonly [number, number];
  /** Increases at each file switch. Its lowest bit selects the current file. */
  #epoch: number;
  #number = 0;
  #position = 0;
  #waiting: PendingEntry[] = [];
  #isBusy = false;
  /** The logs with entries in the journal file that is being filled. They are synced at the next file switch. */
  #touched = new Set<JournaledLog>();
  /** The logs with entries in the previous one of the two alternating journal files. */
  #before: ReadonlySet<JournaledLog> = new Set();
  /** Resolves when the logs have synced the previous journal file's entries, so that this file may be overwritten. */
  #other: Promise<unknown> = Promise.resolve();
  /** A failed write may have left a batch at the end of the file. It must be overwritten before a file switch. */
  #hasFailed = false;

  private constructor(folder: string, size: number, files: readonly [number, number], epoch: number) {
    this.folder = folder;
    this.#size = size;
    this.#files = files;
    this.#epoch = epoch;
  }

  /** Replays the last process's entries into the logs in the subfolders. Call this before opening any log. */
  static open(folder: string, fileSizeBytes: number = JOURNAL_FILE_BYTES): WriteJournal {
    mkdirSync(folder, { recursive: true, mode: 0o700 });
    const epoch = replayJournalIntoLogs(folder) + 1;
    const files = [0, 1].map((n) => openPreallocated(getJournalPath(folder, n), fileSizeBytes)) as [number, number];
    syncFolderSync(folder);
    return new WriteJournal(folder, fileSizeBytes, files, epoch);
  }

  /** Resolves when the bytes are on stable storage and `log` has accepted them. Rejects with `TargetAway`. */
  store(log: JournaledLog, entry: JournalEntry): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ ...entry, log, resolve, reject });
      if (!this.#isBusy) void this.#commitWaitingEntries();
    });
  }

  /** Closes the journal's files. Every log that uses the journal must be closed first. */
  close(): void {
    for (const file of this.#files) closeSync(file);
  }

  async #commitWaitingEntries(): Promise<void> {
    this.#isBusy = true;
    while (this.#waiting.length > 0) {
      const entries = this.#waiting;
      this.#waiting = [];
      try {
        await this.#writeAndSyncBatch(entries);
        for (const { log, bytes } of entries) log.accept(bytes);
        for (const { resolve } of entries) resolve();
        this.#hasFailed = false;
      } catch (error) {
        this.#hasFailed = true;
        const unavailable = new TargetAway(
          `${this.folder} cannot store a change: ${getErrorMessage(error)}`,
          'Check the disk and its space.',
        );
        for (const { reject } of entries) reject(unavailable);
      }
    }
    this.#isBusy = false;
  }

  async #writeAndSyncBatch(entries: readonly PendingEntry[]): Promise<void> {
    let batch = encodeBatch({ epoch: this.#epoch, number: this.#number, entries });
    const size = sumLengths(batch);
    if (this.#position > 0 && this.#position + size > this.#size && !this.#hasFailed) {
      await this.#switchFile();
      batch = encodeBatch({ epoch: this.#epoch, number: this.#number, entries });
    }
    const file = this.#files[this.#epoch % 2] ?? -1;
    await writeAllAt(file, batch, this.#position);
    await syncData(file);
    this.#number += 1;
    this.#position += size;
    for (const { log } of entries) this.#touched.add(log);
  }

  /** Switches to the other journal file, once the logs have synced all entries of that file. */
  async #switchFile(): Promise<void> {
    const syncLogsToDisk = (logs: ReadonlySet<JournaledLog>) => Promise.all([...logs].map((log) => log.sync()));
    // Retry a failed sync: the disk may have been full, and have space now.
    await this.#other.catch(() => syncLogsToDisk(this.#before));
    this.#before = this.#touched;
    this.#touched = new Set();
    this.#other = syncLogsToDisk(this.#before);
    this.#other.catch(() => undefined);
    this.#epoch += 1;
    this.#number = 0;
    this.#position = 0;
  }
}

/** Opens a file and fills it with zeros up to `sizeBytes`, so that it has no holes. Returns the descriptor. */
function openPreallocated(path: string, sizeBytes: number): number {
  const isNew = !existsSync(path);
  const fd = openSync(path, isNew ? 'w+' : 'r+', 0o600);
  const zeros = Buffer.alloc(1024 * 1024);
  for (let at = fstatSync(fd).size; at < sizeBytes;)
    at += writeSync(fd, zeros, 0, Math.min(zeros.length, sizeBytes - at), at);
  fsyncSync(fd);
  return fd;
}

/** Both journal files, and their entries in the order in which they were stored. */
function readJournal(folder: string) {
  const files = [0, 1].map((n) => {
    const file = getJournalPath(folder, n);
    return { file, ...decodeConsecutiveBatches(existsSync(file) ? readFileSync(file) : Buffer.alloc(0)) };
  });
  const batches = files.flatMap((each) => each.batches).sort((a, b) => a.epoch - b.epoch || a.number - b.number);
  return { files, entries: batches.flatMap(({ entries }) => entries) };
}

/** The log's number and the position after a node's newest entry. Changes nothing, so the replica may be running. */
export function readJournalEnd(folder: string, node: string): Omit<Acknowledged, 'version'> | undefined {
  const newest = readJournal(folder).entries.findLast(({ file }) => dirname(file) === node);
  if (newest === undefined || !existsSync(join(folder, newest.file))) return undefined;
  return { number: Number.parseInt(basename(newest.file), 10), position: newest.position + newest.bytes.length };
}

/** Replays both journal files into the logs, and returns the newest epoch. */
function replayJournalIntoLogs(folder: string): number {
  const { files, entries } = readJournal(folder);
  const newest = Math.max(...files.map(({ batches }) => batches[0]?.epoch ?? 0));
  writeEntriesToLogFiles(folder, entries);
  for (const { file, batches, beyond } of files) {
    // Skips journal files without a gap. A file with no valid first batch is fine too if its remaining batches are
    // older than the other journal file: those are leftovers that the logs already contain.
    if (beyond === undefined || (batches.length === 0 && beyond < newest)) continue;
    markAllNodeLogsDistrusted(folder, `batch ${batches.length} of ${file} is incomplete`);
    renameSync(file, `${file}.damaged`);
  }
  return newest;
}

function writeEntriesToLogFiles(folder: string, entries: readonly JournalEntry[]): void {
  const logs = new Map<string, number>();
  for (const { file, position, bytes } of entries) {
    const path = join(folder, file);
    // Skips entries for a log file that compaction has already replaced with a snapshot.
    if (!existsSync(path)) continue;
    const fd = logs.getOrInsertComputed(path, () => openSync(path, 'r+'));
    writeSync(fd, bytes, 0, bytes.length, position);
  }
  for (const fd of logs.values()) {
    fsyncSync(fd);
    closeSync(fd);
  }
}

const getJournalPath = (folder: string, fileIndex: number): string => join(folder, `journal-${fileIndex}`);
