import type * as z from 'zod';
import { nearest } from '../core/nearest.ts';
import type { Places } from './places.ts';

/** A problem in a config, with its position and a suggestion. */
export interface Problem {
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

/** The message for a part that should be there. */
export const MISSING = 'is missing';

export type Path = readonly (string | number)[];
type Issue = z.core.$ZodIssue;

/** A problem without its position yet. */
interface Finding {
  readonly path: Path;
  readonly message: string;
  readonly candidates?: readonly string[];
  readonly word?: string;
  /** Whether the key is wrong, and not its value. */
  readonly atKey?: boolean;
}

/** All problems from zod, in the order of the file. */
export function problemsOf(error: z.ZodError, places: Places): Problem[] {
  return fitting(error.issues as Issue[])
    .flatMap((issue) => findings(issue, [], places))
    .map((finding) => problem(finding, places))
    .sort((a, b) => a.line - b.line || a.column - b.column);
}

/** Leaves out problems that follow from a wrong type, such as the length of a text that should be a list. */
function fitting(issues: readonly Issue[]): readonly Issue[] {
  const misfits = new Set(issues.flatMap(({ code, path }) => (code === 'invalid_type' ? [path.join('.')] : [])));
  return issues.filter(({ code, path }) => code === 'invalid_type' || !misfits.has(path.join('.')));
}

/** Makes a problem that the schema does not find. `atKey`: at the key instead of the value. */
export const problemAt = (path: Path, message: string, places: Places, { atKey = false } = {}): Problem =>
  problem({ path, message, atKey }, places);

function problem({ path, message, candidates, word, atKey }: Finding, places: Places): Problem {
  const value = atKey === true ? undefined : places.shown(path);
  const meant = candidates === undefined || word === undefined ? undefined : nearest(word, candidates);
  return {
    file: places.file,
    ...places.locate(path, atKey === true),
    path: pathText(path),
    ...(value === undefined ? {} : { value }),
    message: candidates === undefined ? message : `${message}; ${choice(candidates)}`,
    ...(meant === undefined ? {} : { nearest: meant }),
  };
}

/** Lists at most 12 values, because nobody reads more. */
const choice = (candidates: readonly string[]): string =>
  candidates.length > 12 ? `there are ${candidates.length} valid ones` : `use ${candidates.join(', ')}`;

function findings(issue: Issue, base: Path, places: Places): Finding[] {
  const path = [...base, ...(issue.path as Path)];
  const word = String(places.valueAt(path));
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
      return unionFindings(issue, path, places);
    case 'invalid_key':
      return [{ path, message: `${issue.issues[0]?.message ?? 'not a valid name'}`, atKey: true }];
    case 'invalid_type':
      return [{ path, message: typeMessage(issue.expected, places.valueAt(path)) }];
    default:
      return [{ path, message: issue.message }];
  }
}

/** For a union, reports only the most likely variant: the one with the right type and the fewest problems. */
function unionFindings(issue: z.core.$ZodIssueInvalidUnion, path: Path, places: Places): Finding[] {
  if (issue.errors.length > 0 && places.valueAt(path) === undefined) return [{ path, message: MISSING }];
  if ('options' in issue && issue.errors.length === 0) {
    const candidates = (issue.options as unknown[]).map(String);
    const value = places.valueAt(path);
    const message = value === undefined ? MISSING : 'not a valid value';
    return [{ path, message, candidates, word: String(value) }];
  }
  const branches = issue.errors.map((errors) => ({ errors, misfit: errors.some(wrongKindAtRoot) }));
  const ofType = branches.filter(({ misfit }) => !misfit);
  const [best] = (ofType.length > 0 ? ofType : branches).sort((a, b) => a.errors.length - b.errors.length);
  return fitting(best?.errors ?? []).flatMap((each) => findings(each, path, places));
}

const wrongKindAtRoot = (issue: Issue): boolean =>
  issue.path.length === 0 && (issue.code === 'invalid_type' || issue.code === 'invalid_value');

function typeMessage(expected: string, value: unknown): string {
  if (value === undefined) return MISSING;
  const quote = expected === 'string' && typeof value === 'number' ? ': put it in quotes' : '';
  return `should be ${TYPES[expected] ?? expected}${quote}`;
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

const pathText = (path: Path): string =>
  path.reduce<string>((text, part) => {
    if (typeof part === 'number') return `${text}[${part}]`;
    return text === '' ? part : `${text}.${part}`;
  }, '');
