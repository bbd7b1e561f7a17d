import { MAX_FRAME_BYTES } from '../wire.ts';

/** Collects up to a frame's worth of bytes. It grows in place, whereas joining pieces would need twice their size. */
export class GrowingBuffer {
  readonly #memory = new ArrayBuffer(0, { maxByteLength: MAX_FRAME_BYTES });

  /** Everything appended so far, without a copy. */
  get bytes(): Buffer {
    return Buffer.from(this.#memory, 0, this.#memory.byteLength);
  }

  append(bytes: Buffer): void {
    const at = this.#memory.byteLength;
    this.#memory.resize(at + bytes.length);
    this.bytes.set(bytes, at);
  }
}

/** Returns the memory of a `GrowingBuffer` to the system at once, which empties `bytes`. Ignores other buffers. */
export function freeGrownBytes({ buffer }: Buffer): void {
  // Unlike `resize(0)`, this also returns the reserved addresses, of which a 32-bit machine has few.
  if ('resize' in buffer && buffer.resizable) buffer.transferToFixedLength(0);
}
