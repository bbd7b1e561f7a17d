import type * as z from 'zod';

type SizeLimitIssue = z.core.$ZodRawIssue<z.core.$ZodIssueTooSmall | z.core.$ZodIssueTooBig>;

/** Singular and plural unit, by the type of the value. */
const UNITS: Readonly<Record<string, readonly [string, string]>> = {
  string: [' character', ' characters'],
  array: [' entry', ' entries'],
};

/** Returns the message for a string or list of the wrong length, or for a number out of range. */
export function describeSizeLimitIssue(issue: SizeLimitIssue): string {
  const { origin, inclusive = true, exact = false } = issue;
  const [limit, isMinimum] = issue.code === 'too_small' ? [issue.minimum, true] : [issue.maximum, false];
  const units = UNITS[origin];
  if (isMinimum && units !== undefined && Number(limit) === 1) return 'should not be empty';
  const [including, excluding] = isMinimum ? ['at least', 'more than'] : ['at most', 'less than'];
  const comparison = exact ? 'exactly' : inclusive ? including : excluding;
  return `write ${comparison} ${limit}${units?.[Number(limit) === 1 ? 0 : 1] ?? ''}`;
}
