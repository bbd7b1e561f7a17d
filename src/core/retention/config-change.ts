/** What an edit of the config means for a `serve` that keeps running. */

import * as z from 'zod';
import { isSameJson } from '../canonical.ts';
import type { RetentionSettings } from '../decision/settings.ts';
import { Instant } from '../names.ts';
import { keepsAll, RULES } from '../sets/retention-policy.ts';

/** Replaced settings that still keep backups of a node. */
const PolicyNotice = z.object({
  node: z.string(),
  /** When retention first found backups that only these settings keep. */
  at: Instant,
  backups: z.int(),
  /** Names the replaced settings. */
  change: z.string(),
  /** A day after the notification. Absent until a receiver has it. */
  until: Instant.optional(),
});
export type PolicyNotice = z.infer<typeof PolicyNotice>;

/** Identifies the notice in its alarm. */
export const formatNoticeId = ({ node, at }: PolicyNotice): string => `config of ${node} ${at}`;

/** Why an edited config is not taken up. */
const ConfigRefusal = z.object({ message: z.string(), remedy: z.string() });
export type ConfigRefusal = z.infer<typeof ConfigRefusal>;

export const ConfigState = z.object({
  /** The config differs from the one that `serve` runs with. */
  hasChanged: z.boolean(),
  refusal: ConfigRefusal.optional(),
  notices: z.array(PolicyNotice),
});
export type ConfigState = z.infer<typeof ConfigState>;

const getLength = (value: number | 'forever' = 0): number => (value === 'forever' ? Infinity : value);

/** Whether the rules alone show that today's settings keep all that the earlier ones keep. */
export function keepsAtLeast(today: RetentionSettings, earlier: RetentionSettings): boolean {
  if (keepsAll(today.policy)) return true;
  if (keepsAll(earlier.policy)) return false;

  const isNoRuleShorter = RULES.every((rule) => getLength(today.policy[rule]) >= getLength(earlier.policy[rule]));
  return isNoRuleShorter && isSameJson({ ...today, policy: {} }, { ...earlier, policy: {} });
}
