import { freeBuffer } from '../../streams/chunks.ts';

/**
 * Buffers that threads can use without a copy. They are reused, because shared memory cannot be freed on demand. Only
 * the written part of a buffer takes memory.
 */
export class BatchMemory {
  private readonly spareBySize = new Map<number, SharedArrayBuffer[]>();

  /** Returns a buffer with arbitrary content. Use only a few different sizes. */
  take(bytes: number): Buffer {
    return Buffer.from(this.spareBySize.get(bytes)?.pop() ?? new SharedArrayBuffer(bytes));
  }

  /** Nothing may use the buffer afterwards. One that is not from `take` is freed: garbage would pile up. */
  release({ buffer }: Buffer): void {
    if (!(buffer instanceof SharedArrayBuffer)) return freeBuffer(buffer);

    const spare = this.spareBySize.get(buffer.byteLength) ?? [];
    this.spareBySize.set(buffer.byteLength, [...spare, buffer]);
  }
}

let current: WeakRef<BatchMemory> | undefined;

/** All loads of the process share one, which is garbage collected after the last. */
export function getBatchMemory(): BatchMemory {
  const memory = current?.deref() ?? new BatchMemory();
  current = new WeakRef(memory);
  return memory;
}
