/**
 * Cuts `source` into blocks. Each block fills the buffer from `getBuffer(index)`; the last one may be shorter, and is
 * never empty. When `signal` aborts, this throws its reason at once, even if the source does not answer.
 */
export async function* splitIntoBlocks(
  source: AsyncIterable<Uint8Array>,
  getBuffer: (index: number) => Buffer | Promise<Buffer>,
  signal: AbortSignal,
): AsyncGenerator<Buffer> {
  let index = 0;
  let block: Buffer = Buffer.alloc(0);
  let filled = 0;
  for await (const chunk of withAbortSignal(source, signal)) {
    for (let taken = 0; taken < chunk.length;) {
      if (filled === 0) block = await getBuffer(index++);
      const part = chunk.subarray(taken, taken + block.length - filled);
      block.set(part, filled);
      taken += part.length;
      filled += part.length;
      if (filled < block.length) continue;
      yield block;
      filled = 0;
    }
  }
  if (filled > 0) yield block.subarray(0, filled);
}

/** Yields from `source` until `signal` aborts, and then throws the reason. Always closes an open source. */
export async function* withAbortSignal<T>(source: AsyncIterable<T>, signal: AbortSignal): AsyncGenerator<T> {
  const iterator = source[Symbol.asyncIterator]();
  // Each read gets its own promise to reject on abort. Racing one long-lived promise would keep every chunk in memory.
  let rejectPendingRead: (reason: unknown) => void = () => {};
  const onAbort = () => rejectPendingRead(signal.reason);
  signal.addEventListener('abort', onAbort);
  try {
    for (;;) {
      signal.throwIfAborted();
      const step = await new Promise<IteratorResult<T>>((resolve, reject) => {
        rejectPendingRead = reject;
        iterator.next().then(resolve, reject);
      });
      if (step.done === true) return;
      yield step.value;
    }
  } finally {
    signal.removeEventListener('abort', onAbort);
    // Not awaited: a source that does not answer would block us here.
    iterator.return?.().then(undefined, () => {});
  }
}
