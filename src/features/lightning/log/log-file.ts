import { close, fdatasync, write } from 'node:fs';
import { promisify } from 'node:util';
import type { JournaledLog } from './journal.ts';

const writeAt = promisify(write);
const syncData = promisify(fdatasync);
const closeFile = promisify(close);

/** Milliseconds after which a log gets what the journal has. */
const LATER = 100;
/** Bytes that may wait for it. */
const MANY = 16 * 1024 * 1024;

/** The end of a log. What it takes is in the journal already, so it is written a little later, in larger pieces. */
export class LogFile implements JournaledLog {
  readonly number: number;
  readonly #fd: number;
  /** Called when everything up to this position is in the file. */
  readonly #onWritten: (position: number) => void;
  #written: number;
  #pieces: Buffer[] = [];
  #size = 0;
  #timer: NodeJS.Timeout | undefined;
  #turn: Promise<void> = Promise.resolve();
  #isClosed = false;

  constructor(number: number, fd: number, end: number, onWritten: (position: number) => void) {
    this.number = number;
    this.#fd = fd;
    this.#written = end;
    this.#onWritten = onWritten;
  }

  /** Where the next bytes belong. */
  get end(): number {
    return this.#written + this.#size;
  }

  /** Whether the disk was too slow or too full for what the journal has. */
  get isBehind(): boolean {
    return this.#size > MANY;
  }

  take(bytes: Buffer): void {
    this.#pieces.push(bytes);
    this.#size += bytes.length;
    // What fails is tried again with the next piece, or at the latest by `sync`.
    this.#timer ??= setTimeout(() => void this.settle().catch(() => undefined), LATER).unref();
  }

  /** Resolves when everything that it took can be read from the file. */
  settle(): Promise<void> {
    return this.#inTurn(() => this.#write());
  }

  sync(): Promise<void> {
    return this.#inTurn(async () => {
      if (this.#isClosed) return;
      await this.#write();
      await syncData(this.#fd);
    });
  }

  /** After a sync. */
  async close(): Promise<void> {
    await this.sync();
    await this.#inTurn(async () => {
      if (!this.#isClosed) await closeFile(this.#fd);
      this.#isClosed = true;
    });
  }

  async #write(): Promise<void> {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    const bytes = Buffer.concat(this.#pieces);
    if (bytes.length === 0) return;
    this.#pieces = [bytes];
    for (let written = 0; written < bytes.length; )
      written += (await writeAt(this.#fd, bytes, written, bytes.length - written, this.#written + written))
        .bytesWritten;
    this.#pieces.shift();
    this.#size -= bytes.length;
    this.#written += bytes.length;
    this.#onWritten(this.#written);
  }

  #inTurn(act: () => Promise<void>): Promise<void> {
    const result = this.#turn.then(act);
    this.#turn = result.catch(() => undefined);
    return result;
  }
}
