/** The inputs of the decision that are neither facts about a backup nor the clock. */

import * as z from 'zod';
import { isSameJson } from '../canonical.ts';
import { PruningWindows } from '../sets/pruning-windows.ts';
import { formatRetention, keepsAll, RetentionPolicy } from '../sets/retention-policy.ts';
import { pickLongRules } from '../sets/retention-state.ts';
import { isTimeZone } from '../time/calendar.ts';

export const RetentionSettings = z.strictObject({
  /** The node's effective policy. Without a rule, every backup is kept. */
  policy: RetentionPolicy,
  timeZone: z.string().refine(isTimeZone),
  role: z.enum(['first', 'second']),
  /** By node: the shorter of `pruningWindow` and `maxSetAge`, in hours. */
  pruningWindows: PruningWindows,
  maxSetAgeHours: z.number().optional(),
});
export type RetentionSettings = z.infer<typeof RetentionSettings>;

/** Reduces a policy to the rules whose backups no later backup replaces. */
export const pickLongTermPolicy = (policy: RetentionPolicy): RetentionPolicy =>
  keepsAll(policy) ? {} : { keepLast: 1, ...pickLongRules(policy) };

/** Names the earlier value of each setting that has changed. */
export function describeEarlierSettings(earlier: RetentionSettings, today: RetentionSettings): string {
  const parts: string[] = [];

  if (earlier.role !== today.role) parts.push(`this was the ${earlier.role} vault`);
  if (!isSameJson(earlier.policy, today.policy))
    parts.push(
      keepsAll(earlier.policy) ? 'there was no policy' : `the policy was \`${formatRetention(earlier.policy)}\``,
    );
  if (earlier.timeZone !== today.timeZone) parts.push(`the time zone was ${earlier.timeZone}`);

  const hasSameLimits =
    isSameJson(earlier.pruningWindows, today.pruningWindows) && earlier.maxSetAgeHours === today.maxSetAgeHours;
  if (!hasSameLimits) parts.push('`pruningWindow` or `maxSetAge` was different');

  return parts.join(', and ');
}
