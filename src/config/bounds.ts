import type * as z from 'zod';

type Bound = z.core.$ZodRawIssue<z.core.$ZodIssueTooSmall | z.core.$ZodIssueTooBig>;

/** One, and several. */
const UNITS: Readonly<Record<string, readonly [string, string]>> = {
  string: [' character', ' characters'],
  array: [' entry', ' entries'],
};

/** For a text or list of the wrong length, or a number out of range: what to write instead. */
export function boundText(issue: Bound): string {
  const { origin, inclusive = true, exact = false } = issue;
  const [limit, least] = issue.code === 'too_small' ? [issue.minimum, true] : [issue.maximum, false];
  const units = UNITS[origin];
  if (least && units !== undefined && Number(limit) === 1) return 'should not be empty';
  const words = exact ? 'exactly' : inclusive ? (least ? 'at least' : 'at most') : least ? 'more than' : 'less than';
  return `write ${words} ${limit}${units?.[Number(limit) === 1 ? 0 : 1] ?? ''}`;
}
