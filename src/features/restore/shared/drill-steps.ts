import { LedgerholdError } from '#core/errors.ts';
import type { DrillRecord } from '#core/sets/drill.ts';
import { describeTestError } from '#vault/sets/test-outcome.ts';
import { IdentityNeeded } from '#vault/transfer/artifact.ts';

/** The record of a drill, before it is signed. */
export type DrillResult = Omit<DrillRecord, 'signer'>;
export type DrillStep = DrillRecord['steps'][number];

export interface StepOptions {
  /** Reads a monotonic clock, in milliseconds. */
  readonly elapsed: () => number;
  readonly onStep?: (step: DrillStep | { readonly name: string; readonly began: true }) => void;
  readonly signal?: AbortSignal;
}

/** Runs one step and measures its time. Undefined if this step or an earlier one failed. */
export type RunStep = <T>(
  name: string,
  work: () => Promise<StepResult<T>>,
  about?: StepFacts,
) => Promise<T | undefined>;

/** Without a `kind`, the step's failure does not count against the backup. */
export interface StepFacts extends Pick<DrillStep, 'kind' | 'data'> {
  /** Default: now. */
  readonly began?: number;
}

export interface StepResult<T> {
  readonly value: T;
  readonly text: string;
  /** Unlike that of `StepFacts`, it is recorded only if the step passes. */
  readonly data?: string | undefined;
}

/** The runner appends each step that it has run to `steps`. */
export function createTimedStepRunner(steps: DrillStep[], { elapsed, onStep, signal }: StepOptions): RunStep {
  return async (name, work, { began, kind = 'prepare', ...about } = {}) => {
    if (getOverallOutcome(steps) !== 'passed') return undefined;
    signal?.throwIfAborted();
    onStep?.({ name, began: true });
    const since = began ?? elapsed();
    const recordStepOutcome = (
      outcome: DrillStep['outcome'],
      text: string,
      more: Pick<DrillStep, 'error' | 'data'>,
    ) => {
      const step = {
        name,
        milliseconds: Math.round(elapsed() - since),
        outcome,
        text,
        kind,
        ...about,
        ...more,
      };
      steps.push(step);
      onStep?.(step);
    };
    try {
      const { value, text, data } = await work();
      recordStepOutcome('passed', text, data === undefined ? {} : { data });
      return value;
    } catch (error) {
      signal?.throwIfAborted();
      // A missing decryption key says nothing about the set.
      if (!(error instanceof LedgerholdError) || error instanceof IdentityNeeded) throw error;
      const { outcome, text } = describeTestError(error);
      recordStepOutcome(outcome, text, { error: error.name });
      return undefined;
    }
  };
}

/** `failed` outranks `unknown`, which outranks `passed`. */
export function getOverallOutcome(steps: readonly DrillStep[]): DrillStep['outcome'] {
  if (steps.some(({ outcome }) => outcome === 'failed')) return 'failed';
  return steps.some(({ outcome }) => outcome === 'unknown') ? 'unknown' : 'passed';
}
