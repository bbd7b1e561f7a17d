import { type Document, isAlias, isMap, isNode, isScalar, isSeq, LineCounter, type Node } from 'yaml';
import { findTabIndent, findTypographicQuotes, findZeroByte, replaceUnicodeSpacesOutsideQuotes } from './text.ts';
import { parseYamlDocument } from './yaml-document.ts';

export type Path = readonly (string | number)[];

/** A problem that the schema does not find. `atKey`: the key is wrong, and not its value. */
export type PathProblem = readonly [path: Path, message: string, options?: { readonly atKey: boolean }];

/** A problem in a config, with its position and a suggestion. */
export interface ConfigProblem {
  readonly file: string;
  /** Counted from 1. */
  readonly line: number;
  readonly column: number;
  /** Such as `nodes[0].protocol`; empty for the whole file. */
  readonly path: string;
  /** The value as JSON. Absent if it is missing or could be a secret. */
  readonly value?: string;
  readonly message: string;
  /** The valid key or value that was probably meant. */
  readonly nearest?: string;
}

/** A parsed file with the position of each value. */
export interface SourceMap {
  readonly file: string;
  readonly root: unknown;
  /** Problems with the text itself, such as invalid YAML or a repeated key. */
  readonly syntax: readonly ConfigProblem[];
  getValue(path: Path): unknown;
  /** The value as JSON, with at most 60 characters. Undefined if it is missing, an object, or could be a secret. */
  formatValue(path: Path): string | undefined;
  /** Line and column, from 1, of a value or its key. For a missing value, the position of its parent. */
  locate(path: Path, atKey: boolean): { readonly line: number; readonly column: number };
}

const MAYBE_SECRET = /secret|password|token|key|url|auth|rpc/i;
/** Secrets that people sometimes write by mistake: an age identity, a PEM, an address with a password. */
const SURELY_SECRET = /AGE-SECRET-KEY|PRIVATE KEY|:\/\/[^/\s]*:[^/\s]*@/i;

export function parseWithSourceMap(file: string, rawText: string): SourceMap {
  const text = replaceUnicodeSpacesOutsideQuotes(rawText);
  const lines = new LineCounter();
  const { document, problems } = parseYamlDocument(text, lines);
  // Typographic quotes, tabs and zero bytes cause misleading parser errors, so report them instead of those errors.
  const typed = [...findZeroByte(text), ...findTypographicQuotes(text), ...findTabIndent(text)];
  const syntax = (typed.length > 0 ? typed : problems).map(({ message, pos }) => {
    const at = lines.linePos(pos[0]);
    return { file, line: at.line, column: at.col, path: '', message };
  });
  const root: unknown = syntax.length > 0 ? undefined : document.toJS({ maxAliasCount: -1 });
  const getValue = (path: Path) =>
    path.reduce<unknown>((value, part) => (isRecord(value) ? value[part] : undefined), root);
  return {
    file,
    root,
    syntax,
    getValue,
    formatValue: (path) => formatValue(path, getValue(path)),
    locate: (path, atKey) => {
      const { line, col } = lines.linePos(findOffsetOfNearestExistingPath(document, path, atKey));
      return { line: Math.max(line, 1), column: Math.max(col, 1) };
    },
  };
}

const isRecord = (value: unknown): value is Record<string | number, unknown> =>
  typeof value === 'object' && value !== null;

function formatValue(path: Path, value: unknown): string | undefined {
  if (value === undefined || isRecord(value)) return undefined;
  if (path.some((part) => MAYBE_SECRET.test(String(part)))) return undefined;
  const json = JSON.stringify(value);
  if (SURELY_SECRET.test(json)) return undefined;
  return json.length > 60 ? `${json.slice(0, 57)}…` : json;
}

/** Offset of the deepest part of `path` that exists. */
function findOffsetOfNearestExistingPath(document: Document, path: Path, atKey: boolean): number {
  let node: unknown = document.contents;
  let offset = getStartOffset(node) ?? 0;
  for (const [depth, part] of path.entries()) {
    const container: unknown = isAlias(node) ? node.resolve(document) : node;
    const pair = isMap(container) ? container.items.find(({ key }) => formatYamlKey(key) === String(part)) : undefined;
    if (pair === undefined && !isSeq(container)) return offset;
    if (pair !== undefined) offset = getStartOffset(pair.key) ?? offset;
    node = pair === undefined && isSeq(container) ? container.items[Number(part)] : pair?.value;
    if (!(atKey && depth === path.length - 1)) offset = getStartOffset(node) ?? offset;
  }
  return offset;
}

const formatYamlKey = (key: unknown): string => String(isScalar(key) ? key.value : key);

const getStartOffset = (node: unknown): number | undefined => (isNode(node) ? (node as Node).range?.[0] : undefined);
