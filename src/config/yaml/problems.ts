import type * as z from 'zod';
import { findNearestWord } from '#core/text/nearest.ts';
import { ADD_UNIT } from '#protocols/schema/values.ts';
import type { ConfigProblem, Path, SourceMap } from './source-map.ts';

/** The message for a required key that is absent. */
export const MISSING = 'is missing';

type Issue = z.core.$ZodIssue;

/** A config problem whose line and column have not been looked up yet. */
interface Finding {
  readonly path: Path;
  readonly message: string;
  readonly candidates?: readonly string[];
  readonly word?: string;
  /** Whether the key is wrong, and not its value. */
  readonly atKey?: boolean;
}

/** Nobody reads more, and looking up each position takes time. */
export const MAX_PROBLEMS = 200;

/** The first problems from zod, in the order of the file. */
export function toProblems(error: z.ZodError, sourceMap: SourceMap): ConfigProblem[] {
  return dropCoveredIssues(dropIssuesCausedByWrongType(error.issues as Issue[]))
    .flatMap((issue) => toFindings(issue, [], sourceMap))
    .slice(0, MAX_PROBLEMS)
    .map((finding) => toProblemWithPosition(finding, sourceMap))
    .sort((a, b) => a.line - b.line || a.column - b.column);
}

/** Leaves out problems that follow from a wrong type, such as the length of a text that should be a list. */
function dropIssuesCausedByWrongType(issues: readonly Issue[]): readonly Issue[] {
  const wrongTypePaths = new Set(issues.flatMap(({ code, path }) => (code === 'invalid_type' ? [path.join('.')] : [])));
  return issues.filter(({ code, path }) => code === 'invalid_type' || !wrongTypePaths.has(path.join('.')));
}

/** Leaves out the problems within a setting that is refused as a whole. */
function dropCoveredIssues(issues: readonly Issue[]): readonly Issue[] {
  const covering = issues.filter((issue) => issue.code === 'custom' && issue.params?.['coversInnerIssues'] === true);
  const isCovered = (issue: Issue) =>
    covering.some((outer) => outer !== issue && outer.path.every((key, at) => issue.path[at] === key));

  return issues.filter((issue) => !isCovered(issue));
}

/** Makes a problem that the schema does not find. `atKey`: at the key instead of the value. */
export const createProblem = (
  path: Path,
  message: string,
  sourceMap: SourceMap,
  { atKey = false } = {},
): ConfigProblem => toProblemWithPosition({ path, message, atKey }, sourceMap);

function toProblemWithPosition(
  { path, message, candidates, word, atKey }: Finding,
  sourceMap: SourceMap,
): ConfigProblem {
  const value =
    atKey === true || (path.length === 0 && sourceMap.root === null) ? undefined : sourceMap.formatValue(path);
  const suggestion = candidates === undefined || word === undefined ? undefined : findNearestWord(word, candidates);
  return {
    file: sourceMap.file,
    ...sourceMap.locate(path, atKey === true),
    path: formatPath(path),
    ...(value === undefined ? {} : { value }),
    message: candidates === undefined ? message : `${message}; ${formatValidValuesHint(candidates)}`,
    ...(suggestion === undefined ? {} : { nearest: suggestion }),
  };
}

/** Lists at most 12 values, because nobody reads more. */
const formatValidValuesHint = (candidates: readonly string[]): string =>
  candidates.length > 12 ? `there are ${candidates.length} valid ones` : `use ${candidates.join(', ')}`;

function toFindings(issue: Issue, parentPath: Path, sourceMap: SourceMap): Finding[] {
  const path = [...parentPath, ...(issue.path as Path)];
  const word = String(sourceMap.getValue(path));
  switch (issue.code) {
    case 'unrecognized_keys': {
      const candidates = issue.message.split(' ');
      return issue.keys.map((key) => ({
        path: [...path, key],
        message: `unknown key "${key}"`,
        candidates,
        word: key,
        atKey: true,
      }));
    }
    case 'invalid_value':
      return [{ path, message: 'not a valid value', candidates: issue.values.map(String), word }];
    case 'invalid_union':
      return toFindingsOfClosestUnionVariant(issue, path, sourceMap);
    case 'invalid_key':
      return [{ path, message: `${issue.issues[0]?.message ?? 'not a valid name'}`, atKey: true }];
    case 'invalid_type':
      if (issue.message === ADD_UNIT) return [{ path, message: ADD_UNIT }];
      return [{ path, message: describeTypeMismatch(issue.expected, sourceMap.getValue(path), path) }];
    default:
      return [{ path, message: issue.message }];
  }
}

/** For a union, reports only the most likely variant: the one with the right type and the fewest problems. */
function toFindingsOfClosestUnionVariant(
  issue: z.core.$ZodIssueInvalidUnion,
  path: Path,
  sourceMap: SourceMap,
): Finding[] {
  if (issue.errors.length > 0 && sourceMap.getValue(path) === undefined) return [{ path, message: MISSING }];
  if ('options' in issue && issue.errors.length === 0) {
    const candidates = (issue.options as unknown[]).map(String);
    const value = sourceMap.getValue(path);
    const message = value === undefined ? MISSING : 'not a valid value';
    return [{ path, message, candidates, word: String(value) }];
  }
  const branches = issue.errors.map((errors) => ({ errors, hasWrongType: errors.some(isWrongTypeAtRoot) }));
  const ofType = branches.filter(({ hasWrongType }) => !hasWrongType);
  const [best] = (ofType.length > 0 ? ofType : branches).sort((a, b) => a.errors.length - b.errors.length);
  const findings = dropIssuesCausedByWrongType(best?.errors ?? []).flatMap((each) => toFindings(each, path, sourceMap));

  // A list of valid words would hide the other forms, which the union's own advice names.
  const { candidates, word = '' } = findings[0] ?? {};
  const isFarFromWords = candidates !== undefined && findNearestWord(word, candidates) === undefined;
  const hasOwnAdvice = issue.message !== ZOD_UNION_MESSAGE;
  return ofType.length === 0 && isFarFromWords && hasOwnAdvice ? [{ path, message: issue.message }] : findings;
}

/** What zod says about a union that has no message of its own. */
const ZOD_UNION_MESSAGE = 'Invalid input';

const isWrongTypeAtRoot = (issue: Issue): boolean =>
  issue.path.length === 0 && (issue.code === 'invalid_type' || issue.code === 'invalid_value');

function describeTypeMismatch(expected: string, value: unknown, path: Path): string {
  if (value === undefined) return MISSING;
  if (expected === 'object' && /password|passphrase|secret|accessKey/i.test(String(path.at(-1))))
    return 'write { env: NAME } or { file: PATH }, not the secret itself';
  if (path.length === 0 && value === null) return 'the config is empty: delete it, and run `ledgerhold init`';
  return `should be ${TYPES[expected] ?? expected}${suggestQuoting(expected, value)}`;
}

function suggestQuoting(expected: string, value: unknown): string {
  if (expected === 'string' && typeof value === 'number') return ': put it in quotes';
  const unquoted = expected === 'boolean' ? /^(true|false)$/ : /^-?\d+(\.\d+)?$/;
  const isQuoted = ['int', 'number', 'boolean'].includes(expected) && typeof value === 'string' && unquoted.test(value);
  return isQuoted ? ': remove the quotes' : '';
}

const TYPES: Readonly<Record<string, string>> = {
  string: 'text',
  int: 'a whole number',
  number: 'a number',
  boolean: 'true or false',
  array: 'a list',
  object: 'a mapping of keys to values',
  record: 'a mapping of names to values',
};

const formatPath = (path: Path): string =>
  path.reduce<string>((text, part) => {
    if (typeof part === 'number') return `${text}[${part}]`;
    return text === '' ? part : `${text}.${part}`;
  }, '');
