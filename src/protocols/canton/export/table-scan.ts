import {
  createCopyRowReader,
  createCopyRowSkipper,
  decodeNullableByteString,
  type RowReader,
  type Slice,
  unescapeCopySlice,
} from '#io/postgres/dumps/copy-text.ts';
import { assertStatementWithinLimits } from '#io/postgres/dumps/sql-statement.ts';
import { parseCopyColumns, parseTableKey } from '#io/postgres/dumps/table-shape.ts';
import { DumpDamaged, UnsupportedDump } from '#io/postgres/errors.ts';
import { ParticipantUnreadable } from './errors.ts';

/** A row whose values are decoded on demand. Valid only during the call that gets it. `find` methods allow NULL. */
export interface Row {
  readonly schema: string;
  findText(column: string): string | undefined;
  findInteger(column: string): number | undefined;
  findBytes(column: string): Buffer | undefined;
  getText(column: string): string;
  getInteger(column: string): number;
  getBytes(column: string): Buffer;
  /** The digits of a `bytea`. */
  getHex(column: string): string;
  /** Faster than `getText` for a value without escapes or other characters than ASCII. */
  getWord(column: string): string;
}

export interface TableReader {
  readonly columns: readonly string[];
  /** Columns that only some versions have. They are NULL in the others. */
  readonly optionalColumns?: readonly string[];
  /** Tables whose rows this reader needs first. `pg_dump` sorts tables by name. */
  readonly after?: readonly string[];
  /** Other programs in the same database may have a table with this name too. */
  readonly isShared?: true;
  /** A dump may leave out its rows. */
  readonly isOptional?: true;
  read(row: Row): void;
}

export type TableReaders = Readonly<Record<string, TableReader>>;

const NEWLINE = 10;

/**
 * Passes the rows in a dump's SQL to the readers of their tables. Rejects with `ParticipantUnreadable` if a table or
 * column is missing, or with `DumpDamaged`.
 */
export async function scanTables(sql: AsyncIterable<Uint8Array>, readers: TableReaders): Promise<void> {
  const seen = new Set<string>();
  let rows: RowReader | undefined;
  let line = '';

  for await (const bytes of sql) {
    let rest = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    while (rest.length > 0) {
      if (rows !== undefined) {
        rest = rest.subarray(rows.feed(rest));
        if (rows.hasEnded()) rows = undefined;
        continue;
      }

      const end = rest.indexOf(NEWLINE);
      line += rest.toString('latin1', 0, end === -1 ? rest.length : end);
      assertStatementWithinLimits(line.length);
      if (end === -1) break;

      rows = beginRows(Buffer.from(line, 'latin1').toString(), readers, seen);
      line = '';
      rest = rest.subarray(end + 1);
    }
  }

  if (rows !== undefined) throw new DumpDamaged('it ends within the rows of a table');
  const missing = Object.keys(readers).find((table) => !seen.has(table) && readers[table]?.isOptional !== true);
  if (missing !== undefined) throw new ParticipantUnreadable(`it has no table ${missing}`);
}

/** Undefined unless rows follow this line. */
function beginRows(line: string, readers: TableReaders, seen: Set<string>): RowReader | undefined {
  const [, keyword, target = ''] = /^(COPY|INSERT INTO) (.*)/.exec(line) ?? [];
  if (keyword === undefined) return undefined;

  const [schema = '', table = ''] = JSON.parse(parseTableKey(target)) as string[];
  const reader = Object.hasOwn(readers, table) ? readers[table] : undefined;
  if (keyword === 'INSERT INTO' && reader !== undefined)
    throw new UnsupportedDump('its rows are INSERT statements', 'Dump the database again, without --inserts.');
  if (keyword !== 'COPY' || !line.endsWith(' FROM stdin;')) return undefined;
  if (reader === undefined) return createCopyRowSkipper();

  if (seen.has(table) && reader.isShared !== true)
    throw new ParticipantUnreadable(`it has several tables ${table}`, 'Dump only one participant, with `pg_dump`.');
  const late = reader.after?.find((each) => !seen.has(each));
  if (late !== undefined) throw new ParticipantUnreadable(`it has no table ${late} before ${table}`);
  seen.add(table);

  return createRowReader({ schema, table }, parseCopyColumns(line), reader);
}

function createRowReader(
  { schema, table }: Readonly<Record<'schema' | 'table', string>>,
  columns: readonly string[],
  reader: TableReader,
): RowReader {
  const missing = reader.columns.find((column) => !columns.includes(column));
  if (missing !== undefined) throw new ParticipantUnreadable(`it has no column ${table}.${missing}`);

  const wanted = [...reader.columns, ...(reader.optionalColumns ?? [])].filter((column) => columns.includes(column));
  const indexes = new Map(wanted.map((column) => [column, columns.indexOf(column)]));
  let values: readonly Slice[] = [];

  const find =
    <T>(decode: (value: Slice) => T | undefined) =>
    (column: string): T | undefined => {
      const value = values[indexes.get(column) ?? -1];
      if (value === undefined || isNull(value)) return undefined;
      return decode(value) ?? throwUnexpected(column);
    };
  const throwUnexpected = (column: string): never => {
    throw new ParticipantUnreadable(`${table}.${column} has an unexpected value`);
  };
  const findText = find(decodeText);
  const findInteger = find(decodeInteger);
  const findBytes = find(decodeBytes);
  const findHex = find(decodeHex);
  const findWord = find(({ bytes, start, end }) => bytes.toString('latin1', start, end));
  const row: Row = {
    schema,
    findText,
    findInteger,
    findBytes,
    getText: (column) => findText(column) ?? throwUnexpected(column),
    getInteger: (column) => findInteger(column) ?? throwUnexpected(column),
    getBytes: (column) => findBytes(column) ?? throwUnexpected(column),
    getHex: (column) => findHex(column) ?? throwUnexpected(column),
    getWord: (column) => findWord(column) ?? throwUnexpected(column),
  };

  return createCopyRowReader([...indexes.values()], (found) => {
    values = found;
    reader.read(row);
  });
}

const BACKSLASH = 92;
const CAPITAL_N = 78;

const isNull = ({ bytes, start, end }: Slice): boolean =>
  end - start === 2 && bytes[start] === BACKSLASH && bytes[start + 1] === CAPITAL_N;

const decodeText = (value: Slice): string | undefined =>
  decodeNullableByteString(unescapeCopySlice(value)) ?? undefined;

const MINUS = 45;
const ZERO = 48;

/** Exact up to 2^53, which holds Canton's offsets, and its times in microseconds until the year 2255. */
function decodeInteger({ bytes, start, end }: Slice): number | undefined {
  const isNegative = bytes[start] === MINUS;
  let value = 0;
  for (let at = isNegative ? start + 1 : start; at < end; at += 1) {
    const digit = (bytes[at] ?? 0) - ZERO;
    if (digit < 0 || digit > 9) return undefined;
    value = value * 10 + digit;
  }
  if (start === end) return undefined;
  return isNegative ? -value : value;
}

const HEX_PREFIX = String.raw`\\x`;

const decodeHex = ({ bytes, start, end }: Slice): string | undefined =>
  bytes[start] === BACKSLASH ? bytes.toString('latin1', start + HEX_PREFIX.length, end) : undefined;

function decodeBytes(value: Slice): Buffer | undefined {
  const digits = decodeHex(value);
  const decoded = Buffer.from(digits ?? '', 'hex');
  // The decoder stops silently at the first character that is no digit.
  return decoded.length * 2 === digits?.length ? decoded : undefined;
}
