import { isMarkedAsUntransferable } from 'node:worker_threads';

/** Freeing a buffer up to this size gains nothing. */
const SMALL_BYTES = 8192;

/** Returns a buffer's memory at once. Ignores Node's shared pool, which others still use. */
export function freeBuffer(buffer: ArrayBufferLike | undefined): void {
  const isLarge = buffer instanceof ArrayBuffer && buffer.byteLength > SMALL_BYTES;
  if (isLarge && !isMarkedAsUntransferable(buffer)) buffer.transfer(0);
}

/**
 * Frees a consumed chunk's buffer immediately: on gigabytes, garbage collection would take as long as all other work.
 * Use it only for buffers allocated for this stream. If several chunks share a buffer, the last chunk frees it.
 */
export function detachChunkBuffer({ buffer, byteOffset, byteLength }: Uint8Array): void {
  if (byteOffset + byteLength === buffer.byteLength) freeBuffer(buffer);
}

/** Yields the chunks, and frees each one when the next is requested. The reader must not retain any chunk. */
export async function* freeChunksAfterUse(source: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
  let last: ArrayBufferLike | undefined;
  for await (const bytes of source) {
    yield bytes;
    detachChunkBuffer(bytes);
    last = bytes.buffer;
  }
  // The last chunk may fill only part of its buffer.
  freeBuffer(last);
}

/** A chunk of a stream. Its bytes are valid until the next chunk is requested. */
interface Chunk {
  readonly bytes: Uint8Array;
  readonly last: boolean;
}

/** Splits a stream into chunks of `chunkBytes` bytes. The last one has 1 to `chunkBytes` bytes, or 0 if the stream is empty. */
export async function* splitIntoFixedChunks(
  source: AsyncIterable<Uint8Array>,
  chunkBytes: number,
): AsyncIterable<Chunk> {
  const gathered = Buffer.alloc(chunkBytes);
  let held = 0;
  try {
    for await (const bytes of source) {
      let from = 0;
      // Strictly more than `size`: a full chunk is held back until another byte shows that it is not the last one.
      while (held + bytes.length - from > chunkBytes) {
        const until = from + chunkBytes - held;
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
export interface RemainingBytes extends AsyncIterable<Uint8Array>, AsyncIterator<Uint8Array> {
  return(): Promise<IteratorResult<Uint8Array>>;
}

/**
 * Reads a stream's head of at most `limit` bytes. `findHeadLength` returns its length, or undefined if it needs more
 * bytes. `head` is undefined if the stream ended or exceeded the limit before the head was complete.
 */
export async function splitOffHead(
  source: AsyncIterable<Uint8Array>,
  findHeadLength: (bytesSoFar: Buffer) => number | undefined,
  maxHeadBytes: number,
): Promise<{ readonly head: Uint8Array | undefined; readonly rest: RemainingBytes }> {
  const iterator = source[Symbol.asyncIterator]();
  let bytesSoFar: Buffer = Buffer.alloc(0);
  for (;;) {
    const length = findHeadLength(bytesSoFar);
    if (length !== undefined && bytesSoFar.length >= length) {
      return { head: bytesSoFar.subarray(0, length), rest: prependChunk(bytesSoFar.subarray(length), iterator) };
    }
    const next = bytesSoFar.length > maxHeadBytes ? undefined : await iterator.next();
    if (next === undefined || next.done === true) return { head: undefined, rest: prependChunk(bytesSoFar, iterator) };
    bytesSoFar = Buffer.concat([bytesSoFar, next.value]);
  }
}

/** Returns at least `count` first bytes, or all if there are fewer, and a stream that still includes them. */
export async function peekHead(source: AsyncIterable<Uint8Array>, count: number) {
  let head: Buffer = Buffer.alloc(0);
  const keepHead = (bytesSoFar: Buffer) => void (head = bytesSoFar);
  const { rest: bytes } = await splitOffHead(source, keepHead, count - 1);
  return { head, bytes };
}

/** Yields `first`, then the iterator's chunks. Not a generator, whose early `return` would not close the source. */
export function prependChunk(first: Uint8Array, iterator: AsyncIterator<Uint8Array>): RemainingBytes {
  let pending = first.length > 0 ? first : undefined;
  const rest: RemainingBytes = {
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

export async function* toByteStream(bytes: Uint8Array): AsyncGenerator<Uint8Array, void> {
  yield bytes;
}

/** Joins copies of a stream's chunks, and overwrites those. If the bytes are secret, the caller overwrites the result. */
export async function readAllBytes(source: AsyncIterable<Uint8Array>): Promise<Buffer> {
  const chunks: Buffer[] = [];
  try {
    for await (const chunk of source) chunks.push(Buffer.from(chunk));
    return Buffer.concat(chunks);
  } finally {
    for (const chunk of chunks) chunk.fill(0);
  }
}
