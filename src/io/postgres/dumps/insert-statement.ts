import { DumpDamaged } from '../errors.ts';
import { escapeCopy, type RowReader, sliceOf, textOfBytes } from './copy-text.ts';
import type { FactFolds, RowSink } from './fold-facts.ts';
import { endOfStatement, type OpenQuote } from './sql-statement.ts';
import { qualifiedKey, splitNames } from './table-shape.ts';

/** An `INSERT` from `pg_dump`. It has only literals. */
interface InsertStatement {
  /** Everything before the rows. It is the same for all rows of a table. */
  readonly head: string;
  readonly key: string;
  /** Empty if the statement has no column names. */
  readonly columns: readonly string[];
  readonly sql: string;
}

const HEAD = /^INSERT INTO ((?:"(?:[^"]|"")+"|[^\s"])+) (?:\((.*?)\) )?(?:OVERRIDING SYSTEM VALUE )?VALUES\s+/;

function insertStatement(sql: string): InsertStatement {
  const [head, table = '', columns = ''] = HEAD.exec(sql) ?? [];
  if (head === undefined) throw new DumpDamaged(`a statement ${sql.slice(0, 60)}`);
  return { head, key: qualifiedKey(textOfBytes(table)), columns: splitNames(textOfBytes(columns)), sql };
}

/** A bracket, a comma, the first quote of a text or of bits, or an unquoted value (numbers, `true`, `NULL`, `DEFAULT`). */
const TOKEN = /\s*(?:([(),;])|B?(')|([^\s,()';]+))/y;

/** The quote that ends a text, or -1. A regular expression would run out of stack on a value of some megabytes. */
function closingQuote(sql: string, from: number): number {
  let at = sql.indexOf("'", from);
  while (at !== -1 && sql[at + 1] === "'") at = sql.indexOf("'", at + 2);
  return at;
}

/** The rows by column number, in COPY's format. */
function* insertedRows({ head, sql }: InsertStatement): Generator<string[]> {
  let row: string[] = [];
  const unreadable = () => new DumpDamaged(`a row that cannot be read in ${head.trim()}`);
  for (let at = head.length; at < sql.length; ) {
    TOKEN.lastIndex = at;
    const token = TOKEN.exec(sql);
    if (token === null) throw unreadable();
    at = TOKEN.lastIndex;
    const [, mark, quote, bare] = token;
    if (mark === '(') row = [];
    if (bare !== undefined) row.push(bareValue(bare));
    if (quote !== undefined) {
      const end = closingQuote(sql, at);
      if (end === -1) throw unreadable();
      row.push(escapeCopy(sql.slice(at, end).replaceAll("''", "'")));
      at = end + 1;
    }
    if (mark === ')') yield row;
  }
}

/** Unquoted values in COPY's format. `pg_dump` writes booleans as words. */
const BARE: Readonly<Record<string, string>> = { NULL: '\\N', true: 't', false: 'f' };

const bareValue = (bare: string): string => BARE[bare] ?? bare;

/** Passes the rows of `INSERT` statements on to the queries that need them. */
export function insertTaker(sinkOf: FactFolds['sink']): (sql: string) => void {
  /** The receiver for the last statement. The next one usually has the same head. */
  let last: { readonly head: string; readonly sink: RowSink | undefined } | undefined;
  return (sql) => {
    const statement = insertStatement(sql);
    const { head, key, columns } = statement;
    if (last?.head !== head) {
      last = { head, sink: columns.length === 0 ? sinkOf(key) : sinkOf(key, () => columns) };
    }
    const { sink } = last;
    if (sink !== undefined) for (const row of insertedRows(statement)) sink.row(row.map(sliceOf));
  };
}

/** `pg_dump` writes two empty lines after a table's last statement. */
const END = ';\n\n\n';

/** Sees only whether a table's `INSERT` statements are complete. */
export function insertRowSkipper(): RowReader {
  // A table without rows has the empty lines alone.
  let last = ';\n';
  const feed = (piece: Buffer) => {
    last = (last + piece.toString('latin1', Math.max(0, piece.length - END.length))).slice(-END.length);
    return piece.length;
  };
  return { feed, ended: () => last === END };
}

/** Reads a table's data that consists of `INSERT` statements, in any pieces. */
export function insertRowReader(take: (sql: string) => void): RowReader {
  const whole = insertRowSkipper();
  let rest = '';
  let lines: string[] = [];
  let quote: OpenQuote = '';
  const readLine = (line: string) => {
    if (lines.length === 0 && line === '') return;
    lines.push(line);
    const end = endOfStatement(line, quote);
    quote = end.quote;
    if (!end.ended) return;
    take(lines.join('\n'));
    lines = [];
  };
  const feed = (piece: Buffer) => {
    const read = (rest + piece.toString('latin1')).split('\n');
    rest = read.pop() ?? '';
    for (const line of read) readLine(line);
    return whole.feed(piece);
  };
  return { feed, ended: () => lines.length === 0 && whole.ended() };
}
