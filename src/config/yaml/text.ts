const QUOTED = /"(?:[^"\\\n]|\\.)*"|'(?:[^'\n]|'')*'/;
/** Characters that look like a space, but not to YAML. Web pages and word processors use them. */
const ODD_SPACE = /[\u00a0\u2000-\u200a\u202f\u205f\u3000]/;
const QUOTED_OR_ODD = new RegExp(`${QUOTED.source}|${ODD_SPACE.source}`, 'g');

/** Replaces Unicode spaces outside quotes with plain spaces, one for one, so that error positions stay correct. */
export const replaceUnicodeSpacesOutsideQuotes = (text: string): string =>
  text.replace(/^\ufeff/, '').replace(QUOTED_OR_ODD, (found) => (found.length === 1 ? ' ' : found));

/** Finds values that begin with a typographic quote, which YAML reads as part of the value. */
export function findTypographicQuotes(text: string): { readonly message: string; readonly pos: readonly [number] }[] {
  const found = text.matchAll(/^(?:[^#\n]*?[:,[{-])?[ \t]*([“”„‟‘’‚‛«»])/gm);
  return [...found].map((match) => ({
    message: `${match[1]} is a typographic quote, which YAML does not support: write " or '`,
    pos: [match.index + match[0].length - 1] as const,
  }));
}

/** Finds the first line that is indented with a tab. */
export function findTabIndent(text: string): { readonly message: string; readonly pos: readonly [number] }[] {
  const found = /^ *\t[ \t]*[^\s#]/m.exec(text);
  if (found === null) return [];
  return [{ message: 'this line is indented with a tab: use spaces', pos: [found.index + found[0].indexOf('\t')] }];
}

/** UTF-16 without a byte order mark is read as UTF-8, and then has zero bytes. */
export function findZeroByte(text: string): { readonly message: string; readonly pos: readonly [number] }[] {
  const at = text.indexOf('\0');
  return at === -1 ? [] : [{ message: 'this file has a zero byte, as UTF-16 does: save it as UTF-8', pos: [at] }];
}

/** Whether these rules could change or refuse a value that is written without escapes. */
export const isMisreadUnescaped = (value: string): boolean =>
  ODD_SPACE.test(value) || value.includes('\t') || findTypographicQuotes(value).length > 0;
