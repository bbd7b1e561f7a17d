/** Reads a stream of bytes in the pieces that a format needs. */
export interface ByteReader {
  /** Whether more bytes follow. */
  any(): Promise<boolean>;
  /** The next `size` bytes, without consuming them. */
  peek(size: number, within: string): Promise<Buffer>;
  /** The next bytes, at most `size`, without consuming them. Fewer only at the end. */
  look(size: number): Promise<Buffer>;
  /** The next `size` bytes. */
  read(size: number, within: string): Promise<Buffer>;
  /** The next `size` bytes, in pieces. */
  take(size: number, within: string): AsyncGenerator<Uint8Array>;
  /** All bytes from here on. Ends the stream with itself. */
  rest(): AsyncGenerator<Uint8Array>;
  /** Like `rest`, for somebody who may read too far. Those that `used` does not count are read again by the next call. */
  lend(used: () => number): Lent;
  offset(): number;
  close(): Promise<void>;
}

export interface Lent {
  readonly bytes: AsyncGenerator<Uint8Array>;
  /** Call it when the borrower has ended. */
  giveBack(): Promise<void>;
}

/** `early` makes the error of a stream that ends too early, at a position inside something. */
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
  /** At most `size` bytes. */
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
      /** Given away, but perhaps not used yet. */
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
        // Waits for a piece that is on its way.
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
