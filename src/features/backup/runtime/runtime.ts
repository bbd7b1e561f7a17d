import { type AllowedMachine, parseAllowedMachine, type States } from '#core/aws/allowed-asl.ts';
import { type AnyStep, type InputOf, type OutputOf, toCamelCase } from '#core/step.ts';
import { markHolderFailed } from '#local/holder.ts';
import { StepsDoNotFit } from './errors.ts';
import { executeWorkflow, getStepName } from './execution.ts';
import type { LocalStep, RuntimeEvent } from './local-step.ts';

/** Pairs a contract with its implementation, whose input and output types the contract determines. */
export const defineLocalStep = <S extends AnyStep>(
  contract: S,
  run: (input: InputOf<S>, signal: AbortSignal) => Promise<OutputOf<S>>,
): LocalStep => ({ contract, run });

export interface RuntimeProps {
  /** The content of `dist/workflows/<name>.asl.json`. */
  readonly definition: unknown;
  /** The step implementations, keyed by the name in each task's `${name}` Resource. Exactly one for each task. */
  readonly steps: Readonly<Record<string, LocalStep>>;
  readonly onEvent?: ((event: RuntimeEvent) => void) | undefined;
}

export interface WorkflowOptions {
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
  run(input: object, options: WorkflowOptions): Promise<unknown>;
}

/** Runs a workflow's definition in this process. Throws `DefinitionRefused` or `StepsDoNotFit`. */
export function createLocalWorkflowRuntime({ definition, steps, onEvent = () => {} }: RuntimeProps): Runtime {
  const machine = parseAllowedMachine(definition);
  assertStepsMatchTasks(machine, steps);
  return {
    run: (input, { executionId, signal = new AbortController().signal }) =>
      executeWorkflow(
        { id: executionId, startedAt: new Date().toISOString(), steps, onEvent, originals: new Map() },
        machine,
        input,
        signal,
      ).catch((error: unknown) => {
        markHolderFailed(executionId);
        throw error;
      }),
  };
}

/** Throws `StepsDoNotFit` if a task has no step, or a step has no task. */
function assertStepsMatchTasks(machine: AllowedMachine, steps: RuntimeProps['steps']): void {
  const called = new Set(listStepNames(machine.States));
  const given = Object.keys(steps);
  const mismatches = [
    ...[...called].filter((name) => !given.includes(name)).map((name) => `no step for the task ${name}`),
    ...given.filter((name) => !called.has(name)).map((name) => `no task for the step ${name}`),
    ...given.flatMap((name) => {
      const contractName = steps[name]?.contract.name ?? '';
      return toCamelCase(contractName) === name ? [] : [`${name} is given the contract of ${contractName}`];
    }),
  ];
  if (mismatches.length === 0) return;
  throw new StepsDoNotFit(`the workflow and its steps do not match: ${mismatches.join('; ')}`, 'Build again.');
}

const listStepNames = (states: States): string[] =>
  Object.values(states).flatMap((state) => {
    if (state.Type === 'Map') return listStepNames(state.ItemProcessor.States);
    return state.Type === 'Task' ? [getStepName(state)] : [];
  });
