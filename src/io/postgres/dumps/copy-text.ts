import { DumpDamaged } from '../errors.ts';

/**
 * PostgreSQL's COPY text format: rows end with a newline, tabs separate values, `\N` is NULL, and a line `\.` ends the
 * rows. Values are handled as byte strings (one character for each byte), which sort like their bytes.
 */
const TAB = 9;
const NEWLINE = 10;

const ESCAPES: Readonly<Record<string, string>> = { b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v' };

/** Decodes one value; null is SQL NULL. Servers write no other escapes than these. */
export function unescapeCopy(raw: string): string | null {
  if (raw === '\\N') return null;
  return raw.includes('\\') ? raw.replace(/\\(.)/gs, (_, letter: string) => ESCAPES[letter] ?? letter) : raw;
}

/** Encodes a value from an SQL literal. */
export const escapeCopy = (value: string | null): string =>
  value === null ? '\\N' : value.replace(/[\\\t\n]/g, (byte) => ({ '\\': '\\\\', '\t': '\\t' })[byte] ?? '\\n');

export const textOfBytes = (bytes: string): string => Buffer.from(bytes, 'latin1').toString('utf8');

/** A value as it is in the dump, still escaped: the bytes from `start` to before `end`. */
export interface Slice {
  bytes: Buffer;
  start: number;
  end: number;
}

export const sliceOf = (raw: string): Slice => {
  const bytes = Buffer.from(raw, 'latin1');
  return { bytes, start: 0, end: bytes.length };
};

/** Decodes the value of a slice. */
export const valueIn = ({ bytes, start, end }: Slice): string | null =>
  unescapeCopy(bytes.toString('latin1', start, end));

export interface RowReader {
  /** Reads rows, in any pieces. Returns how many bytes belong to the rows and their end. */
  feed(piece: Buffer): number;
  /** Whether the last line was read. */
  ended(): boolean;
}

/** Values up to this length are searched faster here than by a call of `indexOf`. */
const SHORT = 24;

/** Returns a function that finds the end of the value at `from`: a tab or a newline, or else the end of the piece. */
function valueEnds(piece: Buffer): (from: number) => number {
  const next = (byte: number, from: number) => {
    const found = piece.indexOf(byte, from);
    return found === -1 ? piece.length : found;
  };
  let newline = -1;
  return (from) => {
    const near = Math.min(from + SHORT, piece.length);
    for (let at = from; at < near; at += 1) {
      const byte = piece[at];
      if (byte === TAB || byte === NEWLINE) return at;
    }
    // Long rows are searched once for their end, and not again for each value.
    if (newline < near) newline = next(NEWLINE, near);
    return Math.min(newline, next(TAB, near));
  };
}

/** Whether this is the line after the last row. */
const isEnd = ({ bytes, start, end }: Slice): boolean =>
  end - start === 2 && bytes[start] === BACKSLASH && bytes[start + 1] === DOT;

const BACKSLASH = 92;
const DOT = 46;

/**
 * Finds the values of some columns in a stream of rows. `wanted` has column numbers from 0. `onRow` gets the values by
 * column number. They are valid only during the call.
 */
export function copyRowReader(wanted: readonly number[], onRow: (values: readonly Slice[]) => void): RowReader {
  const last = Math.max(0, ...wanted);
  // The first value shows the end of the rows.
  const values = Array.from({ length: last + 1 }, (_, column) => ({
    ...sliceOf(''),
    isWanted: column === 0 || wanted.includes(column),
  }));
  let column = 0;
  /** The beginning of a value that continues in the next piece. */
  let begun: Buffer[] = [];
  let over = false;

  const endValue = (bytes: Buffer, start: number, end: number) => {
    const value = values[column];
    column += 1;
    if (value === undefined) return;
    if (begun.length === 0) {
      value.bytes = bytes;
      value.start = start;
      value.end = end;
    } else {
      const whole = Buffer.concat([...begun, bytes.subarray(start, end)]);
      Object.assign(value, { bytes: whole, start: 0, end: whole.length });
      begun = [];
    }
  };
  const endRow = () => {
    over = column === 1 && values[0] !== undefined && isEnd(values[0]);
    if (!over && column <= last) throw new DumpDamaged(`a row of ${column} values, where more columns were declared`);
    if (!over) onRow(values);
    column = 0;
  };
  /** Keeps what was read of a row that continues in the next piece. */
  const keep = (piece: Buffer, from: number) => {
    for (const value of values.slice(0, column)) {
      if (value.isWanted && value.bytes === piece) Object.assign(value, copied(value));
    }
    if (values[column]?.isWanted === true && from < piece.length) begun.push(Buffer.from(piece.subarray(from)));
  };
  const feed = (piece: Buffer) => {
    const valueEnd = valueEnds(piece);
    let from = 0;
    while (!over) {
      const end = column <= last ? valueEnd(from) : rowEnd(piece, from);
      if (end === piece.length) {
        keep(piece, from);
        return end;
      }
      endValue(piece, from, end);
      from = end + 1;
      if (piece[end] === NEWLINE) endRow();
    }
    return from;
  };
  return { feed, ended: () => over };
}

function rowEnd(piece: Buffer, from: number): number {
  const near = Math.min(from + SHORT, piece.length);
  for (let at = from; at < near; at += 1) if (piece[at] === NEWLINE) return at;
  const newline = piece.indexOf(NEWLINE, from);
  return newline === -1 ? piece.length : newline;
}

function copied({ bytes, start, end }: Slice): Slice {
  return { bytes: Buffer.from(bytes.subarray(start, end)), start: 0, end: end - start };
}

const END_LINE = Buffer.from('\n\\.\n');

/** Finds the end of rows that nobody needs. Much faster than reading them. */
export function copyRowSkipper(): RowReader {
  /** The last bytes before the next piece, which may begin the last line. */
  let before = Buffer.from('\n');
  let over = false;
  const feed = (piece: Buffer) => {
    if (over) return 0;
    const seam = Buffer.concat([before, piece.subarray(0, END_LINE.length - 1)]).indexOf(END_LINE);
    const end = seam === -1 ? piece.indexOf(END_LINE) : seam - before.length;
    over = seam !== -1 || end !== -1;
    if (over) return end + END_LINE.length;
    before = Buffer.concat([before, piece.subarray(1 - END_LINE.length)]).subarray(1 - END_LINE.length);
    return piece.length;
  };
  return { feed, ended: () => over };
}
