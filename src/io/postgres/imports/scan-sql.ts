import { createCopyRowSkipper, decodeLatin1BytesAsUtf8, type RowReader } from '../dumps/copy-text.ts';
import { createStatementJoiner, DUMP_AGAIN_REMEDY } from '../dumps/sql-statement.ts';
import { DumpDamaged, UnsupportedDump } from '../errors.ts';

/** A part of a plain dump. Texts are byte strings. `rows` follow their COPY, and are valid until the next part. */
export type SqlPart =
  | { readonly kind: 'comment' | 'psql' | 'statement'; readonly text: string }
  | { readonly kind: 'rows'; readonly bytes: Buffer };

/** Splits plain SQL. Fails with `UnsupportedDump` or `DumpDamaged`. */
export async function* splitPlainDumpIntoParts(source: AsyncIterable<Uint8Array>): AsyncGenerator<SqlPart, void> {
  let line = '';
  const statements = createStatementJoiner();
  let rows: RowReader | undefined;
  for await (const chunk of source) {
    const bytes = Buffer.from(chunk.buffer, chunk.byteOffset, chunk.length);
    for (let at = 0; at < bytes.length;) {
      if (rows !== undefined) {
        const size = rows.feed(bytes.subarray(at));
        yield { kind: 'rows', bytes: bytes.subarray(at, at + size) };
        at += size;
        if (rows.hasEnded()) rows = undefined;
        continue;
      }
      const newline = bytes.indexOf(10, at);
      line += bytes.toString('latin1', at, newline === -1 ? bytes.length : newline);
      statements.assertRoomFor(line.length);
      if (newline === -1) break;
      at = newline + 1;
      const isBetween = statements.isEmpty();
      if (isBetween && line.startsWith('\\')) yield { kind: 'psql', text: line };
      else if (isBetween && line.startsWith('--')) yield { kind: 'comment', text: line };
      else if (!isBetween || line.trim() !== '') {
        const sql = statements.addLine(line);
        if (sql !== undefined) {
          const text = `${sql}\n`;
          assertNoPsqlCommand(text);
          yield { kind: 'statement', text };
          if (isCopyStatement(text)) rows = createCopyRowSkipper();
        }
      }
      line = '';
    }
  }
  if (rows !== undefined || !statements.isEmpty() || line !== '')
    throw new DumpDamaged('it ends without its last line');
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
