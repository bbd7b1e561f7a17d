import type { FactQuery } from '#core/sets/facts.ts';
import { DumpDamaged, UnsupportedDump } from '../errors.ts';
import { createCopyRowReader, createCopyRowSkipper, decodeLatin1BytesAsUtf8 } from './copy-text.ts';
import { createFactCollector, type FactCollector, type RowSink } from './fold-facts.ts';
import { createInsertToRowSinkHandler } from './insert-statement.ts';
import {
  createPushReaderFromParser,
  getBytesRead,
  type Input,
  type Parser,
  requireMoreInput,
  waitForMoreInput,
} from './parser.ts';
import type { DumpReader, DumpSummaryAndFacts } from './reading.ts';
import { assertStatementWithinLimits, createStatementJoiner } from './sql-statement.ts';
import {
  parseAttachPartition,
  parseCopyColumns,
  parseCreateTable,
  parseTableKey,
  type TableShape,
  toTableKey,
} from './table-shape.ts';

/**
 * Reads `pg_dump`'s plain SQL to its last line: nothing else shows that the dump is complete. Rows come from `COPY …
 * FROM stdin`, or from `INSERT`s.
 */
export const createPlainDumpReader = (queries: readonly FactQuery[]): DumpReader =>
  createPushReaderFromParser((input) => readSingleDatabaseDump(input, queries));

/** Reads `pg_dumpall` output: several plain SQL dumps in a row. Returns a summary and facts for each database. */
export const createClusterDumpReader = (queries: readonly FactQuery[]): DumpReader<readonly DumpSummaryAndFacts[]> =>
  createPushReaderFromParser((input) => readPgDumpallOutput(input, queries));

const BEGIN = '-- PostgreSQL database dump';
const COMPLETE = '-- PostgreSQL database dump complete';
const CLUSTER_BEGIN = '-- PostgreSQL database cluster dump';
const CLUSTER_COMPLETE = '-- PostgreSQL database cluster dump complete';
/** Matches the only lines allowed after the "dump complete" comment: empty, `--`, or psql's `\unrestrict`. */
const AFTER_COMPLETE = /^(?:--|\\unrestrict \S+)?$/;
const DATA_HEADER = /^-- Data for Name: (.*); Type: TABLE DATA; Schema: (.*); Owner: /;
const VERSION = /^-- Dumped (from database|by pg_dump) version (.*)$/;
/** Matches psql's `\connect` with a simple name, or with `-reuse-previous=on "dbname='a name'"`. */
const CONNECT = /^\\connect (?:-reuse-previous=on "dbname='(.*)'"|"(.*)"|(\S+))$/;

/** The parser's state for the dump of one database. */
interface DumpState {
  readonly queries: readonly FactQuery[];
  readonly shapes: TableShape[];
  readonly parents: Map<string, string>;
  readonly versions: Map<string, string>;
  database: string | null;
  /** The `SET client_encoding` statement, if the encoding is not UTF-8. */
  encoding: string | undefined;
  entries: number;
  complete: boolean;
  /** Collects answers to fact queries. Created at the first table data, when all tables have been declared. */
  folds: FactCollector | undefined;
  readonly onInsert: (sql: string) => void;
}

function* readSingleDatabaseDump(input: Input, queries: readonly FactQuery[]): Parser<DumpSummaryAndFacts> {
  const reading = yield* readUntilDatabaseDumpEnds(input, queries, null);
  while (yield* waitForMoreInput(input)) {
    if (!AFTER_COMPLETE.test(yield* readLine(input))) throw new DumpDamaged('it continues after its last line');
  }
  return { ...reading, summary: { ...reading.summary, bytes: getBytesRead(input) } };
}

function* readPgDumpallOutput(input: Input, queries: readonly FactQuery[]): Parser<readonly DumpSummaryAndFacts[]> {
  const readings: DumpSummaryAndFacts[] = [];
  let database: string | null = null;
  let isOpen = false;
  let isComplete = false;
  while (yield* waitForMoreInput(input)) {
    const line = yield* readLine(input);
    if (line === CLUSTER_BEGIN) isOpen = true;
    if (line === CLUSTER_COMPLETE) [isOpen, isComplete] = [false, true];
    database = parseConnectTarget(line) ?? database;
    if (line !== BEGIN) continue;
    readings.push(yield* readUntilDatabaseDumpEnds(input, queries, database));
    database = null;
  }
  // With `--globals-only` there is no database.
  if (isOpen || (readings.length === 0 && !isComplete)) {
    throw new DumpDamaged(`it ends after ${getBytesRead(input)} bytes, without its last line`);
  }
  return readings;
}

function parseConnectTarget(line: string): string | undefined {
  const [, quoted, named, bare] = CONNECT.exec(decodeLatin1BytesAsUtf8(line)) ?? [];
  // libpq's escapes: a backslash before a quote or a backslash.
  return quoted?.replace(/\\(.)/g, '$1') ?? named?.replaceAll('""', '"') ?? bare;
}

/** Reads up to the line that completes the dump of one database. */
function* readUntilDatabaseDumpEnds(
  input: Input,
  queries: readonly FactQuery[],
  database: string | null,
): Parser<DumpSummaryAndFacts> {
  const start = getBytesRead(input);
  const dump: DumpState = {
    queries,
    database,
    encoding: undefined,
    shapes: [],
    parents: new Map(),
    versions: new Map(),
    entries: 0,
    complete: false,
    folds: undefined,
    onInsert: createInsertToRowSinkHandler((key, columns) => createTableSinkIfQueried(dump, key, columns)),
  };
  const statements = createStatementJoiner();
  while (!dump.complete) {
    if (!(yield* waitForMoreInput(input))) {
      throw new DumpDamaged(`it ends after ${getBytesRead(input)} bytes, without its last line`);
    }
    const line = yield* readLine(input, statements.assertRoomFor);
    if (statements.isEmpty() && consumeNonStatementLine(line, dump)) continue;
    const sql = statements.addLine(line);
    if (sql !== undefined) yield* processDumpStatement(sql, input, dump);
  }
  return summarizePlainDump(dump, getBytesRead(input) - start);
}

function summarizePlainDump(dump: DumpState, dumpSizeBytes: number): DumpSummaryAndFacts {
  const { database, entries, versions } = dump;
  const serverVersion = versions.get('from database') ?? null;
  const dumpVersion = versions.get('by pg_dump') ?? null;
  const summary = { database, createdAt: null, serverVersion, dumpVersion, entries, bytes: dumpSizeBytes };
  return { summary, facts: getOrCreateFactCollector(dump).getFacts() };
}

/** Reads a line as a byte string, without its newline. */
function* readLine(input: Input, assertRoomFor: (bytes: number) => void = assertStatementWithinLimits): Parser<string> {
  let line = '';
  for (;;) {
    const newline = input.bytes.indexOf(10, input.at);
    const end = newline === -1 ? input.bytes.length : newline;
    line += input.bytes.toString('latin1', input.at, end);
    input.at = newline === -1 ? end : end + 1;
    if (newline !== -1) return line;
    assertRoomFor(line.length);
    yield* requireMoreInput(input, 'a line');
  }
}

/** Records what a comment or a psql command says about the dump. Returns false if the line starts a statement. */
function consumeNonStatementLine(line: string, dump: DumpState): boolean {
  if (line === COMPLETE) dump.complete = true;
  if (line.startsWith('\\connect')) {
    // `pg_dump --create` connects to the new database before it creates anything there.
    if (dump.shapes.length > 0) throw new UnsupportedDump('it has several databases');
    dump.database = parseConnectTarget(line) ?? null;
  }
  const [, which, version] = VERSION.exec(line) ?? [];
  if (which !== undefined && version !== undefined) dump.versions.set(which, version);
  const [, table, schema] = DATA_HEADER.exec(decodeLatin1BytesAsUtf8(line)) ?? [];
  if (table !== undefined && schema !== undefined) {
    dump.entries += 1;
    getOrCreateFactCollector(dump).markPresent(toTableKey(schema, table));
  }
  return line === '' || line.startsWith('--') || line.startsWith('\\');
}

function getOrCreateFactCollector(dump: DumpState): FactCollector {
  dump.folds ??= createFactCollector(dump.queries, dump);
  return dump.folds;
}

function* processDumpStatement(sql: string, input: Input, dump: DumpState): Parser<void> {
  if (sql.startsWith('INSERT INTO ')) return dump.onInsert(sql);
  if (sql.startsWith('COPY ') && sql.endsWith(' FROM stdin;'))
    return yield* readCopyRows(decodeLatin1BytesAsUtf8(sql), input, dump);
  if (sql.startsWith('SET standard_conforming_strings = off')) throw new UnsupportedDump('its strings have escapes');
  if (/^SET client_encoding = '(?!UTF8'|SQL_ASCII')/.test(sql)) dump.encoding = sql;
  const text = decodeLatin1BytesAsUtf8(sql);
  const shape = parseCreateTable(text);
  if (shape !== undefined) dump.shapes.push(shape);
  const attached = parseAttachPartition(text);
  if (attached !== undefined) dump.parents.set(attached.child, attached.parent);
}

function* readCopyRows(sql: string, input: Input, dump: DumpState): Parser<void> {
  const sink = createTableSinkIfQueried(dump, parseTableKey(sql.slice('COPY '.length)), () => parseCopyColumns(sql));
  const rows = sink === undefined ? createCopyRowSkipper() : createCopyRowReader(sink.wanted, sink.addRow);
  while (!rows.hasEnded()) {
    yield* requireMoreInput(input, sql);
    input.at += rows.feed(input.bytes.subarray(input.at));
  }
}

function createTableSinkIfQueried(
  dump: DumpState,
  tableKey: string,
  columns?: () => readonly string[],
): RowSink | undefined {
  const sink = getOrCreateFactCollector(dump).createSink(tableKey, columns);
  if (sink === undefined || dump.encoding === undefined) return sink;
  throw new UnsupportedDump(`its text is not UTF-8: ${dump.encoding}`);
}
