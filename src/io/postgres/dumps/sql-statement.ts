import { MAX_DUMP_STATEMENT_BYTES, MAX_DUMP_STATEMENT_LINES } from '#core/parsing/input-limits.ts';
import { UnsupportedDump } from '../errors.ts';

/** The quote that is open at the end of a line: none, a quote character, or the tag of a dollar-quoted text. */
export type OpenQuote = string;

/** Matches a quote, a semicolon, a comment start or a dollar-quote tag. A dollar inside a name does not count. */
const MARK = /['";]|--|(?<![\w$\x80-\xff])\$(?:[A-Za-z_\x80-\xff][\w\x80-\xff]*)?\$/g;

/** Whether a statement ends with this line of SQL. Does not support backslash escapes and block comments. */
export function scanStatementEnd(
  line: string,
  quoteOpenAtLineStart: OpenQuote,
): { readonly quote: OpenQuote; readonly ended: boolean } {
  let quote = quoteOpenAtLineStart;
  let ended = false;
  for (let at = 0; at < line.length;) {
    if (quote !== '') {
      const close = line.indexOf(quote, at);
      if (close === -1) return { quote, ended: false };
      at = close + quote.length;
      quote = '';
      continue;
    }
    MARK.lastIndex = at;
    const mark = MARK.exec(line);
    // If more SQL follows a semicolon, as in `BEGIN ATOMIC`, the statement continues.
    if (mark === null || mark[0] === '--') return { quote, ended: ended && line.slice(at, mark?.index).trim() === '' };
    ended = mark[0] === ';';
    quote = ended ? '' : mark[0];
    at = mark.index + mark[0].length;
  }
  return { quote, ended };
}

/** Throws `UnsupportedDump` if what was read of a statement or value is beyond the limits, so that it cannot fill the memory. */
export function assertStatementWithinLimits(bytes: number, lines = 1): void {
  if (bytes <= MAX_DUMP_STATEMENT_BYTES && lines <= MAX_DUMP_STATEMENT_LINES) return;
  const limit =
    lines > MAX_DUMP_STATEMENT_LINES ? `${MAX_DUMP_STATEMENT_LINES} lines` : `${MAX_DUMP_STATEMENT_BYTES} bytes`;
  throw new UnsupportedDump(`it has a statement or value of more than ${limit}`, DUMP_AGAIN_REMEDY);
}

export const DUMP_AGAIN_REMEDY = 'Restore it into an empty database, and dump that with `pg_dump -Fc`.';

/** Joins lines into statements. */
export function createStatementJoiner() {
  let lines: string[] = [];
  let bytes = 0;
  let quote: OpenQuote = '';
  return {
    isEmpty: () => lines.length === 0,
    /** Throws if the statement is too long with a further line of this length, which may be incomplete. */
    assertRoomFor: (lineBytes: number) => assertStatementWithinLimits(bytes + lineBytes, lines.length + 1),
    /** Returns the statement if this line ends it. */
    addLine(line: string): string | undefined {
      bytes += line.length + 1;
      assertStatementWithinLimits(bytes - 1, lines.push(line));
      const end = scanStatementEnd(line, quote);
      quote = end.quote;
      if (!end.ended) return undefined;
      const statement = lines.join('\n');
      lines = [];
      bytes = 0;
      return statement;
    },
  };
}
