import type * as z from 'zod';
import { LedgerholdError } from '../core/errors.ts';
import { boundText } from './bounds.ts';
import { orderProblems } from './order.ts';
import { type Places, readPlaces } from './places.ts';
import { MISSING, type Problem, problemsOf } from './problems.ts';
import { Config } from './schema.ts';

/** The config is invalid. Has every problem, in the order of the file. */
export class ConfigInvalid extends LedgerholdError {
  override readonly name = 'ConfigInvalid';
  readonly kind = 'usage';
  readonly problems: readonly Problem[];
  /** The message, line by line. */
  readonly lines: readonly string[];

  constructor(file: string, problems: readonly Problem[], options?: ErrorOptions) {
    const count = problems.length === 1 ? '1 problem' : `${problems.length} problems`;
    const remedy = 'Correct these lines. Nothing was called or changed.';
    const lines = [`${file} has ${count}:`, ...problems.map((each) => `  ${problemText(each)}`)];
    super(lines.join('\n'), remedy, options);
    this.problems = problems;
    this.lines = lines;
  }
}

/** `file:line:column path: message (it says value; did you mean nearest?)`. */
export function problemText({ file, line, column, path, value, message, nearest }: Problem): string {
  const says = value === undefined ? [] : [`it says ${value}`];
  const meant = nearest === undefined ? [] : [`did you mean ${nearest}?`];
  const hints = [...says, ...meant].join('; ');
  return `${file}:${line}:${column} ${path === '' ? '' : `${path}: `}${message}${hints === '' ? '' : ` (${hints})`}`;
}

interface ParseOptions {
  /** Values of top-level keys that may be missing. */
  readonly unless?: Partial<Record<keyof Config, unknown>>;
  /** Finds what this use of the config cannot take. */
  readonly refuse?: (config: Config, places: Places) => readonly Problem[];
}

/** Parses a config. Throws `ConfigInvalid` with all problems. Makes no call and reads no secret. */
export function parseConfig(file: string, text: string, { unless, refuse }: ParseOptions = {}): Config {
  const places = readPlaces(file, text);
  if (places.syntax.length > 0) throw new ConfigInvalid(file, places.syntax);
  const { root } = places;
  const given = typeof root === 'object' && root !== null && !Array.isArray(root) ? { ...unless, ...root } : root;
  const parsed = Config.safeParse(given, { error: wordsFor });
  if (!parsed.success) {
    const onAws = typeof given === 'object' && given !== null && 'aws' in given;
    throw new ConfigInvalid(file, problemsOf(parsed.error, places).map(onAws ? withOutputs : (each) => each));
  }
  const problems = [...orderProblems(parsed.data, places), ...(refuse?.(parsed.data, places) ?? [])];
  if (problems.length > 0) throw new ConfigInvalid(file, problems);
  return parsed.data;
}

/** A deployment makes these parts, and its outputs have them. */
const withOutputs = (problem: Problem): Problem =>
  ['vault', 'signing', 'encryption'].includes(problem.path) && problem.message === MISSING
    ? { ...problem, message: `${MISSING}: after \`cdk deploy\`, \`ledgerhold init --outputs FILE\` writes it` }
    : problem;

/**
 * Words for problems without words of their own in the schema. For an unknown key, these are the valid keys, because zod
 * does not keep them.
 */
function wordsFor(issue: z.core.$ZodRawIssue): string | undefined {
  if (issue.code === 'too_small' || issue.code === 'too_big') return boundText(issue);
  const { inst } = issue as { inst?: { shape?: object } };
  return issue.code === 'unrecognized_keys' && inst?.shape !== undefined
    ? Object.keys(inst.shape).join(' ')
    : undefined;
}
