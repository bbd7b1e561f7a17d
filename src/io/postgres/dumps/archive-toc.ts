import { MAX_DUMP_STATEMENT_BYTES } from '#core/parsing/input-limits.ts';
import { DumpDamaged, UnsupportedDump } from '../errors.ts';
import { decodeRawText } from '../raw-text.ts';
import {
  type Fields,
  INTEGER_BYTES,
  parseByteField,
  parseFieldsWhenBuffered,
  parseIntegerField,
  trySkipBytes,
} from './fields.ts';
import { getBytesRead, type Input, type Parser } from './parser.ts';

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
  /** Byte range of the archive field that holds the number of table-of-contents entries. */
  readonly count: Span;
  readonly entries: readonly TocEntry[];
}

/** A byte range of the archive; `end` is exclusive. */
interface Span {
  readonly start: number;
  readonly end: number;
}

export interface TocEntry {
  readonly id: number;
  /** Whether the entry has a block of data. */
  readonly hasData: boolean;
  readonly tag: string;
  /** Such as `TABLE` or `TABLE DATA`. */
  readonly kind: string;
  readonly section: Section;
  readonly schema: string;
  /** SQL that creates the entry's object. */
  readonly sql: string;
  /** SQL that drops the entry's object. */
  readonly drop: string;
  readonly copy: string;
  /** Null if the object has no tablespace; empty for the database's default. */
  readonly tablespace: string | null;
  readonly accessMethod: string | null;
  /** Known from archive version 1.16 on, the first in which a partitioned table has an access method. */
  readonly isPartitioned?: true;
  readonly owner: string;
  /** Ids of the entries that this entry depends on. */
  readonly needs: readonly number[];
  /** The file with the entry's rows, without a compression suffix. Null in the custom format. */
  readonly file: string | null;
  /** Byte range of the entry. */
  readonly at: Span;
}

/** `pg_dump`'s pre-data, data and post-data sections. `none` is for entries that belong to another, such as ACLs. */
type Section = 'none' | 'before' | 'rows' | 'after';
const SECTIONS: readonly (Section | undefined)[] = [undefined, 'none', 'before', 'rows', 'after'];

type Decode = (bytes: Buffer, start: number, end: number) => string;

const decodeUtf8: Decode = (bytes, start, end) => bytes.toString('utf8', start, end);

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
  WIN866: 'ibm866',
};

function findWebEncodingName(encodingSql: string): string | undefined {
  const name = /'([A-Z\d_]+)'/.exec(encodingSql)?.[1] ?? '';
  const web = WEB_NAMES[name] ?? /^WIN\d+$/.exec(name)?.[0].replace('WIN', 'windows-');
  return web !== undefined && canDecode(web) ? web : undefined;
}

/** It depends on the version and the build of Node.js. */
function canDecode(webName: string): boolean {
  try {
    return new TextDecoder(webName).encoding !== '';
  } catch {
    return false;
  }
}

/** The statement with which the server reads the entries' SQL as it was dumped. Empty if that is converted to UTF-8. */
export function findRawEncodingSql(entries: readonly TocEntry[]): string {
  const sql = entries.find(({ kind }) => kind === 'ENCODING')?.sql ?? '';
  return findWebEncodingName(sql) === undefined ? sql : '';
}

/** Returns a decoder for the encoding named in the ENCODING entry's SQL. It applies to all later entries. */
function createDecoderFromEncodingSql(sql: string): Decode {
  const web = findWebEncodingName(sql);
  if (web === undefined) return (bytes, start, end) => decodeRawText(bytes.subarray(start, end));
  // `TextDecoder` takes this name for Windows-1252.
  if (web === 'iso-8859-1') return (bytes, start, end) => bytes.toString('latin1', start, end);
  const decoder = new TextDecoder(web);
  return (bytes, start, end) => decoder.decode(bytes.subarray(start, end));
}

const MAGIC = 'PGDMP';
/** `custom` is one stream. `files` is a folder or a tar archive, with a file for each table's rows. */
const FORMATS = { custom: 1, files: 3 } as const;
type ArchiveFormat = keyof typeof FORMATS;
const COMPRESSIONS = ['none', 'gzip', 'lz4', 'zstd'] as const;

export function* readArchiveHead(input: Input, expectedFormat: ArchiveFormat = 'custom'): Parser<ArchiveHead> {
  const within = 'its header';
  const magic = yield* parseFieldsWhenBuffered(input, within, (fields) => decodeFixedText(fields, MAGIC.length));
  if (magic !== MAGIC) throw new DumpDamaged(`it does not begin with ${MAGIC}`);
  const form = yield* parseFieldsWhenBuffered(input, within, (fields) =>
    Array.from({ length: 6 }, () => parseByteField(fields)),
  );
  const [major = 0, minor = 0, , integerBytes, offsetBytes = 0, format] = form;
  if (major !== 1 || minor < 12 || minor > 16) throw new UnsupportedDump(`its archive version is ${major}.${minor}`);
  if (integerBytes !== 4 || format !== FORMATS[expectedFormat]) {
    const known = `${FORMATS[expectedFormat]} with 4`;
    throw new UnsupportedDump(`its format is ${format} with integers of ${integerBytes} bytes, not ${known}`);
  }
  const compression = yield* readCompression(input, minor);
  const about = yield* parseFieldsWhenBuffered(input, within, (fields) => ({
    time: Array.from({ length: 7 }, () => parseIntegerField(fields)),
    database: parseTextField(fields),
    serverVersion: parseTextField(fields),
    dumpVersion: parseTextField(fields),
  }));
  const start = getBytesRead(input);
  const entries = yield* readToc(input, { minor, offsetBytes, format: expectedFormat });
  const { time, ...names } = about;
  const count = { start, end: start + INTEGER_BYTES };
  return { minor, compression, createdAt: formatCreationTime(time), ...names, count, entries };
}

/** From version 1.15 on, the header has a method number. Earlier versions have zlib's level, where -1 is default. */
function* readCompression(input: Input, archiveMinorVersion: number): Parser<ArchiveHead['compression']> {
  if (archiveMinorVersion < 15)
    return (yield* parseFieldsWhenBuffered(input, 'its header', parseIntegerField)) === 0 ? 'none' : 'gzip';
  const number = yield* parseFieldsWhenBuffered(input, 'its header', parseByteField);
  const compression = COMPRESSIONS[number];
  if (compression === undefined) throw new UnsupportedDump(`its compression is number ${number}`);
  return compression;
}

/** Formats C's `struct tm` (years since 1900, months from 0) as ISO 8601 without a zone. */
function formatCreationTime([second = 0, minute = 0, hour = 0, day = 0, month = 0, year = 0]: number[]): string {
  const date = new Date(Date.UTC(year + 1900, month, day, hour, minute, second));
  if (Number.isNaN(date.getTime())) throw new DumpDamaged('its header has no valid time');
  return date.toISOString().slice(0, 19);
}

function* readToc(input: Input, entryLayout: Omit<EntryLayout, 'decode'>): Parser<TocEntry[]> {
  const count = yield* parseFieldsWhenBuffered(input, 'its table of contents', parseIntegerField);
  const entries: TocEntry[] = [];
  let decode = decodeUtf8;
  for (let number = 1; number <= count; number += 1) {
    const within = `entry ${number} of ${count} of its table of contents`;
    const entry = yield* parseFieldsWhenBuffered(input, within, (fields) =>
      parseTocEntry(fields, { ...entryLayout, decode }),
    );
    if (entry.kind === 'ENCODING') decode = createDecoderFromEncodingSql(entry.sql);
    entries.push(entry);
  }
  return entries;
}

/** `relkind` in `pg_class`. */
const PARTITIONED_TABLE = 'p'.charCodeAt(0);

interface EntryLayout {
  readonly minor: number;
  readonly offsetBytes: number;
  readonly format: ArchiveFormat;
  readonly decode: Decode;
}

function parseTocEntry(fields: Fields, { minor, offsetBytes, format, decode }: EntryLayout): TocEntry {
  const start = getBytesRead(fields);
  const readNextText = () => parseTextField(fields, decode);
  const id = parseIntegerField(fields);
  const hasData = parseIntegerField(fields) !== 0;
  readNextText(); // catalogue's table
  readNextText(); // object's number in it
  const tag = readNextText() ?? '';
  const kind = readNextText() ?? '';
  const section = SECTIONS[parseIntegerField(fields)] ?? 'none';
  const sql = readNextText() ?? '';
  const drop = readNextText() ?? '';
  const copy = readNextText() ?? '';
  const schema = readNextText() ?? '';
  const tablespace = readNextText();
  const accessMethod = minor >= 14 ? readNextText() : null;
  const isPartitioned = minor >= 16 && parseIntegerField(fields) === PARTITIONED_TABLE;
  const owner = readNextText() ?? '';
  readNextText(); // the obsolete WITH OIDS flag
  const needs: number[] = [];
  for (let need = readNextText(); need !== null; need = readNextText()) needs.push(Number(need));
  const file = format === 'files' ? readNextText() : null;
  // Offset of the entry's data in a custom archive. Streams are read in order and do not need it.
  if (format === 'custom') trySkipBytes(fields, 1 + offsetBytes);
  const at = { start, end: getBytesRead(fields) };
  const texts = { tag, kind, schema, sql, drop, copy, tablespace, accessMethod, owner };
  return { id, hasData, section, ...texts, ...(isPartitioned && { isPartitioned }), needs, file, at };
}

function parseTextField(fields: Fields, decode: Decode = decodeUtf8): string | null {
  const length = parseIntegerField(fields);
  if (length < 0 || fields.missing > 0) return null;
  // A larger length means damage, so do not wait for the bytes.
  if (length > MAX_DUMP_STATEMENT_BYTES) throw new DumpDamaged(`a text of ${length} bytes in its table of contents`);
  return decodeFixedText(fields, length, decode);
}

function decodeFixedText(fields: Fields, length: number, decode: Decode = decodeUtf8): string {
  const start = fields.at;
  return trySkipBytes(fields, length) ? decode(fields.bytes, start, fields.at) : '';
}
