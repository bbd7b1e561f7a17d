import { printParseErrorCode, visit } from 'jsonc-parser';
import type * as z from 'zod';
import { tryOrUndefined } from '../errors.ts';
import { MAX_JSON_DEPTH } from './input-limits.ts';

/**
 * Parses JSON, or returns undefined if the input is none or is nested too deeply. The parser's error is dropped on
 * purpose: it quotes the input, which may contain private keys. `fatal`: bytes must be valid UTF-8.
 */
export function tryParseJson(input: string | Uint8Array | ArrayBuffer | undefined, { fatal = false } = {}): unknown {
  try {
    const text = typeof input === 'string' ? input : new TextDecoder('utf-8', { fatal }).decode(input);
    return findTooDeepOffset(text) === undefined ? JSON.parse(text) : undefined;
  } catch {
    return undefined;
  }
}

/** Says where and why `tryParseJson` refuses its input, such as `line 3, column 7: a value is expected`. Quotes nothing. */
export function describeJsonError(input: string | Uint8Array): string {
  const text = typeof input === 'string' ? input : new TextDecoder().decode(input);
  const { offset, reason } = findFirstError(text);

  let line = 1;
  let lineStart = 0;
  for (let at = text.indexOf('\n'); at !== -1 && at < offset; at = text.indexOf('\n', at + 1)) {
    line += 1;
    lineStart = at + 1;
  }
  return `line ${line}, column ${offset - lineStart + 1}: ${reason}`;
}

/** Like `JSON.parse`, but its `SyntaxError` has a position, and quotes nothing. */
export function parseJsonText(text: string): unknown {
  const value = tryParseJson(text);
  if (value === undefined) throw new SyntaxError(`it is not JSON: ${describeJsonError(text)}`);
  return value;
}

interface JsonError {
  readonly offset: number;
  readonly reason: string;
}

function findFirstError(text: string): JsonError {
  const tooDeep = findTooDeepOffset(text);
  if (tooDeep !== undefined) return { offset: tooDeep, reason: `it is nested more than ${MAX_JSON_DEPTH} levels deep` };

  // The decoder puts this character in the place of invalid bytes.
  const replaced = text.indexOf('\ufffd');
  const isEncodingError = replaced === 0 || (replaced > 0 && tryParseJson(text) !== undefined);
  return isEncodingError ? { offset: replaced, reason: 'UTF-8 is expected' } : findSyntaxError(text);
}

function findTooDeepOffset(text: string): number | undefined {
  let depth = 0;
  for (let at = 0; at < text.length; at += 1) {
    const character = text[at];
    if (character === '"') at = findClosingQuote(text, at);
    else if (character === ']' || character === '}') depth -= 1;
    else if ((character === '[' || character === '{') && ++depth > MAX_JSON_DEPTH) return at;
  }
  return undefined;
}

/** The offset of the quote that closes a string, or else the end of the text. */
function findClosingQuote(text: string, openingQuote: number): number {
  for (let at = text.indexOf('"', openingQuote + 1); at !== -1; at = text.indexOf('"', at + 1)) {
    let backslashes = 0;
    while (text[at - backslashes - 1] === '\\') backslashes += 1;
    if (backslashes % 2 === 0) return at;
  }
  return text.length;
}

const SYNTAX_ERRORS: Partial<Record<ReturnType<typeof printParseErrorCode>, string>> = {
  PropertyNameExpected: 'a name in double quotes is expected',
  ValueExpected: 'a value is expected',
  ColonExpected: 'a colon is expected',
  CommaExpected: 'a comma is expected',
  CloseBraceExpected: 'a comma or } is expected',
  CloseBracketExpected: 'a comma or ] is expected',
  EndOfFileExpected: 'the end of the file is expected',
  InvalidSymbol: 'text must be in double quotes',
  InvalidCommentToken: 'comments are not allowed',
  InvalidEscapeCharacter: 'a backslash in text must be doubled',
  UnexpectedEndOfString: 'a closing quote is expected',
};

/** Finds the first error of invalid JSON. `JSON.parse` gives no position for an unexpected token, the commonest one. */
function findSyntaxError(text: string): JsonError {
  let found: JsonError = { offset: 0, reason: 'a value is expected' };
  const onError = (code: Parameters<typeof printParseErrorCode>[0], offset: number): never => {
    const reason = SYNTAX_ERRORS[printParseErrorCode(code)] ?? 'this value is invalid';
    found = { offset, reason: offset < text.length ? reason : 'it ends too early' };
    // The parser would continue, and could nest deeper than the limit allows.
    throw new SyntaxError(reason);
  };
  tryOrUndefined(() => visit(text, { onError }, { disallowComments: true }), SyntaxError);
  return found;
}

/** Whether a value is a JSON object: neither null nor an array. */
export const isObject = (value: unknown): value is object =>
  typeof value === 'object' && value !== null && !Array.isArray(value);

type DeepReadonly<T> = T extends string | number | boolean | null | undefined
  ? T
  : unknown extends T
    ? T
    : { readonly [K in keyof T]: DeepReadonly<T[K]> };

/** The type of a JSON result, from its schema. */
export type Json<Schema extends z.ZodType> = DeepReadonly<z.input<Schema>>;
