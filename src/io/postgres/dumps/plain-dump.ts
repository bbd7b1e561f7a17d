import type { FactQuery } from '../../../core/sets/facts.ts';
import { DumpDamaged, UnsupportedDump } from '../errors.ts';
import { copyRowReader, copyRowSkipper, textOfBytes } from './copy-text.ts';
import { type FactFolds, foldFacts, type RowSink } from './fold-facts.ts';
import { insertTaker } from './insert-statement.ts';
import { bytesRead, hasMore, type Input, type Parser, parsingReader, refill } from './parser.ts';
import type { DumpReader, DumpReading } from './reader.ts';
import { endOfStatement, type OpenQuote } from './sql-statement.ts';
import { attachment, copyColumns, createdTable, qualifiedKey, type TableShape, tableKey } from './table-shape.ts';

/**
 * Reads `pg_dump`'s plain SQL to its last line: nothing else shows that the dump is complete. Rows come from `COPY …
 * FROM stdin`, or from `INSERT`s.
 */
export const plainDumpReader = (queries: readonly FactQuery[]): DumpReader =>
  parsingReader((input) => readPlain(input, queries));

/** Reads several such dumps, one after the other, as `pg_dumpall` writes them. Returns a reading for each database. */
export const plainDumpsReader = (queries: readonly FactQuery[]): DumpReader<readonly DumpReading[]> =>
  parsingReader((input) => readCluster(input, queries));

const BEGIN = '-- PostgreSQL database dump';
const COMPLETE = '-- PostgreSQL database dump complete';
const CLUSTER_BEGIN = '-- PostgreSQL database cluster dump';
const CLUSTER_COMPLETE = '-- PostgreSQL database cluster dump complete';
/** Only these lines may follow. */
const AFTER_COMPLETE = /^(?:--|\\unrestrict \S+)?$/;
const DATA_HEADER = /^-- Data for Name: (.*); Type: TABLE DATA; Schema: (.*); Owner: /;
const VERSION = /^-- Dumped (from database|by pg_dump) version (.*)$/;
/** With a simple name, or with `-reuse-previous=on "dbname='a name'"`. */
const CONNECT = /^\\connect (?:-reuse-previous=on "dbname='(.*)'"|"(.*)"|(\S+))$/;

/** What was read so far. */
interface Dump {
  readonly queries: readonly FactQuery[];
  readonly shapes: TableShape[];
  readonly parents: Map<string, string>;
  readonly versions: Map<string, string>;
  database: string | null;
  /** The statement that names its encoding, if that is not UTF-8. */
  encoding: string | undefined;
  entries: number;
  complete: boolean;
  /** Created when the first rows come: all tables are declared then. */
  folds: FactFolds | undefined;
  readonly takeInserted: (sql: string) => void;
}

function* readPlain(input: Input, queries: readonly FactQuery[]): Parser<DumpReading> {
  const reading = yield* readDatabase(input, queries, null);
  while (yield* hasMore(input)) {
    if (!AFTER_COMPLETE.test(yield* readLine(input))) throw new DumpDamaged('it continues after its last line');
  }
  return { ...reading, summary: { ...reading.summary, bytes: bytesRead(input) } };
}

function* readCluster(input: Input, queries: readonly FactQuery[]): Parser<readonly DumpReading[]> {
  const readings: DumpReading[] = [];
  let database: string | null = null;
  let isOpen = false;
  let isWhole = false;
  while (yield* hasMore(input)) {
    const line = yield* readLine(input);
    if (line === CLUSTER_BEGIN) isOpen = true;
    if (line === CLUSTER_COMPLETE) [isOpen, isWhole] = [false, true];
    database = connected(line) ?? database;
    if (line !== BEGIN) continue;
    readings.push(yield* readDatabase(input, queries, database));
    database = null;
  }
  // With `--globals-only` there is no database.
  if (isOpen || (readings.length === 0 && !isWhole)) {
    throw new DumpDamaged(`it ends after ${bytesRead(input)} bytes, without its last line`);
  }
  return readings;
}

function connected(line: string): string | undefined {
  const [, quoted, named, bare] = CONNECT.exec(textOfBytes(line)) ?? [];
  // libpq's escapes: a backslash before a quote or a backslash.
  return quoted?.replace(/\\(.)/g, '$1') ?? named?.replaceAll('""', '"') ?? bare;
}

/** Reads up to the line that completes the dump of one database. */
function* readDatabase(input: Input, queries: readonly FactQuery[], database: string | null): Parser<DumpReading> {
  const start = bytesRead(input);
  const dump: Dump = {
    queries,
    database,
    encoding: undefined,
    shapes: [],
    parents: new Map(),
    versions: new Map(),
    entries: 0,
    complete: false,
    folds: undefined,
    takeInserted: insertTaker((key, columns) => sinkOf(dump, key, columns)),
  };
  let lines: string[] = [];
  let quote: OpenQuote = '';
  while (!dump.complete) {
    if (!(yield* hasMore(input))) {
      throw new DumpDamaged(`it ends after ${bytesRead(input)} bytes, without its last line`);
    }
    const line = yield* readLine(input);
    if (lines.length === 0 && isOutside(line, dump)) continue;
    lines.push(line);
    const end = endOfStatement(line, quote);
    quote = end.quote;
    if (!end.ended) continue;
    yield* readStatement(lines.join('\n'), input, dump);
    lines = [];
  }
  return reading(dump, bytesRead(input) - start);
}

function reading(dump: Dump, bytes: number): DumpReading {
  const { database, entries, versions } = dump;
  const serverVersion = versions.get('from database') ?? null;
  const dumpVersion = versions.get('by pg_dump') ?? null;
  const summary = { database, createdAt: null, serverVersion, dumpVersion, entries, bytes };
  return { summary, facts: foldsOf(dump).facts() };
}

/** No statement is this long. Do not wait for the end of a longer line. */
const LINE_LIMIT = 256 * 1024 * 1024;

/** Reads a line as a byte string, without its newline. */
function* readLine(input: Input): Parser<string> {
  let line = '';
  for (;;) {
    const newline = input.bytes.indexOf(10, input.at);
    const end = newline === -1 ? input.bytes.length : newline;
    line += input.bytes.toString('latin1', input.at, end);
    input.at = newline === -1 ? end : end + 1;
    if (newline !== -1) return line;
    if (line.length > LINE_LIMIT) throw new UnsupportedDump(`it has a line of more than ${LINE_LIMIT} bytes`);
    yield* refill(input, 'a line');
  }
}

/** Whether a line outside a statement is a comment or a command of psql. */
function isOutside(line: string, dump: Dump): boolean {
  if (line === COMPLETE) dump.complete = true;
  if (line.startsWith('\\connect')) {
    // `pg_dump --create` connects to the new database before it creates anything there.
    if (dump.shapes.length > 0) throw new UnsupportedDump('it has several databases');
    dump.database = connected(line) ?? null;
  }
  const [, which, version] = VERSION.exec(line) ?? [];
  if (which !== undefined && version !== undefined) dump.versions.set(which, version);
  const [, table, schema] = DATA_HEADER.exec(textOfBytes(line)) ?? [];
  if (table !== undefined && schema !== undefined) {
    dump.entries += 1;
    foldsOf(dump).present(tableKey(schema, table));
  }
  return line === '' || line.startsWith('--') || line.startsWith('\\');
}

function foldsOf(dump: Dump): FactFolds {
  dump.folds ??= foldFacts(dump.queries, dump);
  return dump.folds;
}

function* readStatement(sql: string, input: Input, dump: Dump): Parser<void> {
  if (sql.startsWith('INSERT INTO ')) return dump.takeInserted(sql);
  if (sql.startsWith('COPY ') && sql.endsWith(' FROM stdin;')) return yield* readCopied(textOfBytes(sql), input, dump);
  if (sql.startsWith('SET standard_conforming_strings = off')) throw new UnsupportedDump('its strings have escapes');
  if (/^SET client_encoding = '(?!UTF8'|SQL_ASCII')/.test(sql)) dump.encoding = sql;
  const text = textOfBytes(sql);
  const shape = createdTable(text);
  if (shape !== undefined) dump.shapes.push(shape);
  const attached = attachment(text);
  if (attached !== undefined) dump.parents.set(attached.child, attached.parent);
}

function* readCopied(sql: string, input: Input, dump: Dump): Parser<void> {
  const sink = sinkOf(dump, qualifiedKey(sql.slice('COPY '.length)), () => copyColumns(sql));
  const rows = sink === undefined ? copyRowSkipper() : copyRowReader(sink.wanted, sink.row);
  while (!rows.ended()) {
    yield* refill(input, sql);
    input.at += rows.feed(input.bytes.subarray(input.at));
  }
}

function sinkOf(dump: Dump, key: string, columns?: () => readonly string[]): RowSink | undefined {
  const sink = foldsOf(dump).sink(key, columns);
  if (sink === undefined || dump.encoding === undefined) return sink;
  throw new UnsupportedDump(`its text is not UTF-8: ${dump.encoding}`);
}
