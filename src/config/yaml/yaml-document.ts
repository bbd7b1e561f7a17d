import {
  Composer,
  CST,
  Document,
  isAlias,
  isCollection,
  isMap,
  isNode,
  isPair,
  isScalar,
  Lexer,
  type LineCounter,
  type Node,
  Parser,
  visit,
} from 'yaml';
import { parseAccountId } from '#core/aws/partitions.ts';
import { MAX_CONFIG_DEPTH, MAX_CONFIG_VALUES, MAX_EXPANDED_CONFIG_VALUES } from '#core/parsing/input-limits.ts';

/** A problem with the text of a config. `pos` begins with its offset. */
export interface TextProblem {
  readonly message: string;
  readonly pos: readonly [number, ...number[]];
}

const TOO_DEEP = `this is nested more than ${MAX_CONFIG_DEPTH} levels deep`;
const TOO_MANY = `the config has more than ${MAX_CONFIG_VALUES} keys and values`;

/** Parses one YAML document within the limits of a config. Without problems, its aliases are safe to expand. */
export function parseYamlDocument(text: string, lines: LineCounter): { document: Document; problems: TextProblem[] } {
  const tokens = readTokens(text, lines);
  if (!Array.isArray(tokens)) return { document: new Document(), problems: [tokens] };
  // The library's own search for repeated keys takes quadratic time.
  const composer = new Composer({ merge: true, uniqueKeys: false, logLevel: 'error' });
  const [document = new Document(), ...others] = composer.compose(tokens, true, text.length);
  const second = others.find(({ contents }) => !isScalar(contents) || contents.value !== null);
  const fences = document.errors.length === 0 ? [] : findMarkdownFences(text);
  if (fences.length > 0) return { document, problems: fences };
  const problems: TextProblem[] = [...document.errors, ...findNodeProblems(document)];
  if (second !== undefined) problems.push({ message: 'a second document begins here: write one', pos: second.range });
  if (problems.length === 0) normalizeAccountIds(document);
  return { document, problems };
}

const findMarkdownFences = (text: string): TextProblem[] =>
  Array.from(text.matchAll(/^[ \t]*(?:`{3,}|~{3,})[\w \t]*$/gm), ({ index }) => ({
    message: 'this is a Markdown code fence, not YAML: remove the line',
    pos: [index],
  }));

/** Reads account ids from the source text, because YAML takes an unquoted one for a number and drops its leading zeros. */
function normalizeAccountIds(document: Document): void {
  visit(document, {
    Pair: (_, { key, value }) => {
      if (isScalar(key) && key.value === 'account' && isScalar(value))
        value.value = parseAccountId(value.source ?? '') ?? value.value;
    },
  });
}

const COUNTED_TOKENS: readonly unknown[] = [
  'scalar',
  'single-quoted-scalar',
  'double-quoted-scalar',
  'alias',
  'flow-seq-start',
  'flow-map-start',
];

/** A value has a few tokens around it, for its indentation, punctuation and comment. */
const MAX_TOKENS = 6 * MAX_CONFIG_VALUES;

/** The offset at which the text has too many values. Keeps no token, so a refusal needs little memory. */
function findExcessOffset(text: string): number | undefined {
  let offset = 0;
  let tokens = 0;
  let values = 0;
  let commas = 0;
  for (const source of new Lexer().lex(text)) {
    const type = CST.tokenType(source);
    if (COUNTED_TOKENS.includes(type)) values += 1;
    if (type === 'comma') commas += 1;
    if (Math.max(values, commas) > MAX_CONFIG_VALUES || ++tokens > MAX_TOKENS) return offset;
    if (!MARKERS.includes(source)) offset += source.length;
  }
  return undefined;
}

/** What the lexer yields that is not in the text. */
const MARKERS: readonly string[] = [CST.DOCUMENT, CST.FLOW_END, CST.SCALAR];

/** Stops at a limit, before the parser has filled the memory or the stack. */
function readTokens(text: string, lines: LineCounter): CST.Token[] | TextProblem {
  lines.addNewLine(0);
  const excess = findExcessOffset(text);
  if (excess !== undefined) {
    for (const { index } of text.slice(0, excess).matchAll(/\n/g)) lines.addNewLine(index + 1);
    return { message: TOO_MANY, pos: [excess] };
  }
  const parser = new Parser(lines.addNewLine);
  const tokens: CST.Token[] = [];
  for (const source of new Lexer().lex(text)) {
    const { offset } = parser;
    tokens.push(...parser.next(source));
    // The stack also has the document and the current scalar. `findNodeProblems` counts exactly.
    if (parser.stack.length > MAX_CONFIG_DEPTH + 2) return { message: TOO_DEEP, pos: [offset] };
  }
  return [...tokens, ...parser.end()];
}

/** Finds repeated keys, and aliases that cannot be expanded. The library would throw for those, without a position. */
function findNodeProblems(document: Document): TextProblem[] {
  const problems: TextProblem[] = [];
  /** What each anchor stands for. `extent` is absent while the walk is inside of it. */
  const anchors = new Map<string, { node: Node; extent?: { values: number; depth: number } }>();
  let values = 0;
  let isPastLimit = false;
  const report = (node: unknown, message: string) =>
    problems.push({ message, pos: [(isNode(node) && node.range?.[0]) || 0] });
  const reportLimit = (node: Node, message: string) => {
    if (!isPastLimit) report(node, message);
    isPastLimit = true;
  };

  function checkKeys(pairs: readonly { readonly key: unknown; readonly value: unknown }[]): void {
    const seen = new Set<unknown>();
    for (const { key, value } of pairs) {
      if (!isScalar(key)) continue;
      if (seen.has(key.value)) report(key, 'Map keys must be unique');
      seen.add(key.value);
      if (key.source === '<<' && key.type === 'PLAIN' && !isMergeSource(value))
        report(key, '<< takes the alias of a mapping, or a list of them');
    }
  }

  function isMergeSource(value: unknown): boolean {
    const resolve = (node: unknown) => (isAlias(node) ? anchors.get(node.source)?.node : node);
    const source = resolve(value);
    return isMap(source) || (isCollection(source) && source.items.every((item) => isMap(resolve(item))));
  }

  /** Returns how many levels of lists and mappings the node has. */
  function walk(node: unknown, level: number): number {
    if (isPair(node)) return Math.max(walk(node.key, level), walk(node.value, level));
    if (!isNode(node)) return 0;
    const depth = isAlias(node) ? walkAlias(node) : walkValue(node, level);
    if (level + depth > MAX_CONFIG_DEPTH) reportLimit(node, TOO_DEEP);
    if (values > MAX_EXPANDED_CONFIG_VALUES)
      reportLimit(node, `the aliases expand to more than ${MAX_EXPANDED_CONFIG_VALUES} keys and values`);
    return depth;
  }

  function walkAlias(alias: Node & { readonly source: string }): number {
    const anchor = anchors.get(alias.source);
    if (anchor === undefined) report(alias, 'this alias has no anchor: put a text that begins with * in quotes');
    else if (anchor.extent === undefined) report(alias, `this alias makes &${alias.source} contain itself`);
    values += anchor?.extent?.values ?? 0;
    return anchor?.extent?.depth ?? 0;
  }

  function walkValue(node: Node, level: number): number {
    const anchor = { node };
    if (node.anchor !== undefined) anchors.set(node.anchor, anchor);
    const before = values++;
    let depth = 0;
    if (isCollection(node))
      depth = 1 + (node.items as unknown[]).reduce<number>((most, item) => Math.max(most, walk(item, level + 1)), 0);
    if (isMap(node)) checkKeys(node.items);
    Object.assign(anchor, { extent: { values: values - before, depth } });
    return depth;
  }

  walk(document.contents, 0);
  return problems.toSorted((a, b) => a.pos[0] - b.pos[0]);
}
