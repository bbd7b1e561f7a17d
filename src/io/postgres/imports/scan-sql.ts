import { createCopyRowSkipper, decodeLatin1BytesAsUtf8, type RowReader } from '../dumps/copy-text.ts';
import { type OpenQuote, scanStatementEnd } from '../dumps/sql-statement.ts';
import { DumpDamaged, UnsupportedDump } from '../errors.ts';

/** A part of a plain dump. Texts are byte strings. `rows` follow their COPY, and are valid until the next part. */
export type SqlPart =
  | { readonly kind: 'comment' | 'psql' | 'statement'; readonly text: string }
  | { readonly kind: 'rows'; readonly bytes: Buffer };

export const DUMP_AGAIN_REMEDY = 'Restore it into an empty database, and dump that with `pg_dump -Fc`.';

/** No statement is this long. Do not wait for the end of a longer one. */
const MAX_STATEMENT_BYTES = 256 * 2 ** 20;

/** Splits plain SQL. Fails with `UnsupportedDump` or `DumpDamaged`. */
export async function* splitPlainDumpIntoParts(source: AsyncIterable<Uint8Array>): AsyncGenerator<SqlPart, void> {
  let line = '';
  let statement = '';
  let quote: OpenQuote = '';
  let rows: RowReader | undefined;
  for await (const chunk of source) {
    const bytes = Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length);
    for (let at = 0; at < bytes.length; ) {
      if (rows !== undefined) {
        const size = rows.feed(bytes.subarray(at));
        yield { kind: 'rows', bytes: bytes.subarray(at, at + size) };
        at += size;
        if (rows.hasEnded()) rows = undefined;
        continue;
      }
      const newline = bytes.indexOf(10, at);
      line += bytes.toString('latin1', at, newline === -1 ? bytes.length : newline);
      if (line.length + statement.length > MAX_STATEMENT_BYTES) {
        throw new UnsupportedDump(`it has a statement of more than ${MAX_STATEMENT_BYTES} bytes`, DUMP_AGAIN_REMEDY);
      }
      if (newline === -1) break;
      at = newline + 1;
      if (statement === '' && line.startsWith('\\')) yield { kind: 'psql', text: line };
      else if (statement === '' && line.startsWith('--')) yield { kind: 'comment', text: line };
      else if (statement !== '' || line.trim() !== '') {
        const end = scanStatementEnd(line, quote);
        quote = end.quote;
        statement += `${line}\n`;
        if (end.ended) {
          assertNoPsqlCommand(statement);
          yield { kind: 'statement', text: statement };
          if (isCopyStatement(statement)) rows = createCopyRowSkipper();
          statement = '';
        }
      }
      line = '';
    }
  }
  if (rows !== undefined || statement !== '' || line !== '') throw new DumpDamaged('it ends without its last line');
}

export const isCopyStatement = (statement: string): boolean =>
  statement.startsWith('COPY ') && statement.endsWith(' FROM stdin;\n');

/** Matches what psql treats as a string literal, a quoted name or a comment. */
const QUOTED =
  /(?<![\w$])[Ee]'[^'\\]*(?:(?:\\.|'')[^'\\]*)*'|'[^']*'|"[^"]*"|--[^\n]*|(?<![\w$\x80-\xff])(\$(?:[A-Za-z_\x80-\xff][\w\x80-\xff]*)?\$).*?\1/gs;

/** A restore may pass the SQL through psql, which runs a command after a backslash anywhere outside quotes. */
function assertNoPsqlCommand(statement: string): void {
  if (/[\\'"]|\/\*/.test(statement.replaceAll(QUOTED, ' '))) throw createUnexpectedSqlError(statement);
}

/** The message quotes only the leading keywords, because the rest of the statement may be user data. */
export const createUnexpectedSqlError = (sqlText: string): Error =>
  new UnsupportedDump(
    `it has SQL that pg_dump does not write there: ${decodeLatin1BytesAsUtf8(/^\S*(?: [A-Z]{2,})*/.exec(sqlText)?.[0] ?? '').slice(0, 60)} …`,
    `Give the dump as pg_dump wrote it. Or: ${DUMP_AGAIN_REMEDY}`,
  );
