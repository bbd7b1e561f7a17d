import type { BufferAccount, TransferMemory } from './memory.ts';
import type { ObjectReader } from './object-reader.ts';
import type { Span } from './range-source.ts';

/** With 30 ms of latency and 70 MB/s for each connection, 16 ranges of 3 MiB give about 670 MB/s. */
const MAX_RANGES_AHEAD = 16;
/** Small enough that the copies for a reader that retains its chunks are collected early. */
const CHUNK_BYTES = 256 * 1024;

/** The ranges that are downloaded into buffers before the reader needs them. */
export interface ReadAhead {
  /** Starts further ranges of the span, after those already started, as far as the memory allows. */
  extend(span: Span): void;
  /** Where the first buffered range starts. */
  getNextStart(): number | undefined;
  /** Yields that range as it arrives, or only its start if its request fails. The chunks are overwritten afterwards. */
  readNext(): AsyncIterable<Uint8Array>;
  /** Aborts all requests, and gives up the memory. */
  close(): void;
}

interface BufferedRange extends Span {
  readonly buffer: Buffer;
  readonly stop: AbortController;
  received: number;
  hasEnded: boolean;
  /** Called after new bytes, and at the end. */
  onChange?: () => void;
}

export function createReadAhead(
  reader: ObjectReader,
  rangeBytes: number,
  memory: TransferMemory,
  maxBytes: number,
): ReadAhead {
  const maxRanges = Math.min(MAX_RANGES_AHEAD, Math.floor(maxBytes / rangeBytes));
  const ranges: BufferedRange[] = [];
  let account: BufferAccount | undefined;
  let window = maxRanges;

  function extend(span: Span): void {
    for (let from = ranges.at(-1)?.to ?? span.from; from < span.to && ranges.length + 1 <= window; from += rangeBytes) {
      account ??= memory.openAccount('download');
      if (!account.hasRoomFor(rangeBytes)) return;

      const to = Math.min(from + rangeBytes, span.to);
      const buffer = account.take(rangeBytes);
      const range: BufferedRange = { from, to, buffer, stop: new AbortController(), received: 0, hasEnded: false };
      ranges.push(range);
      void fillRange(reader, range);
    }
  }

  async function* readNext(): AsyncGenerator<Uint8Array> {
    const [range] = ranges;
    if (range === undefined) return;

    yield* drainRange(range);
    ranges.shift();
    account?.recycle(range.buffer);

    const isComplete = range.received === range.to - range.from;
    if (isComplete) {
      window = Math.min(maxRanges, window + 1 / window);
      return;
    }

    // The store may be throttling, so the range is repeated after the other requests, and fewer follow it.
    window = Math.max(1, window / 2);
    for (const other of ranges) while (!other.hasEnded) await waitForChange(other);
  }

  function close(): void {
    for (const { hasEnded, stop } of ranges.splice(0)) if (!hasEnded) stop.abort();
    account?.close();
  }

  return { extend, getNextStart: () => ranges[0]?.from, readNext, close };
}

async function fillRange(reader: ObjectReader, range: BufferedRange): Promise<void> {
  try {
    for await (const chunk of reader.readOnce({ from: range.from, to: range.to }, range.stop.signal)) {
      range.buffer.set(chunk, range.received);
      range.received += chunk.length;
      range.onChange?.();
    }
  } catch {
    // The missing bytes are requested again when the reader reaches them. That request reports a lasting error.
  }

  range.hasEnded = true;
  range.onChange?.();
}

async function* drainRange(range: BufferedRange): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < range.received || !range.hasEnded;) {
    const chunk = range.buffer.subarray(at, Math.min(range.received, at + CHUNK_BYTES));
    at += chunk.length;

    if (chunk.length > 0) yield chunk;
    else await waitForChange(range);
  }
}

const waitForChange = (range: BufferedRange): Promise<void> =>
  new Promise((resolve) => {
    range.onChange = resolve;
  });
