import type * as z from 'zod';
import { LedgerholdError } from '#core/errors.ts';
import { isObject } from '#core/parsing/json.ts';
import { formatCount } from '#core/text/format-count.ts';
import { findArchiveProblems } from './aws/archive-problems.ts';
import { findNodeListProblems } from './order.ts';
import { findHistoryProblems } from './retention/history.ts';
import { Config } from './schema.ts';
import { addArchiveNodes } from './sets/archives.ts';
import { describeSizeLimitIssue } from './yaml/bounds.ts';
import { createProblem, MAX_PROBLEMS, MISSING, toProblems } from './yaml/problems.ts';
import { type ConfigProblem, type PathProblem, parseWithSourceMap } from './yaml/source-map.ts';

/** The config is invalid. Has its problems, in the order of the file. */
export class ConfigInvalid extends LedgerholdError {
  override readonly name = 'ConfigInvalid';
  readonly kind = 'usage';
  readonly problems: readonly ConfigProblem[];
  /** The message, line by line. */
  readonly lines: readonly string[];

  constructor(file: string, problems: readonly ConfigProblem[], options?: ErrorOptions) {
    const remedy = 'Correct these lines. Nothing was called or changed.';
    const lines = [
      `${file} has ${problems.length === MAX_PROBLEMS ? 'at least ' : ''}${formatCount(problems.length, 'problem')}:`,
      ...problems.map((each) => `  ${formatProblem(each)}`),
    ];
    super(lines.join('\n'), remedy, options);
    this.problems = problems;
    this.lines = lines;
  }
}

/** `file:line:column path: message (it says value; did you mean nearest?)`. */
export function formatProblem({ file, line, column, path, value, message, nearest }: ConfigProblem): string {
  const valueHint = value === undefined ? [] : [`it says ${value}`];
  const suggestion = nearest === undefined ? [] : [`did you mean ${nearest}?`];
  const hints = [...valueHint, ...suggestion].join('; ');
  return `${file}:${line}:${column} ${path === '' ? '' : `${path}: `}${message}${hints === '' ? '' : ` (${hints})`}`;
}

interface ParseOptions {
  /** Default values for top-level keys that the file may omit. */
  readonly defaults?: Partial<Record<keyof Config, unknown>>;
  /** Extra validation for this particular use of the config. */
  readonly validate?: (config: Config) => Iterable<PathProblem>;
}

/** Parses a config. Throws `ConfigInvalid` with all problems. Makes no call and reads no secret. */
export function parseConfig(file: string, text: string, { defaults, validate }: ParseOptions = {}): Config {
  const sourceMap = parseWithSourceMap(file, text);
  if (sourceMap.syntax.length > 0) throw new ConfigInvalid(file, sourceMap.syntax.slice(0, MAX_PROBLEMS));
  const { root } = sourceMap;
  const withDefaults = isObject(root) ? { ...defaults, ...root } : root;
  const parsed = Config.safeParse(withDefaults, { error: getDefaultMessage });
  if (!parsed.success) {
    const problems = toProblems(parsed.error, sourceMap);
    const onAws = isObject(withDefaults) && 'aws' in withDefaults;
    throw new ConfigInvalid(
      file,
      onAws ? problems.map((each) => addCdkOutputsHintIfMissing(each, withDefaults)) : problems,
    );
  }
  const assertNone = (found: Iterable<PathProblem>): void => {
    const problems = Array.from(found, ([path, message, options]) => createProblem(path, message, sourceMap, options));
    if (problems.length > 0) throw new ConfigInvalid(file, problems);
  };
  assertNone(findArchiveProblems(parsed.data));
  const config = addArchiveNodes(parsed.data);
  assertNone([
    ...findNodeListProblems(parsed.data),
    ...findHistoryProblems(parsed.data),
    ...(validate?.(config) ?? []),
  ]);
  return config;
}

/** `cdk deploy` creates the vault and its keys, so the message for these missing sections points to its outputs. */
const addCdkOutputsHintIfMissing = (problem: ConfigProblem, config: object): ConfigProblem =>
  ['vault', 'signing', 'encryption'].includes(problem.path) && !(problem.path in config)
    ? { ...problem, message: `${MISSING}: after \`cdk deploy\`, \`ledgerhold init --outputs FILE\` writes it` }
    : problem;

/**
 * Returns the message for an issue that has no custom one in the schema. For an unknown key, the message carries the
 * list of valid keys, because zod does not retain them.
 */
function getDefaultMessage(issue: z.core.$ZodRawIssue): string | undefined {
  if (issue.code === 'too_small' || issue.code === 'too_big') return describeSizeLimitIssue(issue);
  const { inst } = issue as { inst?: { shape?: object } };
  return issue.code === 'unrecognized_keys' && inst?.shape !== undefined
    ? Object.keys(inst.shape).join(' ')
    : undefined;
}
