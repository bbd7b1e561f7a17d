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
  for (let at = 0; at < line.length; ) {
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
