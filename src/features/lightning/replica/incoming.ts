import type { Socket } from 'node:net';

/** Reads a given number of bytes at a time from a socket. */
export class Incoming {
  readonly #pieces: AsyncIterator<Buffer>;
  #rest: Buffer = Buffer.alloc(0);

  constructor(socket: Socket) {
    this.#pieces = socket[Symbol.asyncIterator]();
  }

  /** Reads `length` bytes, or fewer if the peer closes the connection. */
  async take(length: number): Promise<Buffer> {
    return Buffer.concat(await Array.fromAsync(this.pieces(length)));
  }

  /** Reads and drops everything until the peer closes the connection. */
  async discard(): Promise<void> {
    while ((await this.#pieces.next()).done !== true);
  }

  /** Yields `length` bytes in chunks, as they arrive. */
  async *pieces(length: number): AsyncGenerator<Buffer> {
    for (let left = length; left > 0; ) {
      if (this.#rest.length === 0) {
        const next = await this.#pieces.next();
        if (next.done === true) return;
        this.#rest = next.value;
      }
      const piece = this.#rest.subarray(0, left);
      this.#rest = this.#rest.subarray(piece.length);
      left -= piece.length;
      yield piece;
    }
  }
}
