import type { Socket } from 'node:net';

/** Reads a given number of bytes at a time from a socket. */
export class SocketReader {
  readonly #chunks: AsyncIterator<Buffer>;
  #rest: Buffer = Buffer.alloc(0);

  constructor(socket: Socket) {
    this.#chunks = socket[Symbol.asyncIterator]();
  }

  /** Reads `length` bytes, or fewer if the peer closes the connection. */
  async read(length: number): Promise<Buffer> {
    return Buffer.concat(await Array.fromAsync(this.readChunks(length)));
  }

  /** Reads and drops everything until the peer closes the connection. */
  async discardUntilClosed(): Promise<void> {
    while ((await this.#chunks.next()).done !== true);
  }

  /** Yields `length` bytes in chunks, as they arrive. */
  async *readChunks(length: number): AsyncGenerator<Buffer> {
    for (let remaining = length; remaining > 0;) {
      if (this.#rest.length === 0) {
        const next = await this.#chunks.next();
        if (next.done === true) return;
        this.#rest = next.value;
      }
      const chunk = this.#rest.subarray(0, remaining);
      this.#rest = this.#rest.subarray(chunk.length);
      remaining -= chunk.length;
      yield chunk;
    }
  }
}
