import { encodeInteger } from '../custom-format.ts';
import { INTEGER_BYTES } from '../fields.ts';
import type { PlannedRange } from './plan.ts';

/** A connection that reads one range at a time. */
export interface RangeReader {
  /** A chunk is valid until the next one is requested. */
  read(range: PlannedRange): AsyncIterable<Uint8Array>;
  /** Called when no range is left. */
  finish(): void;
}

export interface RangeBuffers {
  readonly bufferBytes: number;
  /** No range starts while half of these are in use. While all are, only the oldest range continues. */
  readonly maxBuffers: number;
}

/** Each call yields the rows of the next table, as chunks of an archive. A chunk is valid until the next one is requested. */
export type ReadNextTable = () => AsyncIterable<Buffer>;

interface OpenRange {
  readonly endsTable: boolean;
  /** They wait for the ranges before this one. */
  readonly chunks: Buffer<ArrayBuffer>[];
  isRead: boolean;
}

interface Queue extends RangeBuffers {
  /** In the order of the plan. */
  readonly ranges: OpenRange[];
  /** Buffers are reused, because new ones would double the CPU time. */
  readonly freeBuffers: ArrayBuffer[];
  usedBuffers: number;
  failure?: { readonly error: unknown };
  changed: PromiseWithResolvers<void>;
}

/** The oldest range may always fill one buffer while another is written, or the queue could not drain. */
const RESERVED_BUFFERS = 2;

/** Reads ranges in parallel, and delivers them in the plan's order. The first error of a reader fails the delivery. */
export function readRangesInOrder(
  readers: readonly RangeReader[],
  plan: Iterator<PlannedRange, undefined>,
  buffers: RangeBuffers,
): ReadNextTable {
  const queue: Queue = { ...buffers, ranges: [], freeBuffers: [], usedBuffers: 0, changed: Promise.withResolvers() };

  for (const reader of readers) {
    runReader(queue, reader, plan).catch((error: unknown) => {
      queue.failure ??= { error };
      announceChange(queue);
    });
  }

  return () => drainTable(queue);
}

async function runReader(queue: Queue, reader: RangeReader, plan: Iterator<PlannedRange, undefined>): Promise<void> {
  for (;;) {
    await waitUntil(queue, () => queue.usedBuffers < queue.maxBuffers / 2);
    const planned = plan.next().value;
    if (planned === undefined) return reader.finish();

    const range: OpenRange = { endsTable: planned.end === undefined, chunks: [], isRead: false };
    queue.ranges.push(range);
    planned.reportBytes(await fillRange(queue, range, reader.read(planned)));

    range.isRead = true;
    announceChange(queue);
  }
}

/** Resolves to the size of the text. Each buffer starts with its length, so that it reaches the compressor in one piece. */
async function fillRange(queue: Queue, range: OpenRange, text: AsyncIterable<Uint8Array>): Promise<number> {
  let buffer: Buffer<ArrayBuffer> | undefined;
  let filled = INTEGER_BYTES;
  let textBytes = 0;

  const enqueueBuffer = () => {
    if (buffer === undefined) return;
    buffer.set(encodeInteger(filled - INTEGER_BYTES));
    range.chunks.push(buffer.subarray(0, filled));
    [buffer, filled] = [undefined, INTEGER_BYTES];
    announceChange(queue);
  };

  for await (const bytes of text) {
    for (let at = 0; at < bytes.length;) {
      buffer ??= await takeBuffer(queue, range);
      const part = bytes.subarray(at, at + buffer.length - filled);
      buffer.set(part, filled);
      at += part.length;
      filled += part.length;
      if (filled === buffer.length) enqueueBuffer();
    }
    textBytes += bytes.length;
  }

  enqueueBuffer();
  return textBytes;
}

async function takeBuffer(queue: Queue, range: OpenRange): Promise<Buffer<ArrayBuffer>> {
  const hasReservation = () => queue.ranges[0] === range && range.chunks.length < RESERVED_BUFFERS;
  await waitUntil(queue, () => queue.usedBuffers < queue.maxBuffers || hasReservation());

  queue.usedBuffers += 1;
  return Buffer.from(queue.freeBuffers.pop() ?? new ArrayBuffer(queue.bufferBytes));
}

async function* drainTable(queue: Queue): AsyncGenerator<Buffer, void> {
  const { ranges } = queue;
  const isOldestReady = () => ranges[0] !== undefined && (ranges[0].chunks.length > 0 || ranges[0].isRead);

  for (let hasEnded = false; !hasEnded; announceChange(queue)) {
    await waitUntil(queue, isOldestReady);

    const chunk = ranges[0]?.chunks.shift();
    if (chunk === undefined) {
      hasEnded = ranges.shift()?.endsTable === true;
      continue;
    }

    yield chunk;
    queue.freeBuffers.push(chunk.buffer);
    queue.usedBuffers -= 1;
  }
}

async function waitUntil(queue: Queue, isMet: () => boolean): Promise<void> {
  while (queue.failure === undefined && !isMet()) await queue.changed.promise;
  if (queue.failure !== undefined) throw queue.failure.error;
}

function announceChange(queue: Queue): void {
  queue.changed.resolve();
  queue.changed = Promise.withResolvers();
}
