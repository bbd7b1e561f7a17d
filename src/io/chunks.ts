/**
 * Frees the buffer of a chunk at once, when nobody reads it any more. For gigabytes, garbage collection would take as
 * long as all other work. Use it only for bytes that were made for this stream. If other chunks follow in the same
 * buffer, the last one frees it.
 */
export function free({ buffer, byteOffset, byteLength }: Uint8Array): void {
  // A buffer up to the size of Node's pool may be the pool itself, which others still use.
  const alone = byteLength === buffer.byteLength || buffer.byteLength > Buffer.poolSize;
  if (alone && byteOffset + byteLength === buffer.byteLength && buffer instanceof ArrayBuffer) buffer.transfer(0);
}

/** Passes chunks on, and frees each when the next one is asked for. Only for a reader that keeps none. */
export async function* freeing(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
  let last: ArrayBufferLike | undefined;
  for await (const bytes of source) {
    yield bytes;
    free(bytes);
    last = bytes.buffer;
  }
  // The last chunk may fill only a part of its buffer. Node's pool stays, as in `free`.
  if (last instanceof ArrayBuffer && last.byteLength > Buffer.poolSize) last.transfer(0);
}

/** A piece of a stream. Its bytes are valid until the next piece is asked for. */
interface Chunk {
  readonly bytes: Uint8Array;
  readonly last: boolean;
}

/**
 * Cuts a stream into pieces of exactly `size` bytes. The last one has 1 to `size` bytes, or 0 if the stream is empty.
 */
export async function* fixedChunks(source: AsyncIterable<Uint8Array>, size: number): AsyncIterable<Chunk> {
  const gathered = Buffer.alloc(size);
  let held = 0;
  try {
    for await (const bytes of source) {
      let from = 0;
      // More than `size`: keep a full piece until another byte shows that it is not the last one.
      while (held + bytes.length - from > size) {
        const until = from + size - held;
        // Pass most bytes on without copying. Only the ends of chunks are copied together.
        if (held > 0) gathered.set(bytes.subarray(from, until), held);
        yield { bytes: held > 0 ? gathered : bytes.subarray(from, until), last: false };
        held = 0;
        from = until;
      }
      gathered.set(bytes.subarray(from), held);
      held += bytes.length - from;
    }
    yield { bytes: gathered.subarray(0, held), last: true };
  } finally {
    gathered.fill(0);
  }
}

/** The bytes after the head. If you do not read them to the end, call `return` to close the source. */
interface Rest extends AsyncIterable<Uint8Array>, AsyncIterator<Uint8Array> {
  return(): Promise<IteratorResult<Uint8Array>>;
}

/**
 * Reads a stream's head of at most `limit` bytes. `lengthOf` returns the head's length, or undefined while it has too
 * few bytes to know. `head` is undefined if the stream ended or passed the limit before the head was complete.
 */
export async function splitHead(
  source: AsyncIterable<Uint8Array>,
  lengthOf: (seen: Buffer) => number | undefined,
  limit: number,
): Promise<{ readonly head: Uint8Array | undefined; readonly rest: Rest }> {
  const iterator = source[Symbol.asyncIterator]();
  let seen: Buffer = Buffer.alloc(0);
  for (;;) {
    const length = lengthOf(seen);
    if (length !== undefined && seen.length >= length) {
      return { head: seen.subarray(0, length), rest: rejoin(seen.subarray(length), iterator) };
    }
    const next = seen.length > limit ? undefined : await iterator.next();
    if (next === undefined || next.done === true) return { head: undefined, rest: rejoin(seen, iterator) };
    seen = Buffer.concat([seen, next.value]);
  }
}

/** Not a generator, because `return` on one that has not started would not close the source. */
function rejoin(first: Uint8Array, iterator: AsyncIterator<Uint8Array>): Rest {
  let pending = first.length > 0 ? first : undefined;
  const rest: Rest = {
    async next() {
      const value = pending;
      pending = undefined;
      return value === undefined ? await iterator.next() : { value, done: false };
    },
    async return() {
      await iterator.return?.();
      return { value: undefined, done: true };
    },
    [Symbol.asyncIterator]: () => rest,
  };
  return rest;
}
