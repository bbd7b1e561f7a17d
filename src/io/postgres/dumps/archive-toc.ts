import { DumpDamaged, UnsupportedDump } from '../errors.ts';
import { type Fields, INTEGER_BYTES, positionOf, readWhole, skipBytes, takeByte, takeInteger } from './fields.ts';
import { bytesRead, type Input, type Parser } from './parser.ts';

/**
 * The head of an archive of `pg_dump`: header and table of contents. Source: PostgreSQL's `pg_backup_archiver.c`
 * (`ReadHead`, `ReadToc`), archive versions 1.12 (9.0) to 1.16 (17 and 18).
 */
export interface ArchiveHead {
  /** The archive's version is 1.`minor`. */
  readonly minor: number;
  readonly compression: 'none' | 'gzip' | 'lz4' | 'zstd';
  readonly createdAt: string;
  readonly database: string | null;
  readonly serverVersion: string | null;
  readonly dumpVersion: string | null;
  /** Position of the number of entries. */
  readonly count: Span;
  readonly entries: readonly TocEntry[];
}

/** Bytes of the archive from `start` to `end`, without `end`. */
export interface Span {
  readonly start: number;
  readonly end: number;
}

export interface TocEntry {
  readonly id: number;
  /** Whether it has a block of data. */
  readonly hasData: boolean;
  readonly tag: string;
  /** Such as `TABLE` or `TABLE DATA`. */
  readonly kind: string;
  readonly section: Section;
  readonly schema: string;
  /** SQL that creates it. */
  readonly sql: string;
  /** SQL that drops it. */
  readonly drop: string;
  readonly copy: string;
  /** Null if it has none; empty for the database's own. */
  readonly tablespace: string | null;
  readonly accessMethod: string | null;
  readonly owner: string;
  /** Ids of entries that it needs. */
  readonly needs: readonly number[];
  /** The file with its rows, without the ending of a compression. Null in the custom format. */
  readonly file: string | null;
  /** Its position in the archive, and those of two texts, including their lengths. */
  readonly at: Span & { readonly sql: Span; readonly tablespace: Span };
}

/** Before the rows, the rows, or after them. `none` belongs to another entry. */
type Section = 'none' | 'before' | 'rows' | 'after';
const SECTIONS: readonly (Section | undefined)[] = [undefined, 'none', 'before', 'rows', 'after'];

type Decode = (bytes: Buffer, start: number, end: number) => string;

const utf8: Decode = (bytes, start, end) => bytes.toString('utf8', start, end);

/** Encodings with different names in PostgreSQL and in `TextDecoder` (PostgreSQL, appendix on character sets). */
const WEB_NAMES: Readonly<Record<string, string>> = {
  LATIN1: 'iso-8859-1',
  LATIN2: 'iso-8859-2',
  LATIN3: 'iso-8859-3',
  LATIN4: 'iso-8859-4',
  LATIN5: 'iso-8859-9',
  LATIN6: 'iso-8859-10',
  LATIN7: 'iso-8859-13',
  LATIN8: 'iso-8859-14',
  LATIN9: 'iso-8859-15',
  LATIN10: 'iso-8859-16',
  ISO_8859_5: 'iso-8859-5',
  ISO_8859_6: 'iso-8859-6',
  ISO_8859_7: 'iso-8859-7',
  ISO_8859_8: 'iso-8859-8',
  KOI8R: 'koi8-r',
  KOI8U: 'koi8-u',
  EUC_JP: 'euc-jp',
  EUC_KR: 'euc-kr',
  EUC_CN: 'gbk',
};

/** Decodes the entries after the first one, which names their encoding. */
function decoderOf(sql: string): Decode {
  const name = /'(.+)'/.exec(sql)?.[1] ?? '';
  const web = WEB_NAMES[name] ?? /^WIN\d+$/.exec(name)?.[0].replace('WIN', 'windows-');
  if (web === undefined) return utf8;
  const decoder = new TextDecoder(web);
  return (bytes, start, end) => decoder.decode(bytes.subarray(start, end));
}

const MAGIC = 'PGDMP';
/** `custom` is one stream. `files` is a folder or a tar archive, with a file for each table's rows. */
const FORMATS = { custom: 1, files: 3 } as const;
type ArchiveFormat = keyof typeof FORMATS;
const COMPRESSIONS = ['none', 'gzip', 'lz4', 'zstd'] as const;

export function* readHead(input: Input, wanted: ArchiveFormat = 'custom'): Parser<ArchiveHead> {
  const within = 'its header';
  const magic = yield* readWhole(input, within, (fields) => textOf(fields, MAGIC.length));
  if (magic !== MAGIC) throw new DumpDamaged(`it does not begin with ${MAGIC}`);
  const form = yield* readWhole(input, within, (fields) => Array.from({ length: 6 }, () => takeByte(fields)));
  const [major = 0, minor = 0, , integerBytes, offsetBytes = 0, format] = form;
  if (major !== 1 || minor < 12 || minor > 16) throw new UnsupportedDump(`its archive version is ${major}.${minor}`);
  if (integerBytes !== 4 || format !== FORMATS[wanted]) {
    const known = `${FORMATS[wanted]} with 4`;
    throw new UnsupportedDump(`its format is ${format} with integers of ${integerBytes} bytes, not ${known}`);
  }
  const compression = yield* readCompression(input, minor);
  const about = yield* readWhole(input, within, (fields) => ({
    time: Array.from({ length: 7 }, () => takeInteger(fields)),
    database: takeText(fields),
    serverVersion: takeText(fields),
    dumpVersion: takeText(fields),
  }));
  const start = bytesRead(input);
  const entries = yield* readToc(input, { minor, offsetBytes, format: wanted });
  const { time, ...names } = about;
  const count = { start, end: start + INTEGER_BYTES };
  return { minor, compression, createdAt: wallClock(time), ...names, count, entries };
}

/** From 1.15 on, the name of the method. Before, zlib's level, where -1 is the default. */
function* readCompression(input: Input, minor: number): Parser<ArchiveHead['compression']> {
  if (minor < 15) return (yield* readWhole(input, 'its header', takeInteger)) === 0 ? 'none' : 'gzip';
  const number = yield* readWhole(input, 'its header', takeByte);
  const compression = COMPRESSIONS[number];
  if (compression === undefined) throw new UnsupportedDump(`its compression is number ${number}`);
  return compression;
}

/** C's `struct tm`: years since 1900, months from 0. */
function wallClock([second = 0, minute = 0, hour = 0, day = 0, month = 0, year = 0]: number[]): string {
  const date = new Date(Date.UTC(year + 1900, month, day, hour, minute, second));
  if (Number.isNaN(date.getTime())) throw new DumpDamaged('its header has no valid time');
  return date.toISOString().slice(0, 19);
}

function* readToc(input: Input, form: Omit<EntryForm, 'decode'>): Parser<TocEntry[]> {
  const count = yield* readWhole(input, 'its table of contents', takeInteger);
  const entries: TocEntry[] = [];
  let decode = utf8;
  for (let number = 1; number <= count; number += 1) {
    const within = `entry ${number} of ${count} of its table of contents`;
    const entry = yield* readWhole(input, within, (fields) => takeEntry(fields, { ...form, decode }));
    if (entry.kind === 'ENCODING') decode = decoderOf(entry.sql);
    entries.push(entry);
  }
  return entries;
}

interface EntryForm {
  readonly minor: number;
  readonly offsetBytes: number;
  readonly format: ArchiveFormat;
  readonly decode: Decode;
}

function takeEntry(fields: Fields, { minor, offsetBytes, format, decode }: EntryForm): TocEntry {
  const start = positionOf(fields);
  const text = () => takeText(fields, decode);
  const id = takeInteger(fields);
  const hasData = takeInteger(fields) !== 0;
  text(); // catalogue's table
  text(); // object's number in it
  const tag = text() ?? '';
  const kind = text() ?? '';
  const section = SECTIONS[takeInteger(fields)] ?? 'none';
  const sqlAt = positionOf(fields);
  const sql = text() ?? '';
  const sqlEnd = positionOf(fields);
  const drop = text() ?? '';
  const copy = text() ?? '';
  const schema = text() ?? '';
  const tablespaceAt = positionOf(fields);
  const tablespace = text();
  const tablespaceEnd = positionOf(fields);
  const accessMethod = minor >= 14 ? text() : null;
  if (minor >= 16) takeInteger(fields); // kind of relation
  const owner = text() ?? '';
  text(); // with OIDs, long gone
  const needs: number[] = [];
  for (let need = text(); need !== null; need = text()) needs.push(Number(need));
  const file = format === 'files' ? text() : null;
  // Position of its data in a custom archive. Streams are read in order and do not need it.
  if (format === 'custom') skipBytes(fields, 1 + offsetBytes);
  const at = {
    start,
    end: positionOf(fields),
    sql: { start: sqlAt, end: sqlEnd },
    tablespace: { start: tablespaceAt, end: tablespaceEnd },
  };
  const texts = { tag, kind, schema, sql, drop, copy, tablespace, accessMethod, owner };
  return { id, hasData, section, ...texts, needs, file, at };
}

/** No statement is this long. A larger length means damage, so do not wait for the bytes. */
const TEXT_LIMIT = 64 * 1024 * 1024;

function takeText(fields: Fields, decode: Decode = utf8): string | null {
  const length = takeInteger(fields);
  if (length < 0 || fields.missing > 0) return null;
  if (length > TEXT_LIMIT) throw new DumpDamaged(`a text of ${length} bytes in its table of contents`);
  return textOf(fields, length, decode);
}

function textOf(fields: Fields, length: number, decode: Decode = utf8): string {
  const start = fields.at;
  return skipBytes(fields, length) ? decode(fields.bytes, start, fields.at) : '';
}
