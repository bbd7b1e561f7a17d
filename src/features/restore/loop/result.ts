import type { LedgerholdError } from '#core/errors.ts';
import type { Command } from '#core/restore/plan.ts';
import type { StepOutcome } from '#core/restore/run-record.ts';
import type { StepCheck } from '#core/restore/steps.ts';
import type { Step } from '../contracts/recovery.ts';

/** `earlier`: the record has the step already. */
export type StepEnd = StepOutcome | 'earlier';

/** The step at which a run has stopped. */
export interface PendingStep extends StepCheck {
  readonly step: Step;
  /** The check cannot tell because a configured probe fails. Then nothing may suggest a confirmation. */
  readonly probeFailure?: LedgerholdError | undefined;
}

/** How a turn or a wait ends: its step has ended, or the run must stop, do steps again, or leave this one to a person. */
export type TurnResult =
  | { readonly kind: 'ended'; readonly how: StepEnd }
  | { readonly kind: 'stop'; readonly pending: PendingStep }
  | { readonly kind: 'go-back'; readonly to: readonly string[] }
  | { readonly kind: 'hand-over'; readonly direction: Command };

/** Why a step cannot continue. */
export type Obstacle = Exclude<TurnResult, { readonly kind: 'ended' }>;

export const endStep = (how: StepEnd): TurnResult => ({ kind: 'ended', how });

/** A check that has kept failing cannot tell. */
export function stopAt(step: Step, seen: StepCheck): TurnResult {
  const state = seen.unread === undefined ? seen.state : 'unknown';
  return { kind: 'stop', pending: { ...seen, state, step } };
}
