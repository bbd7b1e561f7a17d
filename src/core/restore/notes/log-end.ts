import type { RestorePlan } from '../plan.ts';

/**
 * A note of a plan that was made for the end of the logs. The released format has no field that says so. Stored plans
 * are recognized by this text, and then get the check for late writes, so it never changes.
 */
export const LOG_END_NOTE =
  'The end of the log repeats every mistake until then, such as deleted rows. To leave one out, choose an earlier time with --at.';

export const isPlannedToLogEnd = ({ components }: Pick<RestorePlan, 'components'>): boolean =>
  components.some(({ notes }) => notes?.includes(LOG_END_NOTE));
