/** A stream whose start can be read in advance, without opening the source twice. */
export interface PeekableStream extends AsyncDisposable {
  /** The chunks that this yields stay in memory until `read` is called, so stop early. */
  peek(): AsyncGenerator<Uint8Array>;
  /** The whole stream. Call it once. */
  read(): AsyncGenerator<Uint8Array>;
}

/** Opens the source at its first use. The source must not reuse its buffers. */
export function createPeekableStream(open: () => AsyncIterable<Uint8Array>): PeekableStream {
  let source: AsyncIterator<Uint8Array> | undefined;
  const pull = () => (source ??= open()[Symbol.asyncIterator]()).next();
  // These are promises because a decompressor reads ahead: its last request may still be open when `read` starts.
  const peeked: Promise<IteratorResult<Uint8Array>>[] = [];
  const state = { isPeeking: true };

  return {
    async *peek() {
      while (state.isPeeking) {
        const pending = pull();
        peeked.push(pending);

        const next = await pending;
        if (next.done === true) return;
        yield next.value;
      }
    },
    async *read() {
      state.isPeeking = false;
      for (;;) {
        const next = await (peeked.shift() ?? pull());
        if (next.done === true) return;
        yield next.value;
      }
    },
    async [Symbol.asyncDispose]() {
      await source?.return?.();
    },
  };
}
