import { type AllowedMachine, allowed, type States } from '../../../core/allowed-asl.ts';
import { type AnyStep, camel, type InputOf, type OutputOf } from '../../../core/step.ts';
import { StepsDoNotFit } from './errors.ts';
import { execute, stepOf } from './execution.ts';

/** A contract and its implementation. When `signal` aborts, the step should end soon, with any error. */
export interface LocalStep {
  readonly contract: AnyStep;
  readonly run: (input: never, signal: AbortSignal) => Promise<unknown>;
}

/** A step for a runtime. Its contract gives the types of its function. */
export const local = <S extends AnyStep>(
  contract: S,
  run: (input: InputOf<S>, signal: AbortSignal) => Promise<OutputOf<S>>,
): LocalStep => ({ contract, run });

export type RuntimeEvent = { readonly state: string; readonly step: string } & (
  | { readonly kind: 'started'; readonly input: unknown }
  | { readonly kind: 'ended'; readonly input: unknown; readonly output: unknown }
  | { readonly kind: 'failed'; readonly input: unknown; readonly error: unknown }
);

export interface RuntimeProps {
  /** The content of `dist/workflows/<name>.asl.json`. */
  readonly definition: unknown;
  /** By task name, in braces in the definition. Exactly one step for each task. */
  readonly steps: Readonly<Record<string, LocalStep>>;
  readonly onEvent?: (event: RuntimeEvent) => void;
}

export interface RunOptions {
  /** `$$.Execution.Id`: unique to this run. */
  readonly executionId: string;
  /** Aborts the run: its steps are aborted and awaited. Steps behind a catcher still run. */
  readonly signal?: AbortSignal;
}

export interface Runtime {
  /**
   * Resolves to the final state. Rejects with the original error, after all steps have stopped. An abort reaches the
   * steps at once; the run ends after its steps, or after the current retry delay.
   */
  run(input: object, options: RunOptions): Promise<unknown>;
}

/** Runs a workflow's definition in this process. Throws `DefinitionRefused` or `StepsDoNotFit`. */
export function runtime({ definition, steps, onEvent = () => {} }: RuntimeProps): Runtime {
  const machine = allowed(definition);
  refuseMisfits(machine, steps);
  return {
    run: (input, { executionId, signal = new AbortController().signal }) =>
      execute({ id: executionId, steps, onEvent, originals: new Map() }, machine, input, signal),
  };
}

/** Throws `StepsDoNotFit` if a task has no step, or a step has no task. */
function refuseMisfits(machine: AllowedMachine, steps: RuntimeProps['steps']): void {
  const called = new Set(stepsOf(machine.States));
  const given = Object.keys(steps);
  const misfits = [
    ...[...called].filter((name) => !given.includes(name)).map((name) => `no step for the task ${name}`),
    ...given.filter((name) => !called.has(name)).map((name) => `no task for the step ${name}`),
    ...given.flatMap((name) => {
      const own = steps[name]?.contract.name ?? '';
      return camel(own) === name ? [] : [`${name} is given the contract of ${own}`];
    }),
  ];
  if (misfits.length === 0) return;
  throw new StepsDoNotFit(`the workflow and its steps do not match: ${misfits.join('; ')}`, 'Build again.');
}

const stepsOf = (states: States): string[] =>
  Object.values(states).flatMap((state) => {
    if (state.Type === 'Map') return stepsOf(state.ItemProcessor.States);
    return state.Type === 'Task' ? [stepOf(state)] : [];
  });
