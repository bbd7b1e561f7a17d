/** Buffered reader of a byte stream, for parsers. Methods take the name of what is read, for truncation errors. */
export interface ByteReader {
  /** Whether more bytes follow. */
  hasMore(): Promise<boolean>;
  /** The next `size` bytes, without consuming them. */
  peek(size: number, structureName: string): Promise<Buffer>;
  /** The next bytes, at most `size`, without consuming them. Fewer only at the end. */
  peekAtMost(size: number): Promise<Buffer>;
  /** The next `size` bytes. */
  read(size: number, structureName: string): Promise<Buffer>;
  /** Streams the next `size` bytes in chunks. */
  readChunks(size: number, structureName: string): AsyncGenerator<Uint8Array>;
  /** Streams all remaining bytes, and closes the source when the generator ends. */
  readRest(): AsyncGenerator<Uint8Array>;
  /** Streams the rest to a consumer that may read ahead. `giveBack` unreads all after the first `getUsedBytes()`. */
  lend(getUsedBytes: () => number): LentBytes;
  getOffset(): number;
  close(): Promise<void>;
}

export interface LentBytes {
  readonly bytes: AsyncGenerator<Uint8Array>;
  /** Returns the unused bytes to the reader. Call it when the consumer has finished. */
  giveBack(): Promise<void>;
}

/** `createTruncationError` builds the error for a stream that ends in the middle of a structure being read. */
export function createByteReader(
  source: AsyncIterable<Uint8Array>,
  createTruncationError: (offset: number, structureName: string) => Error,
): ByteReader {
  const iterator = source[Symbol.asyncIterator]();
  let buffered: Buffer = Buffer.alloc(0);
  let offset = 0;

  async function readNextChunk(): Promise<Buffer | undefined> {
    const { value, done } = await iterator.next();
    return done === true ? undefined : Buffer.from(value.buffer, value.byteOffset, value.byteLength);
  }
  async function peekAtMost(size: number): Promise<Buffer> {
    while (buffered.length < size) {
      const more = await readNextChunk();
      if (more === undefined) break;
      buffered = buffered.length === 0 ? more : Buffer.concat([buffered, more]);
    }
    return buffered.subarray(0, size);
  }
  async function peek(size: number, structureName: string): Promise<Buffer> {
    const bytes = await peekAtMost(size);
    if (bytes.length < size) throw createTruncationError(offset + bytes.length, structureName);
    return bytes;
  }
  async function* readChunks(size: number, structureName: string): AsyncGenerator<Uint8Array> {
    for (let left = size; left > 0;) {
      await peek(1, structureName);
      const part = consumeBuffered(left);
      left -= part.length;
      yield part;
    }
  }
  /** Removes and returns at most `size` buffered bytes. */
  function consumeBuffered(size: number): Buffer {
    const part = buffered.subarray(0, size);
    buffered = buffered.subarray(part.length);
    offset += part.length;
    return part;
  }
  return {
    hasMore: async () => (await peekAtMost(1)).length > 0,
    peek,
    peekAtMost,
    async read(size, structureName) {
      if (buffered.length >= size) return consumeBuffered(size);
      const parts = await Array.fromAsync(readChunks(size, structureName));
      return Buffer.concat(parts);
    },
    readChunks,
    async *readRest() {
      try {
        while ((await peekAtMost(1)).length > 0) yield consumeBuffered(buffered.length);
      } finally {
        await iterator.return?.();
      }
    },
    lend(getUsedBytes) {
      /** Chunks that were yielded to the consumer, which may not have used them yet. */
      const lent: Buffer[] = [];
      let before = 0;
      const dropRetainedChunksAlreadyUsed = () => {
        for (let [first] = lent; first !== undefined && before + first.length <= getUsedBytes(); [first] = lent) {
          before += first.length;
          lent.shift();
        }
      };
      async function* lendChunks(): AsyncGenerator<Uint8Array> {
        while ((await peekAtMost(1)).length > 0) {
          dropRetainedChunksAlreadyUsed();
          lent.push(buffered);
          buffered = Buffer.alloc(0);
          yield lent.at(-1) ?? buffered;
        }
      }
      const bytes = lendChunks();
      const giveBack = async () => {
        // Waits for a read that is still in flight.
        await bytes.return(undefined);
        dropRetainedChunksAlreadyUsed();
        buffered = Buffer.concat([...lent, buffered]).subarray(getUsedBytes() - before);
        offset += getUsedBytes();
      };
      return { bytes, giveBack };
    },
    getOffset: () => offset,
    close: async () => void (await iterator.return?.()),
  };
}
