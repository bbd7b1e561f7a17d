/**
 * Characters that a terminal does not show: control characters, line ends, and those that change the direction of text.
 */
const INVISIBLE_CHARACTERS = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/u;

/** Quotes `text` as one word for a POSIX shell, on one line. */
export function quoteShellArg(text: string): string {
  // In zsh, a leading = stands for a program's path.
  if (/^[A-Za-z0-9_/.:@%+,-][A-Za-z0-9_/.:@%+=,-]*$/.test(text)) return text;
  if (INVISIBLE_CHARACTERS.test(text)) return quoteWithPrintf(text);
  return `'${text.replaceAll("'", `'\\''`)}'`;
}

/** Like `quoteShellArg`, for paths: a path that begins with `-` is not taken for an option. */
export const quoteShellPath = (path: string): string => quoteShellArg(path.startsWith('-') ? `./${path}` : path);

/** Writes the text with `printf`, and invisible characters as octal bytes. */
function quoteWithPrintf(text: string): string {
  // `$(…)` drops line ends at the end, so add them afterwards.
  const kept = text.replace(/\n+$/, '');
  const lineEnds = text.slice(kept.length);
  const format = Array.from(kept, (character, at) => {
    // `printf` would take a format that begins with `-` for an option.
    const isOption = at === 0 && character === '-';
    if (INVISIBLE_CHARACTERS.test(character) || character === "'" || isOption) return toOctalEscapes(character);
    return character === '%' || character === '\\' ? character.repeat(2) : character;
  });
  return `"$(printf '${format.join('')}')"${lineEnds === '' ? '' : `'${lineEnds}'`}`;
}

const toOctalEscapes = (character: string): string =>
  Array.from(new TextEncoder().encode(character), (byte) => `\\${byte.toString(8).padStart(3, '0')}`).join('');
