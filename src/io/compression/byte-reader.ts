/** Buffered reader of a byte stream, for parsers. `within` names the structure being read, for truncation errors. */
export interface ByteReader {
  /** Whether more bytes follow. */
  any(): Promise<boolean>;
  /** The next `size` bytes, without consuming them. */
  peek(size: number, within: string): Promise<Buffer>;
  /** The next bytes, at most `size`, without consuming them. Fewer only at the end. */
  look(size: number): Promise<Buffer>;
  /** The next `size` bytes. */
  read(size: number, within: string): Promise<Buffer>;
  /** Streams the next `size` bytes in chunks. */
  take(size: number, within: string): AsyncGenerator<Uint8Array>;
  /** Streams all remaining bytes, and closes the source when the generator ends. */
  rest(): AsyncGenerator<Uint8Array>;
  /** Streams the remaining bytes to a consumer that may read too far. Bytes beyond the used count are put back. */
  lend(used: () => number): Lent;
  offset(): number;
  close(): Promise<void>;
}

export interface Lent {
  readonly bytes: AsyncGenerator<Uint8Array>;
  /** Returns the unused bytes to the reader. Call it when the consumer has finished. */
  giveBack(): Promise<void>;
}

/** The second argument builds the error for a stream that ends at `offset`, inside the structure named `within`. */
export function byteReader(
  source: AsyncIterable<Uint8Array>,
  early: (offset: number, within: string) => Error,
): ByteReader {
  const iterator = source[Symbol.asyncIterator]();
  let held: Buffer = Buffer.alloc(0);
  let offset = 0;

  async function next(): Promise<Buffer | undefined> {
    const { value, done } = await iterator.next();
    return done === true ? undefined : Buffer.from(value.buffer, value.byteOffset, value.byteLength);
  }
  async function look(size: number): Promise<Buffer> {
    while (held.length < size) {
      const more = await next();
      if (more === undefined) break;
      held = held.length === 0 ? more : Buffer.concat([held, more]);
    }
    return held.subarray(0, size);
  }
  async function peek(size: number, within: string): Promise<Buffer> {
    const bytes = await look(size);
    if (bytes.length < size) throw early(offset + bytes.length, within);
    return bytes;
  }
  async function* take(size: number, within: string): AsyncGenerator<Uint8Array> {
    for (let left = size; left > 0; ) {
      await peek(1, within);
      const part = takeHeld(left);
      left -= part.length;
      yield part;
    }
  }
  /** Removes and returns at most `size` buffered bytes. */
  function takeHeld(size: number): Buffer {
    const part = held.subarray(0, size);
    held = held.subarray(part.length);
    offset += part.length;
    return part;
  }
  return {
    any: async () => (await look(1)).length > 0,
    peek,
    look,
    async read(size, within) {
      if (held.length >= size) return takeHeld(size);
      const parts = await Array.fromAsync(take(size, within));
      return Buffer.concat(parts);
    },
    take,
    async *rest() {
      try {
        while ((await look(1)).length > 0) yield takeHeld(held.length);
      } finally {
        await iterator.return?.();
      }
    },
    lend(used) {
      /** Chunks that were yielded to the consumer, which may not have used them yet. */
      const lent: Buffer[] = [];
      let before = 0;
      const forget = () => {
        for (let [first] = lent; first !== undefined && before + first.length <= used(); [first] = lent) {
          before += first.length;
          lent.shift();
        }
      };
      async function* pieces(): AsyncGenerator<Uint8Array> {
        while ((await look(1)).length > 0) {
          forget();
          lent.push(held);
          held = Buffer.alloc(0);
          yield lent.at(-1) ?? held;
        }
      }
      const bytes = pieces();
      const giveBack = async () => {
        // Waits for a read that is still in flight.
        await bytes.return(undefined);
        forget();
        held = Buffer.concat([...lent, held]).subarray(used() - before);
        offset += used();
      };
      return { bytes, giveBack };
    },
    offset: () => offset,
    close: async () => void (await iterator.return?.()),
  };
}
