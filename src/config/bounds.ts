import type * as z from 'zod';

type Bound = z.core.$ZodRawIssue<z.core.$ZodIssueTooSmall | z.core.$ZodIssueTooBig>;

/** Singular and plural unit, by the type of the value. */
const UNITS: Readonly<Record<string, readonly [string, string]>> = {
  string: [' character', ' characters'],
  array: [' entry', ' entries'],
};

/** Returns the message for a string or list of the wrong length, or for a number out of range. */
export function boundText(issue: Bound): string {
  const { origin, inclusive = true, exact = false } = issue;
  const [limit, least] = issue.code === 'too_small' ? [issue.minimum, true] : [issue.maximum, false];
  const units = UNITS[origin];
  if (least && units !== undefined && Number(limit) === 1) return 'should not be empty';
  const words = exact ? 'exactly' : inclusive ? (least ? 'at least' : 'at most') : least ? 'more than' : 'less than';
  return `write ${words} ${limit}${units?.[Number(limit) === 1 ? 0 : 1] ?? ''}`;
}
