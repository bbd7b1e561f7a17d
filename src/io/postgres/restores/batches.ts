import { DumpDamaged } from '../errors.ts';
import type { BatchMemory } from './batch-memory.ts';

/** Large enough that a COPY's start does not count, and small enough that every job can have one in memory. */
export const COPY_BATCH_BYTES = 4 * 1024 * 1024;

/** Returns the length of the longest prefix that can be sent by itself, or 0. */
type FindBatchEnd = (bytes: Buffer) => number;

/**
 * Cuts a stream into batches of about `batchBytes`, or more if a row is longer. Each batch has a buffer of its own,
 * which the reader releases to `memory`. Only those of the usual size are shared memory. The last batch may be empty.
 */
export async function* splitIntoBatches(
  source: AsyncIterable<Buffer>,
  memory: BatchMemory,
  batchBytes: number,
  findEnd: FindBatchEnd = ({ length }) => length,
): AsyncGenerator<{ readonly bytes: Buffer; readonly isLast: boolean }, void> {
  let buffer = memory.take(batchBytes);
  let size = 0;
  for await (const chunk of source) {
    for (let at = 0; at < chunk.length;) {
      if (size === buffer.length) {
        const full = buffer;
        const end = findEnd(full);
        const isRowLong = size - end >= batchBytes;
        buffer = isRowLong ? Buffer.allocUnsafeSlow(2 * (size - end)) : memory.take(batchBytes);
        size = copyBytes(full.subarray(end), buffer, 0);
        if (end > 0) yield { bytes: full.subarray(0, end), isLast: false };
        else memory.release(full);
      }
      const copied = copyBytes(chunk.subarray(at), buffer, size);
      at += copied;
      size += copied;
    }
  }
  yield { bytes: buffer.subarray(0, size), isLast: true };
}

/** Copies as much as fits. Into shared memory, `copy` and `set` move unaligned bytes one at a time, and `fill` does not. */
function copyBytes(source: Buffer, target: Buffer, at: number): number {
  const length = Math.min(source.length, target.length - at);
  if (length > 0) target.fill(source, at, at + length);
  return length;
}

const [NEWLINE, SEMICOLON, SINGLE_QUOTE, DOUBLE_QUOTE] = Buffer.from('\n;\'"');

/** More than the end marker of COPY and the empty lines after it, which belong into the last batch. */
const END_MARKER_BYTES = 16;

/** COPY's text format escapes line breaks in values, so each line is a row. */
export const findLastRowEnd: FindBatchEnd = (bytes) => bytes.lastIndexOf('\n', -END_MARKER_BYTES) + 1;

/** Throws `DumpDamaged` if the marker is missing. */
export function removeEndMarker(rows: Buffer, table: string): Buffer {
  let end = rows.length;
  while (rows[end - 1] === NEWLINE) end -= 1;
  if (!/^\n?\\\.$/.test(rows.toString('latin1', Math.max(0, end - 3), end)))
    throw new DumpDamaged(`the rows of ${table} are incomplete`);
  return rows.subarray(0, end - 2);
}

/** For INSERT statements of `pg_dump`, which doubles the quotes in values and names. */
export const findLastStatementEnd: FindBatchEnd = (bytes) => {
  let end = 0;
  for (let at = 0; at < bytes.length; at += 1) {
    const byte = bytes[at];
    if (byte === SEMICOLON) end = at + 1;
    else if (byte === SINGLE_QUOTE || byte === DOUBLE_QUOTE) at = bytes.indexOf(byte ?? 0, at + 1);
    if (at === -1) break;
  }
  return end;
};
