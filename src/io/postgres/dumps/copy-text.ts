import { DumpDamaged } from '../errors.ts';
import { assertStatementWithinLimits } from './sql-statement.ts';

/**
 * PostgreSQL's COPY text format: rows end with a newline, tabs separate values, `\N` is NULL, and a line `\.` ends the
 * rows. Values are handled as byte strings (one character for each byte), which sort like their bytes.
 */
const TAB = 9;
const NEWLINE = 10;

const ESCAPES: Readonly<Record<string, string>> = { b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v' };

/** Decodes one value; null is SQL NULL. Servers write no other escapes than these. */
function unescapeCopy(raw: string): string | null {
  if (raw === '\\N') return null;
  return raw.includes('\\') ? raw.replace(/\\(.)/gs, (_, letter: string) => ESCAPES[letter] ?? letter) : raw;
}

/** Escapes a value for PostgreSQL's COPY text format; null becomes `\N`. */
export const escapeCopy = (value: string | null): string =>
  value === null ? '\\N' : value.replace(/[\\\t\n]/g, (byte) => ({ '\\': '\\\\', '\t': '\\t' })[byte] ?? '\\n');

export const decodeLatin1BytesAsUtf8 = (bytes: string): string => Buffer.from(bytes, 'latin1').toString('utf8');

export const decodeNullableByteString = (value: string | null): string | null =>
  value === null ? null : decodeLatin1BytesAsUtf8(value);

/** Decodes a line of COPY's text, given as a byte string. */
export const parseCopyLine = (line: string): (string | null)[] =>
  line.split('\t').map((raw) => decodeNullableByteString(unescapeCopy(raw)));

/** A value as it is in the dump, still escaped: the bytes from `start` to before `end`. */
export interface Slice {
  bytes: Buffer;
  start: number;
  end: number;
}

export const toSlice = (byteString: string): Slice => {
  const bytes = Buffer.from(byteString, 'latin1');
  return { bytes, start: 0, end: bytes.length };
};

export const unescapeCopySlice = ({ bytes, start, end }: Slice): string | null =>
  unescapeCopy(bytes.toString('latin1', start, end));

export interface RowReader {
  /** Parses the next chunk, split anywhere. Returns the number of bytes consumed, including the end marker. */
  feed(chunk: Buffer): number;
  /** Whether the end of the rows has been read. */
  hasEnded(): boolean;
}

/** Values up to this length are scanned faster by a plain loop than by `indexOf`. */
const SHORT_SCAN_BYTES = 24;

/** Returns a function that finds the end of the value at `startOffset`: a tab or a newline, or else the end of the chunk. */
function createValueEndFinder(chunk: Buffer): (startOffset: number) => number {
  const findByteOrChunkEnd = (byte: number, startOffset: number) => {
    const found = chunk.indexOf(byte, startOffset);
    return found === -1 ? chunk.length : found;
  };
  let newline = -1;
  return (startOffset) => {
    const near = Math.min(startOffset + SHORT_SCAN_BYTES, chunk.length);
    for (let at = startOffset; at < near; at += 1) {
      const byte = chunk[at];
      if (byte === TAB || byte === NEWLINE) return at;
    }
    // Long rows are searched once for their end, and not again for each value.
    if (newline < near) newline = findByteOrChunkEnd(NEWLINE, near);
    return Math.min(newline, findByteOrChunkEnd(TAB, near));
  };
}

/** Whether the value is `\.`, the line after the last row. */
const isEndMarker = ({ bytes, start, end }: Slice): boolean =>
  end - start === 2 && bytes[start] === BACKSLASH && bytes[start + 1] === DOT;

const BACKSLASH = 92;
const DOT = 46;

/**
 * Finds the values of some columns in a stream of rows. `wantedColumnIndexes` has column numbers from 0. `onRow` gets the values by
 * column number. They are valid only during the call.
 */
export function createCopyRowReader(
  wantedColumnIndexes: readonly number[],
  onRow: (values: readonly Slice[]) => void,
): RowReader {
  const last = Math.max(0, ...wantedColumnIndexes);
  // Column 0 is always read, because the end marker appears there.
  const values = Array.from({ length: last + 1 }, (_, column) => ({
    ...toSlice(''),
    isWanted: column === 0 || wantedColumnIndexes.includes(column),
  }));
  let column = 0;
  /** The beginning of a value that continues in the next chunk. */
  let partialValue: Buffer[] = [];
  let partialBytes = 0;
  let done = false;

  const storeFinishedValue = (bytes: Buffer, start: number, end: number) => {
    const value = values[column];
    column += 1;
    if (value === undefined) return;
    if (partialValue.length === 0) {
      value.bytes = bytes;
      value.start = start;
      value.end = end;
    } else {
      const joined = Buffer.concat([...partialValue, bytes.subarray(start, end)]);
      Object.assign(value, { bytes: joined, start: 0, end: joined.length });
      partialValue = [];
      partialBytes = 0;
    }
  };
  const emitRowOrDetectEnd = () => {
    done = column === 1 && values[0] !== undefined && isEndMarker(values[0]);
    if (!done && column <= last) throw new DumpDamaged(`a row of ${column} values, where more columns were declared`);
    if (!done) onRow(values);
    column = 0;
  };
  /** Copies what was read of a row that continues in the next chunk, because this chunk's buffer may be reused. */
  const savePartialRow = (chunk: Buffer, valueStartOffset: number) => {
    for (const value of values.slice(0, column)) {
      if (value.isWanted && value.bytes === chunk) Object.assign(value, cloneSlice(value));
    }
    if (values[column]?.isWanted !== true || valueStartOffset === chunk.length) return;
    // Of a first column that nobody asked for, only enough is needed to tell it from the end marker.
    if (partialBytes > 2 && !wantedColumnIndexes.includes(column)) return;
    partialBytes += chunk.length - valueStartOffset;
    assertStatementWithinLimits(partialBytes);
    partialValue.push(Buffer.from(chunk.subarray(valueStartOffset)));
  };
  const feed = (chunk: Buffer) => {
    const findValueEnd = createValueEndFinder(chunk);
    let from = 0;
    while (!done) {
      const end = column <= last ? findValueEnd(from) : findRowEnd(chunk, from);
      if (end === chunk.length) {
        savePartialRow(chunk, from);
        return end;
      }
      storeFinishedValue(chunk, from, end);
      from = end + 1;
      if (chunk[end] === NEWLINE) emitRowOrDetectEnd();
    }
    return from;
  };
  return { feed, hasEnded: () => done };
}

function findRowEnd(chunk: Buffer, startOffset: number): number {
  const near = Math.min(startOffset + SHORT_SCAN_BYTES, chunk.length);
  for (let at = startOffset; at < near; at += 1) if (chunk[at] === NEWLINE) return at;
  const newline = chunk.indexOf(NEWLINE, startOffset);
  return newline === -1 ? chunk.length : newline;
}

export function cloneSlice({ bytes, start, end }: Slice): Slice {
  return { bytes: Buffer.from(bytes.subarray(start, end)), start: 0, end: end - start };
}

const END_LINE = Buffer.from('\n\\.\n');

/** Returns a reader that only finds the end of the rows. Much faster than parsing them. */
export function createCopyRowSkipper(): RowReader {
  /** The last bytes of the previous chunk, in which the end marker may begin. */
  let previousChunkTail = Buffer.from('\n');
  let done = false;
  const feed = (chunk: Buffer) => {
    if (done) return 0;
    const seam = Buffer.concat([previousChunkTail, chunk.subarray(0, END_LINE.length - 1)]).indexOf(END_LINE);
    const end = seam === -1 ? chunk.indexOf(END_LINE) : seam - previousChunkTail.length;
    done = seam !== -1 || end !== -1;
    if (done) return end + END_LINE.length;
    previousChunkTail = Buffer.concat([previousChunkTail, chunk.subarray(1 - END_LINE.length)]).subarray(
      1 - END_LINE.length,
    );
    return chunk.length;
  };
  return { feed, hasEnded: () => done };
}
