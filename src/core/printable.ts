/**
 * Characters that a terminal does not show: control characters (including escape sequences and line ends), and those
 * that change the direction of text. The two joiners are allowed, because some names need them.
 */
const UNSEEN = /(?![\u200c\u200d])[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/gu;

const SHORT: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' };

/** Our own lines are shorter, but answers from others may not be. */
const LONGEST_LINE = 2000;

/** Escapes invisible characters, so that the result is one line. In JSON it is still the same text. */
export const escaped = (line: string): string =>
  line.replace(UNSEEN, (character) => SHORT[character] ?? character.split('').map(codeOf).join(''));

const codeOf = (unit: string): string => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;

/** Like `escaped`, but shortened for people. */
export function printable(line: string): string {
  const text = escaped(line);
  if (text.length <= LONGEST_LINE) return text;
  return `${text.slice(0, LONGEST_LINE)}… (${text.length - LONGEST_LINE} characters more; --json has them)`;
}
