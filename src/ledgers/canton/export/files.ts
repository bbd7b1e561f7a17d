import { createWriteStream } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { join } from 'node:path';
import { PassThrough, type Transform } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { constants, createGzip, Gzip } from 'node:zlib';
import { FileNotWritten } from '#features/shared/system/new-file.ts';
import { freeBuffer } from '#io/streams/chunks.ts';
import type { Dar, NamedContract } from '#protocols/canton/export/contents.ts';
import type { ExportSink } from '#protocols/canton/export/read-participant.ts';
import type { ExportFiles } from './json.ts';

const DARS = 'dars';
const USERS = 'users.json';
const OUTDATED = 'possibly-outdated.jsonl';
export const INDEX_FILE = 'export.json';

/** Large enough that the hand-over to another thread costs little. */
const BATCH_BYTES = 2 ** 20;

/** A private file that is written in batches. One batch is written while the next is collected. */
class OutputFile {
  readonly #input: Transform;
  readonly #finished: Promise<void>;
  #writing: Promise<unknown> = Promise.resolve();
  #batch = Buffer.alloc(0);
  #bytes = 0;

  constructor(path: string, input: Transform) {
    this.#input = input;
    this.#finished = pipeline(input, createWriteStream(path, { flags: 'wx', mode: 0o600, flush: true }));
    // Avoids an unhandled rejection: `end` awaits the promise.
    this.#finished.catch(() => undefined);
  }

  add(bytes: Buffer): void {
    const needed = this.#bytes + bytes.length;
    if (needed > this.#batch.length) {
      const full = this.#batch;
      this.#batch = Buffer.allocUnsafeSlow(needed + 2 * BATCH_BYTES);
      full.copy(this.#batch, 0, 0, this.#bytes);
    }
    this.#batch.set(bytes, this.#bytes);
    this.#bytes = needed;
  }

  async drain(): Promise<void> {
    if (this.#bytes < BATCH_BYTES) return;
    await this.#writing;
    // A write that waits for a failed file never calls back, and a write after the failure would hide its cause.
    if (this.#input.destroyed) await this.#finished;
    const { promise, resolve } = Promise.withResolvers<unknown>();
    this.#writing = promise;
    const batch = this.#takeBatch();
    this.#input.once('close', resolve).write(batch, (error) => {
      // Gzip has consumed the batch, whereas a plain file still needs it.
      if (!error && this.#input instanceof Gzip) freeBuffer(batch.buffer);
      resolve(this.#input.off('close', resolve));
    });
  }

  async end(): Promise<void> {
    if (!this.#input.writableEnded && !this.#input.destroyed) this.#input.end(this.#takeBatch());
    await this.#finished;
  }

  async abandon(): Promise<void> {
    this.#input.destroy();
    await Promise.allSettled([this.#finished]);
  }

  #takeBatch(): Buffer {
    const batch = this.#batch.subarray(0, this.#bytes);
    this.#batch = Buffer.alloc(0);
    this.#bytes = 0;
    return batch;
  }
}

/** Writes an export into an empty folder. Methods reject with `FileNotWritten`. */
export class ExportWriter implements ExportSink, AsyncDisposable {
  readonly #folder: string;
  readonly #files: ExportFiles = { contracts: [], dars: [], users: USERS };
  readonly #open = new Map<string, OutputFile>();
  /** The files that have all their bytes. They are closed early, because a participant has hundreds of DARs. */
  readonly #whole: string[] = [];
  readonly #bySynchronizer = new Map<string, OutputFile>();

  private constructor(folder: string) {
    this.#folder = folder;
  }

  static async create(folder: string): Promise<ExportWriter> {
    await mkdir(join(folder, DARS), { mode: 0o700 }).catch(throwNotWritten);
    return new ExportWriter(folder);
  }

  addContract(synchronizer: string, record: Buffer): void {
    const create = (): OutputFile => {
      const file = this.#chooseName(synchronizer.replace(/::1220(.{8}).*/, '-$1'), '.acs.gz');
      this.#files.contracts.push({ synchronizer, file });
      // Canton demands gzip. Even its fastest compression would double the time of an export.
      return this.#openFile(file, createGzip({ level: constants.Z_NO_COMPRESSION, chunkSize: BATCH_BYTES / 4 }));
    };
    this.#bySynchronizer.getOrInsertComputed(synchronizer, create).add(record);
  }

  addPossiblyOutdated(synchronizer: string, contract: NamedContract): void {
    this.#files.possiblyOutdated = OUTDATED;
    const file = this.#open.get(OUTDATED) ?? this.#openFile(OUTDATED);
    file.add(Buffer.from(`${JSON.stringify({ synchronizer, ...contract })}\n`));
  }

  addDar({ mainPackage, name, version }: Dar, bytes: Buffer): void {
    const file = this.#chooseName(`${name}-${version}-${mainPackage.slice(0, 8)}`, '.dar', `${DARS}/`);
    this.#files.dars.push({ mainPackage, file });
    this.#openFile(file).add(bytes);
    this.#whole.push(file);
  }

  async drain(): Promise<void> {
    for (const name of this.#whole.splice(0)) await this.#open.get(name)?.end().catch(throwNotWritten);
    for (const file of this.#open.values()) await file.drain().catch(throwNotWritten);
  }

  /** `buildIndex` gets the names of the other files. */
  async finish(users: object, buildIndex: (files: ExportFiles) => object): Promise<ExportFiles> {
    this.#openFile(USERS).add(toJsonBytes(users));
    this.#openFile(INDEX_FILE).add(toJsonBytes(buildIndex(this.#files)));
    for (const file of this.#open.values()) await file.end().catch(throwNotWritten);
    return this.#files;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const file of this.#open.values()) await file.abandon();
  }

  #openFile(name: string, input: Transform = new PassThrough()): OutputFile {
    const file = new OutputFile(join(this.#folder, name), input);
    this.#open.set(name, file);
    return file;
  }

  /** Names from the database may have any characters. Lower case keeps them apart on every file system. */
  #chooseName(text: string, extension: string, folder = ''): string {
    const base =
      folder +
      text
        .toLowerCase()
        .replaceAll(/^[.-]|[^a-z0-9.-]/g, '_')
        .slice(-MAX_NAME_LENGTH);
    let name = base + extension;
    for (let number = 2; this.#open.has(name); number += 1) name = `${base}-${number}${extension}`;
    return name;
  }
}

const MAX_NAME_LENGTH = 120;

const toJsonBytes = (document: object): Buffer => Buffer.from(`${JSON.stringify(document, undefined, 2)}\n`);

function throwNotWritten(cause: unknown): never {
  const remedy = 'Free space there, or name a folder on another disk with --to.';
  throw new FileNotWritten('the export cannot be written completely; nothing of it was left', remedy, { cause });
}
