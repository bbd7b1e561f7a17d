import { DumpDamaged } from '../errors.ts';
import { decodeLatin1BytesAsUtf8, escapeCopy, type RowReader, toSlice } from './copy-text.ts';
import type { FactCollector, RowSink } from './fold-facts.ts';
import { createStatementJoiner } from './sql-statement.ts';
import { parseIdentifierList, parseTableKey } from './table-shape.ts';

/** Everything before the rows of an `INSERT`. It is the same for all rows of a table. */
const HEAD = /^INSERT INTO ((?:"(?:[^"]|"")+"|[^\s"])+) (?:\((.*?)\) )?(?:OVERRIDING SYSTEM VALUE )?VALUES\s+/;

/** A bracket, a comma, the first quote of a text or of bits, or an unquoted value (numbers, `true`, `NULL`, `DEFAULT`). */
const TOKEN = /\s*(?:([(),;])|B?(')|([^\s,()';]+))/y;

/** Returns the index of a string literal's closing quote, or -1. A regex would overflow the stack on megabytes. */
function findClosingQuote(sql: string, startIndex: number): number {
  let at = sql.indexOf("'", startIndex);
  while (at !== -1 && sql[at + 1] === "'") at = sql.indexOf("'", at + 2);
  return at;
}

/** Yields each row as an array of values in COPY's format. `pg_dump` writes only literals. */
function* parseInsertedRows(head: string, sql: string): Generator<string[]> {
  let row: string[] = [];
  const createMalformedInsertError = () => new DumpDamaged(`a row that cannot be read in ${head.trim()}`);
  for (let at = head.length; at < sql.length;) {
    TOKEN.lastIndex = at;
    const token = TOKEN.exec(sql);
    if (token === null) throw createMalformedInsertError();
    at = TOKEN.lastIndex;
    const [, mark, quote, bare] = token;
    if (mark === '(') row = [];
    if (bare !== undefined) row.push(COPY_VALUE_BY_SQL_KEYWORD[bare] ?? bare);
    if (quote !== undefined) {
      const end = findClosingQuote(sql, at);
      if (end === -1) throw createMalformedInsertError();
      row.push(escapeCopy(sql.slice(at, end).replaceAll("''", "'")));
      at = end + 1;
    }
    if (mark === ')') yield row;
  }
}

/** Maps unquoted SQL keywords in an INSERT to the same values in COPY's text format. */
const COPY_VALUE_BY_SQL_KEYWORD: Readonly<Record<string, string>> = { NULL: '\\N', true: 't', false: 'f' };

/** Passes the rows of `INSERT` statements on to the queries that need them. */
export function createInsertToRowSinkHandler(createSink: FactCollector['createSink']): (sql: string) => void {
  /** The sink for the previous statement. The next statement usually has the same head. */
  let last: { readonly head: string; readonly sink: RowSink | undefined } | undefined;
  return (sql) => {
    const [head, table = '', columnList = ''] = HEAD.exec(sql) ?? [];
    if (head === undefined) throw new DumpDamaged(`a statement ${sql.slice(0, 60)}`);
    if (last?.head !== head) {
      const key = parseTableKey(decodeLatin1BytesAsUtf8(table));
      const columns = parseIdentifierList(decodeLatin1BytesAsUtf8(columnList));
      last = { head, sink: columns.length === 0 ? createSink(key) : createSink(key, () => columns) };
    }
    const { sink } = last;
    if (sink !== undefined) for (const row of parseInsertedRows(head, sql)) sink.addRow(row.map(toSlice));
  };
}

/** `pg_dump` writes two empty lines after a table's last statement. */
const END = ';\n\n\n';

/** Returns a reader that only checks that a table's `INSERT` statements are complete. */
export function createInsertRowSkipper(): RowReader {
  // Starts as if a statement had just ended, so that a table without rows (only two empty lines) counts as complete.
  let trailingText = ';\n';
  const feed = (chunk: Buffer) => {
    trailingText = (trailingText + chunk.toString('latin1', Math.max(0, chunk.length - END.length))).slice(-END.length);
    return chunk.length;
  };
  return { feed, hasEnded: () => trailingText === END };
}

/** Returns a reader for table data that consists of `INSERT` statements. Chunks may be split anywhere. */
export function createInsertRowReader(onStatement: (sql: string) => void): RowReader {
  const skipper = createInsertRowSkipper();
  let rest = '';
  const statements = createStatementJoiner();
  const feed = (chunk: Buffer) => {
    const lines = chunk.toString('latin1').split('\n');
    lines[0] = rest + lines[0];
    rest = lines.pop() ?? '';
    for (const line of lines) {
      const sql = statements.isEmpty() && line === '' ? undefined : statements.addLine(line);
      if (sql !== undefined) onStatement(sql);
    }
    statements.assertRoomFor(rest.length);
    return skipper.feed(chunk);
  };
  return { feed, hasEnded: () => statements.isEmpty() && skipper.hasEnded() };
}
