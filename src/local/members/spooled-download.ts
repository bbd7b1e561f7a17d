import { randomUUID } from 'node:crypto';
import { type FileHandle, open, unlink } from 'node:fs/promises';
import { join } from 'node:path';
import type { StoredObject, Vault } from '#core/vault.ts';

/** 50 members with four files each have 50 MiB of these in memory. */
const CHUNK_BYTES = 256 * 1024;

/**
 * One download for several readers. The fastest reader drives it, and the others follow in a temporary file, so no
 * reader waits for a slower one.
 */
export class SpooledDownload {
  readonly size: number;
  readonly #key: string;
  readonly #vault: Vault;
  readonly #file: Promise<FileHandle>;
  readonly #source: AsyncIterator<Uint8Array>;
  #spooledBytes = 0;
  #isComplete = false;
  /** Stays rejected after a failure. */
  #spooling: Promise<void> | undefined;
  #readers = 0;

  constructor(vault: Vault, { key, size }: Pick<StoredObject, 'key' | 'size'>, folder: string) {
    this.size = size;
    this.#key = key;
    this.#vault = vault;
    this.#source = vault.read(key)[Symbol.asyncIterator]();
    this.#file = createUnnamedFile(folder);
  }

  get isIdle(): boolean {
    return this.#readers === 0;
  }

  async *read(): AsyncGenerator<Uint8Array> {
    let offset = 0;
    this.#readers += 1;

    try {
      for (;;) {
        // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the reader continues from the vault
        const chunk = await this.#readChunk(offset).catch(() => undefined);
        if (chunk === undefined) break;
        if (chunk.length === 0) return;
        offset += chunk.length;
        yield chunk;
      }
    } finally {
      this.#readers -= 1;
    }

    // A full disk must not stop a delivery, and an error of the vault occurs again here. The range includes one more
    // byte, so that the caller notices an object that has grown.
    yield* this.#vault.read(this.#key, offset === 0 ? undefined : { start: offset, end: this.size });
  }

  /** Never rejects. Any remaining reader continues from the vault. */
  async close(): Promise<void> {
    // Not awaited, because an unresponsive source may never return.
    this.#source.return?.().catch(() => {});
    await this.#file.then((file) => file.close()).catch(() => {});
  }

  /** Empty at the end of the object. */
  async #readChunk(offset: number): Promise<Uint8Array> {
    const file = await this.#file;
    while (offset === this.#spooledBytes && !this.#isComplete) await (this.#spooling ??= this.#spoolNextChunk(file));

    const buffer = Buffer.allocUnsafe(Math.min(CHUNK_BYTES, this.#spooledBytes - offset));
    const { bytesRead } = await file.read(buffer, 0, buffer.length, offset);
    return buffer.subarray(0, bytesRead);
  }

  async #spoolNextChunk(file: FileHandle): Promise<void> {
    const next = await this.#source.next();

    if (next.done === true) {
      if (this.#spooledBytes < this.size) throw new RangeError(`the download of ${this.#key} has ended early`);
      this.#isComplete = true;
    } else {
      if (this.#spooledBytes + next.value.length > this.size) throw new RangeError(`${this.#key} has grown`);
      await file.appendFile(next.value);
      this.#spooledBytes += next.value.length;
    }

    this.#spooling = undefined;
  }
}

/** The file has no name, so a killed process leaves no data behind. */
async function createUnnamedFile(folder: string): Promise<FileHandle> {
  const path = join(folder, `ledgerhold-delivery-${randomUUID()}`);
  const file = await open(path, 'ax+', 0o600);

  try {
    await unlink(path);
    return file;
  } catch (error) {
    await file.close();
    throw error;
  }
}
