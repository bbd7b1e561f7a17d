/** Programs whose commands we print, and which may have no option to know them by. */
const PROGRAMS = 'ledgerhold|docker|kubectl|helm|systemctl|sudo|aws|npx|cdk|psql|chmod|chown|mkdir';

/**
 * Where a command starts that is not in backticks: at the start of a line, a column or a clause after a colon. It is a
 * known program, a variable's assignment, or up to four plain words and an option. It runs to the end of the line.
 */
const COMMAND_START = new RegExp(
  String.raw`(?<=^ *|: | {2})(?:(?:${PROGRAMS}) |[A-Z_]+=\S|[a-z./][\w./-]*(?: [\w./-]+){0,3} --?[a-zA-Z])|(?<= )ledgerhold [a-z]`,
  'g',
);

/** A word with the spaces before it. Text in backticks counts as one word. */
const WORD = / *(?:`[^`]*`|[^ ])+/g;

const COMMENT = /^ *# /;

/**
 * Wraps lines at spaces, for a terminal of `width` columns. Never breaks a word, text in backticks or a command, so that
 * what is copied still runs; the terminal folds those itself. After a `# comment`, every line of the same block
 * is a command or a comment.
 */
export function wrapLines(lines: readonly string[], width: number): string[] {
  let scriptIndent = Infinity;
  return lines.flatMap((line) => {
    const comment = COMMENT.exec(line)?.[0];
    const indent = line.search(/\S/);
    const isScript = comment !== undefined || (indent >= scriptIndent && !line.startsWith('- ', indent));
    if (comment !== undefined || !isScript) scriptIndent = isScript ? indent : Infinity;
    if (line.length <= width) return [line];
    if (comment !== undefined) return fillLines(line.match(WORD) ?? [], width, comment);
    return isScript ? [line] : fillLines(splitIntoWords(line), width, ' '.repeat(findHangingIndent(line, width)));
  });
}

function splitIntoWords(line: string): string[] {
  const masked = line.replace(/`[^`]*`/g, (quoted) => '`'.repeat(quoted.length));
  const start = masked.search(COMMAND_START);
  if (start === -1) return line.match(WORD) ?? [];
  const prose = line.slice(0, start).trimEnd();
  return [...(prose.match(WORD) ?? []), line.slice(prose.length)];
}

/** Further lines start below a table's last column if that leaves room, or else below the text of a list item. */
function findHangingIndent(line: string, width: number): number {
  const margin = /^ *(?:(?:[-→]|\d+\.) )?/.exec(line)?.[0].length ?? 0;
  const lastColumn = /^.*\S {2,}(?=\S)/.exec(line)?.[0].length;
  if (lastColumn !== undefined && lastColumn <= width / 2) return lastColumn;
  return Math.min(lastColumn === undefined ? margin : margin + 4, Math.floor(width / 2));
}

function fillLines([first = '', ...words]: readonly string[], width: number, prefix: string): string[] {
  const full: string[] = [];
  let line = first;
  for (const word of words) {
    if (line.length + word.length <= width) {
      line += word;
    } else {
      full.push(line);
      // A hash or path may fit only with less indentation.
      const room = width - word.trimStart().length;
      line = (prefix.trim() === '' && room >= 0 ? prefix.slice(0, room) : prefix) + word.trimStart();
    }
  }
  return [...full, line];
}
