import { close, fdatasync } from 'node:fs';
import { promisify } from 'node:util';
import pLimit from 'p-limit';
import type { JournaledLog } from './journal.ts';
import { sumLengths, writeAllAt } from './write-all.ts';

const syncData = promisify(fdatasync);
const closeFile = promisify(close);

/** Delay before journaled bytes are written to the log file. */
const FLUSH_DELAY_MS = 100;
/** With more unwritten bytes than this, the file counts as behind. */
const MAX_BUFFERED_BYTES = 16 * 1024 * 1024;

/** Appends to a log file. The bytes are already in the journal, so they are buffered and written in larger chunks. */
export class LogFile implements JournaledLog {
  readonly number: number;
  readonly #fd: number;
  /** Called when everything up to this position is in the file. */
  readonly #onWritten: (position: number) => void;
  #written: number;
  readonly #chunks: Buffer[] = [];
  #size = 0;
  #timer: NodeJS.Timeout | undefined;
  readonly #enqueue = pLimit(1);
  #isClosed = false;

  constructor(number: number, fd: number, end: number, onWritten: (position: number) => void) {
    this.number = number;
    this.#fd = fd;
    this.#written = end;
    this.#onWritten = onWritten;
  }

  /** The position of the next append. */
  get end(): number {
    return this.#written + this.#size;
  }

  /** Whether too many bytes are buffered, because the disk is slow or full. */
  get isBehind(): boolean {
    return this.#size > MAX_BUFFERED_BYTES;
  }

  accept(bytes: Buffer): void {
    this.#chunks.push(bytes);
    this.#size += bytes.length;
    // A failed write is retried with the next chunk, or at the latest by `sync`.
    this.#timer ??= setTimeout(() => void this.flush().catch(() => undefined), FLUSH_DELAY_MS).unref();
  }

  /** Resolves when all accepted bytes can be read from the file. */
  flush(): Promise<void> {
    return this.#enqueue(() => this.#writeBufferedChunks());
  }

  sync(): Promise<void> {
    return this.#enqueue(async () => {
      if (this.#isClosed) return;
      await this.#writeBufferedChunks();
      await syncData(this.#fd);
    });
  }

  /** Syncs the file, then closes it. */
  async close(): Promise<void> {
    await this.sync();
    await this.#enqueue(async () => {
      if (!this.#isClosed) await closeFile(this.#fd);
      this.#isClosed = true;
    });
  }

  async #writeBufferedChunks(): Promise<void> {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    const chunks = [...this.#chunks];
    if (chunks.length === 0) return;
    await writeAllAt(this.#fd, chunks, this.#written);
    const size = sumLengths(chunks);
    this.#chunks.splice(0, chunks.length);
    this.#size -= size;
    this.#written += size;
    this.#onWritten(this.#written);
  }
}
