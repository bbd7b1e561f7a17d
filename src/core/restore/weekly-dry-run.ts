import * as z from 'zod';
import { Instant } from '../names.ts';

/** The id of the first check: that the recovery can be planned. Without a plan, no other check runs. */
export const PLAN_CHECK = 'plan';

/** What the scheduler's dry run of a node's recovery has found. */
export const DryRunResult = z.object({
  at: Instant,
  /** The first check at which a recovery would be refused. `name` is that of the error. */
  failure: z.object({ check: z.string(), name: z.string(), message: z.string(), remedy: z.string() }).optional(),
  /** `isLasting`: the scheduler lacks a key, a permission or a program. Otherwise, the next attempt may get an answer. */
  unchecked: z.array(z.object({ check: z.string(), text: z.string(), isLasting: z.boolean() })),
});
export type DryRunResult = z.infer<typeof DryRunResult>;

const DAY_MS = 86_400_000;
export const DRY_RUN_INTERVAL_MS = 7 * DAY_MS;

export function getDryRunOutcome({ failure, unchecked }: DryRunResult): 'passed' | 'failed' | 'unfinished' {
  if (failure !== undefined) return 'failed';
  return unchecked.some(({ check }) => check === PLAN_CHECK) ? 'unfinished' : 'passed';
}

/** A dry run that has not passed is repeated daily. `last` is undefined if it has left no result. */
export function isDryRunDue(startedAt: string, last: DryRunResult | undefined, now: Date): boolean {
  const interval = last !== undefined && getDryRunOutcome(last) !== 'passed' ? DAY_MS : DRY_RUN_INTERVAL_MS;
  // An hour early, so that a daily schedule whose start varies skips no day. A clock may have been set back.
  return Math.abs(now.getTime() - Date.parse(startedAt)) >= interval - 3_600_000;
}

/** For a week, a failure outlasts the attempts at which its check gets no answer. */
export function chooseDryRunResult(last: DryRunResult | undefined, next: DryRunResult): DryRunResult {
  if (last?.failure === undefined || next.failure !== undefined) return next;

  const hiding = [PLAN_CHECK, last.failure.check];
  const isHidden = next.unchecked.some(({ check, isLasting }) => !isLasting && hiding.includes(check));
  return isHidden && Date.parse(next.at) - Date.parse(last.at) < DRY_RUN_INTERVAL_MS ? last : next;
}

export const isNewFailure = (last: DryRunResult | undefined, { failure }: DryRunResult): boolean =>
  failure !== undefined && (failure.name !== last?.failure?.name || failure.check !== last.failure.check);

/** Such as `weekly dry run passed on 2027-01-09 (1 not checked)`. */
export function describeDryRunResult(result: DryRunResult): string {
  const outcome = getDryRunOutcome(result);
  const verb = outcome === 'unfinished' ? 'could not be made' : outcome;
  const { length } = result.unchecked;
  const rest = outcome === 'passed' && length > 0 ? ` (${length} not checked)` : '';
  return `weekly dry run ${verb} on ${result.at.slice(0, 10)}${rest}`;
}

/** Follows the remedy of a failure, which is written for a person who has run that command. */
export const adviseOnDryRun = (command: string): string =>
  `To test your correction, run \`${command}\`. The weekly dry run is repeated daily until it passes.`;
