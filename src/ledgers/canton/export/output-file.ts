import { closeSync, fsyncSync, openSync, writeFileSync } from 'node:fs';
import { crc32 } from 'node:zlib';
import { FileNotWritten } from '#features/shared/system/new-file.ts';

/** RFC 1952, without a name or time. */
const GZIP_HEADER = Buffer.from('1f8b08000000000000ff', 'hex');
/** A stored block of RFC 1951 has a flag for the last block, its length, and the length's complement. */
const BLOCK_HEADER_BYTES = 5;
const MAX_BLOCK_BYTES = 0xffff;

/**
 * A new private file, written through one buffer. Canton demands gzip, but zlib's fastest compression doubles the time
 * of an export, so the blocks are stored. Methods throw `FileNotWritten`.
 */
export class OutputFile implements Disposable {
  readonly #isGzip: boolean;
  readonly #block = Buffer.alloc(BLOCK_HEADER_BYTES + MAX_BLOCK_BYTES);
  #descriptor: number | undefined;
  #end = BLOCK_HEADER_BYTES;
  #checksum = 0;
  #size = 0;

  constructor(path: string, format: 'plain' | 'gzip') {
    this.#isGzip = format === 'gzip';
    this.#descriptor = attemptWrite(() => openSync(path, 'wx', 0o600));
    if (this.#isGzip) this.#write(GZIP_HEADER);
  }

  add(bytes: Buffer): void {
    for (let at = 0; at < bytes.length;) {
      const copied = bytes.copy(this.#block, this.#end, at);
      at += copied;
      this.#end += copied;
      if (this.#end === this.#block.length) this.#writeBlock(false);
    }
  }

  /** Makes the file durable, and closes it. */
  finish(): void {
    this.#writeBlock(true);
    if (this.#isGzip) {
      const trailer = Buffer.alloc(8);
      trailer.writeUInt32LE(this.#size % 2 ** 32, trailer.writeUInt32LE(this.#checksum));
      this.#write(trailer);
    }
    attemptWrite(() => fsyncSync(this.#descriptor ?? -1));
    this[Symbol.dispose]();
  }

  [Symbol.dispose](): void {
    if (this.#descriptor !== undefined) closeSync(this.#descriptor);
    this.#descriptor = undefined;
  }

  #writeBlock(isLast: boolean): void {
    const data = this.#block.subarray(BLOCK_HEADER_BYTES, this.#end);
    this.#block.writeUInt8(Number(isLast), 0);
    this.#block.writeUInt16LE(data.length, 1);
    this.#block.writeUInt16LE(MAX_BLOCK_BYTES - data.length, 3);
    this.#write(this.#isGzip ? this.#block.subarray(0, this.#end) : data);

    this.#checksum = crc32(data, this.#checksum);
    this.#size += data.length;
    this.#end = BLOCK_HEADER_BYTES;
  }

  #write(bytes: Buffer): void {
    attemptWrite(() => writeFileSync(this.#descriptor ?? -1, bytes));
  }
}

export function attemptWrite<T>(write: () => T): T {
  try {
    return write();
  } catch (cause) {
    const remedy = 'Free space there, or name a folder on another disk with --to.';
    throw new FileNotWritten('the export cannot be written completely; nothing of it was left', remedy, { cause });
  }
}
