/**
 * Characters that a terminal does not show: control characters (including escape sequences and line ends), and those
 * that change the direction of text. The two joiners are allowed, because some names need them.
 */
const INVISIBLE_CHARACTERS = /(?![\u200c\u200d])[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;

const SHORT_ESCAPES: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' };

/** Our own lines are shorter, but responses of external services may not be. */
const MAX_LINE_LENGTH = 2000;

/** Escapes invisible characters, so that the result is one line. In JSON it is still the same text. */
export const escapeInvisible = (line: string): string =>
  line.replace(
    INVISIBLE_CHARACTERS,
    (character) => SHORT_ESCAPES[character] ?? character.split('').map(toUnicodeEscape).join(''),
  );

const toUnicodeEscape = (codeUnit: string): string => `\\u${codeUnit.charCodeAt(0).toString(16).padStart(4, '0')}`;

/** Like `escapeInvisible`, but also truncates a long line for display. */
export function toPrintableLine(line: string): string {
  const text = escapeInvisible(line);
  if (text.length <= MAX_LINE_LENGTH) return text;
  return `${text.slice(0, MAX_LINE_LENGTH)}… (${text.length - MAX_LINE_LENGTH} characters more; --json has them)`;
}
