import { LedgerholdError } from '../../../core/errors.ts';
import type { DrillRecord } from '../../../core/sets/drill.ts';
import { PostgresToolFailed } from '../../../io/postgres/errors.ts';
import { IdentityNeeded } from '../../../vault/artifact.ts';

export type DrillStep = DrillRecord['steps'][number];

export interface StepOptions {
  /** Milliseconds of a clock that never goes back. */
  readonly elapsed: () => number;
  readonly onStep?: (step: DrillStep | { readonly name: string; readonly began: true }) => void;
  readonly signal?: AbortSignal;
}

/** Does one step and measures its time, from `began` or now. Undefined: this step or an earlier one failed. */
export type Attempt = <T>(name: string, work: () => Promise<StepEnd<T>>, began?: number) => Promise<T | undefined>;

export interface StepEnd<T> {
  readonly value: T;
  readonly text: string;
}

/** Adds each started step to `steps`. */
export function stepper(steps: DrillStep[], { elapsed, onStep, signal }: StepOptions): Attempt {
  return async (name, work, began) => {
    if (worst(steps) !== 'passed') return undefined;
    signal?.throwIfAborted();
    onStep?.({ name, began: true });
    const since = began ?? elapsed();
    const done = (outcome: DrillStep['outcome'], text: string) => {
      const step = { name, milliseconds: Math.round(elapsed() - since), outcome, text };
      steps.push(step);
      onStep?.(step);
    };
    try {
      const { value, text } = await work();
      done('passed', text);
      return value;
    } catch (error) {
      signal?.throwIfAborted();
      // The identity is missing: that says nothing about the set.
      if (!(error instanceof LedgerholdError) || error instanceof IdentityNeeded) throw error;
      const outcome = outcomeOf(error);
      const remedy = outcome === 'unknown' ? `. ${error.remedy}` : '';
      done(outcome, `${error.name}: ${error.message}${remedy}`);
      return undefined;
    }
  };
}

/** Errors of a server if the machine has no room, or lacks the files of an extension. */
const MACHINE_LACKS = /no space left|out of memory|could not access file|could not load library|is not available/i;

/** `failed`: something is wrong with the set. `unknown`: it could not be checked, also because of a wrong identity. */
function outcomeOf(error: LedgerholdError): 'failed' | 'unknown' {
  if (error instanceof PostgresToolFailed) return MACHINE_LACKS.test(error.message) ? 'unknown' : 'failed';
  return error.kind === 'violation' ? 'failed' : 'unknown';
}

export function worst(steps: readonly DrillStep[]): DrillStep['outcome'] {
  if (steps.some(({ outcome }) => outcome === 'failed')) return 'failed';
  return steps.some(({ outcome }) => outcome === 'unknown') ? 'unknown' : 'passed';
}
