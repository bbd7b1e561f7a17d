import { BadPostgresSource } from '#core/parsing/postgres-source.ts';
import { maskCommand } from '#core/text/mask-command.ts';

/** A part of a word: in single quotes, in double quotes, after a backslash, or unquoted. */
const WORD_PART = /'([^']*)'|"((?:[^"\\]|\\.)*)"|\\(.)|([^\s'"\\]+)/gs;

/**
 * Splits a command into words like a shell, with quotes and backslashes. Expands and runs nothing. Unlike a shell, the
 * package `shlex` keeps the backslash of `\$` in double quotes, which would change a command such as `sh -c "kill \$PID"`.
 */
export function splitShellWords(command: string): string[] {
  const words: string[] = [];
  let end = 0;
  for (const match of command.matchAll(WORD_PART)) {
    const [part, single, double, escaped, bare] = match;
    const gap = command.slice(end, match.index);
    if (gap.trim() !== '') break;
    if (words.length === 0 || gap !== '') words.push('');
    words.push((words.pop() ?? '') + (single ?? double?.replace(/\\(["\\$`])/g, '$1') ?? escaped ?? bare ?? ''));
    end = match.index + part.length;
  }
  if (words.length > 0 && command.slice(end).trim() === '') return words;
  throw new BadPostgresSource(
    `the command ${maskCommand(command)} cannot be split into words`,
    'Close each quote. Write via as in a shell, such as docker exec -i NAME.',
  );
}
