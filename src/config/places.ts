import {
  type Document,
  isAlias,
  isMap,
  isNode,
  isScalar,
  isSeq,
  LineCounter,
  type Node,
  parseDocument,
  visit,
} from 'yaml';
import type { Path, Problem } from './problems.ts';
import { tabs, typographicQuotes, withPlainSpaces } from './text.ts';

/** A parsed file with the position of each value. */
export interface Places {
  readonly file: string;
  readonly root: unknown;
  /** Problems with the text itself, such as invalid YAML or a repeated key. */
  readonly syntax: readonly Problem[];
  valueAt(path: Path): unknown;
  /** The value as JSON, with at most 60 characters. Undefined if it is missing, an object, or could be a secret. */
  shown(path: Path): string | undefined;
  /** Line and column, from 1, of a value or its key. For a missing value, the position of its parent. */
  locate(path: Path, atKey: boolean): { readonly line: number; readonly column: number };
}

const MAYBE_SECRET = /secret|password|token|key|url|auth|rpc/i;
/** Secrets that people sometimes write by mistake: an age identity, a PEM, an address with a password. */
const SURELY_SECRET = /AGE-SECRET-KEY|PRIVATE KEY|:\/\/[^/\s]*:[^/\s]*@/i;

export function readPlaces(file: string, given: string): Places {
  const text = withPlainSpaces(given);
  const lines = new LineCounter();
  const document = parseDocument(text, { lineCounter: lines });
  // Report only these characters, because they cause other errors.
  const typed = [...typographicQuotes(text), ...tabs(text)];
  const syntax = (typed.length > 0 ? typed : [...document.errors, ...danglingAliases(document)]).map(
    ({ message, pos }) => {
      const at = lines.linePos(pos[0]);
      return { file, line: at.line, column: at.col, path: '', message: firstLine(message) };
    },
  );
  const root: unknown = syntax.length > 0 ? undefined : document.toJS();
  const valueAt = (path: Path) =>
    path.reduce<unknown>((value, part) => (isRecord(value) ? value[part] : undefined), root);
  return {
    file,
    root,
    syntax,
    valueAt,
    shown: (path) => shown(path, valueAt(path)),
    locate: (path, atKey) => {
      const { line, col } = lines.linePos(offsetOf(document, path, atKey));
      return { line: Math.max(line, 1), column: Math.max(col, 1) };
    },
  };
}

/** Aliases without an anchor before them. The parser would throw for them later, without a position. */
function danglingAliases(document: Document): { message: string; pos: readonly [number] }[] {
  const dangling: { message: string; pos: readonly [number] }[] = [];
  visit(document, {
    Alias: (_key, alias) => {
      if (alias.resolve(document) !== undefined) return;
      dangling.push({ message: `there is no anchor &${alias.source} before this alias`, pos: [start(alias) ?? 0] });
    },
  });
  return dangling;
}

/** Removes the parser's own picture of the position. */
const firstLine = (message: string): string => message.split('\n')[0]?.replace(/ at line \d+, column \d+:?$/, '') ?? '';

const isRecord = (value: unknown): value is Record<string | number, unknown> =>
  typeof value === 'object' && value !== null;

function shown(path: Path, value: unknown): string | undefined {
  if (value === undefined || isRecord(value)) return undefined;
  if (path.some((part) => MAYBE_SECRET.test(String(part)))) return undefined;
  const json = JSON.stringify(value);
  if (SURELY_SECRET.test(json)) return undefined;
  return json.length > 60 ? `${json.slice(0, 57)}…` : json;
}

/** Offset of the deepest part of `path` that exists. */
function offsetOf(document: Document, path: Path, atKey: boolean): number {
  let node: unknown = document.contents;
  let offset = start(node) ?? 0;
  for (const [depth, part] of path.entries()) {
    const container: unknown = isAlias(node) ? node.resolve(document) : node;
    const pair = isMap(container) ? container.items.find(({ key }) => keyText(key) === String(part)) : undefined;
    if (pair === undefined && !isSeq(container)) return offset;
    if (pair !== undefined) offset = start(pair.key) ?? offset;
    node = pair === undefined && isSeq(container) ? container.items[Number(part)] : pair?.value;
    if (!(atKey && depth === path.length - 1)) offset = start(node) ?? offset;
  }
  return offset;
}

const keyText = (key: unknown): string => String(isScalar(key) ? key.value : key);

const start = (node: unknown): number | undefined => (isNode(node) ? (node as Node).range?.[0] : undefined);
