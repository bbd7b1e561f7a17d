import { posix } from 'node:path';

const FENCED_BLOCK = /^[ >]*(`{3,})[^`\n]*\n[^]*?^[ >]*\1`*$/gm;
const CODE_SPAN = /(`+)(?:(?!\n\n)[^])+?\1/g;
/** The target of an inline link or image, of a link definition, or of an HTML tag. */
const LINK_TARGET = /(?<=\]\(|^\[[^\]^\n]+\]: +|<(?:a|img)\b[^>]*\b(?:href|src)=")[^\s)"]+/gm;

/** Keeps the length, so that positions in the result are those in the page. */
const blankOut = (text: string, pattern: RegExp) => text.replace(pattern, (code) => code.replace(/[^\n]/g, ' '));

export interface Link {
  /** As written. */
  readonly target: string;
  readonly offset: number;
  /** From the project's root. */
  readonly path: string;
  /** Without `#`; empty if there is none. */
  readonly anchor: string;
}

/** Lists the links of the page at `file` that stay inside the project. */
export function listLinks(file: string, markdown: string): Link[] {
  const prose = blankOut(blankOut(markdown, FENCED_BLOCK), CODE_SPAN);
  return [...prose.matchAll(LINK_TARGET)]
    .filter(([target]) => !/^[a-z][a-z+]*:/.test(target))
    .map(({ 0: target, index: offset }) => {
      const [relative = '', anchor = ''] = decodeURI(target).split('#');
      const path = relative === '' ? file : posix.join(posix.dirname(file), relative).replace(/\/$/, '');
      return { target, offset, path, anchor };
    });
}

/** GitHub's rule. The site uses it too, so that one anchor works in both places. */
export const slugifyHeading = (text: string): string =>
  text
    .trim()
    .toLowerCase()
    .replace(/[^\p{L}\p{N}_ -]/gu, '')
    .replaceAll(' ', '-');

export function listAnchors(markdown: string): Set<string> {
  const prose = blankOut(markdown, FENCED_BLOCK);
  const anchors = new Set([...prose.matchAll(/<a (?:id|name)="([^"]+)"/g)].map(([, id = '']) => id));
  for (const [, heading = ''] of prose.matchAll(/^#{1,6} +(.+)$/gm)) {
    const slug = slugifyHeading(heading.replace(/\]\([^)]*\)/g, ''));
    let unique = slug;
    for (let count = 1; anchors.has(unique); count += 1) unique = `${slug}-${count}`;
    anchors.add(unique);
  }
  return anchors;
}
