import { ExecutionError, StateMachine, type StateMachineDefinition } from 'aws-local-stepfunctions';
import { type AllowedMachine, type AslState, findReachableStates, type States } from '#core/aws/allowed-asl.ts';
import { parseStepInput, parseStepOutput } from '#core/step.ts';
import { mapAbortable } from '#io/async/map-concurrent.ts';
import { hasWaitedWithin } from '#io/async/outages.ts';
import { pause, startAbortTimer } from '#local/timers.ts';
import { buildMapItemStateMachine, type HandlerInput, toEngineStates } from './engine-form.ts';
import { createGivenUpError, RunTimedOut, StateTooLarge, StepTimedOut, TaskError } from './errors.ts';
import type { LocalStep, RuntimeEvent } from './local-step.ts';

/** The limit of Step Functions for a state, an input and an output, in bytes. */
const MAX_STATE_BYTES = 262_144;

/** One run of a workflow. */
export interface LocalRun {
  readonly id: string;
  readonly startedAt: string;
  readonly steps: Readonly<Record<string, LocalStep>>;
  readonly onEvent: (event: RuntimeEvent) => void;
  /** The original errors, keyed by the message given to the engine, because a Fail state passes on only text. */
  readonly originals: Map<string, unknown>;
}

type TaskState = Extract<AslState, { Type: 'Task' }>;
type MapState = Extract<AslState, { Type: 'Map' }>;

export async function executeWorkflow(execution: LocalRun, machine: AllowedMachine, input: object, stop: AbortSignal) {
  const { StartAt, States, TimeoutSeconds } = machine;
  const timeout = startAbortTimer(
    TimeoutSeconds,
    new RunTimedOut(`the run took more than ${TimeoutSeconds} s`, 'Find out which step hung.'),
  );
  try {
    const engineDefinition = { StartAt, States: toEngineStates(States) };
    const signal = AbortSignal.any([stop, timeout.signal]);
    return await runMachine(
      execution,
      engineDefinition,
      States,
      cloneAsJsonWithinSizeLimit('the input of the run', input),
      {},
      signal,
    );
  } catch (error) {
    throw unwrapEngineError(error, execution);
  } finally {
    timeout.clear();
  }
}

/** Runs a state machine of the engine. Rejects with the original error, without the engine's wrapper. */
async function runMachine(
  execution: LocalRun,
  engineDefinition: object,
  states: States,
  input: unknown,
  context: object,
  signal: AbortSignal,
): Promise<unknown> {
  // The definition was validated before it was changed for the engine.
  const machine = new StateMachine(engineDefinition as StateMachineDefinition, {
    validationOptions: { noValidate: true },
  });
  const overrides = { taskResourceLocalHandlers: createEngineStateHandlers(execution, states, signal) };
  try {
    const Execution = { Id: execution.id, StartTime: execution.startedAt };
    return await machine.run(input as never, { overrides, context: { Execution, ...context } }).result;
  } catch (error) {
    throw error instanceof ExecutionError ? error.cause : error;
  }
}

function createEngineStateHandlers(execution: LocalRun, states: States, signal: AbortSignal) {
  const caught = Object.values(states).flatMap((state) => ('Catch' in state ? (state.Catch ?? []) : []));
  const cleanupStates = findReachableStates(
    states,
    caught.map(({ Next }) => Next),
  );
  const createHandler = (name: string, state: AslState) => async (input: unknown) => {
    // Cleanup states, which are those reachable from a `Catch`, must run even after an abort, so they ignore it.
    const stop = cleanupStates.has(name) ? new AbortController().signal : signal;
    try {
      return await runTaskMapOrWaitState(execution, name, state, input as HandlerInput, stop);
    } catch (error) {
      // A Map item's state machine has already wrapped its error, and the engine's own errors need no wrapping.
      if (error instanceof Error && 'isCatchable' in error) throw error;
      const taskError = new TaskError(error);
      execution.originals.set(taskError.message, error);
      throw taskError;
    }
  };
  const handlers = Object.entries(states).map(([name, state]) => [name, createHandler(name, state)]);
  return Object.fromEntries(handlers) as Record<string, (input: unknown) => Promise<never>>;
}

async function runTaskMapOrWaitState(
  execution: LocalRun,
  name: string,
  state: AslState,
  handlerInput: HandlerInput,
  signal: AbortSignal,
) {
  signal.throwIfAborted();
  cloneAsJsonWithinSizeLimit(`the state before "${name}"`, handlerInput.state);
  if (state.Type === 'Map') return runMapState(execution, state, handlerInput, signal);
  if (state.Type === 'Wait') return pause(Number(handlerInput.own), signal);
  if (state.Type === 'Task') return runTaskStepWithTimeout(execution, name, state, handlerInput.own, signal);
  return undefined;
}

async function runTaskStepWithTimeout(
  execution: LocalRun,
  name: string,
  state: TaskState,
  rawInput: unknown,
  stop: AbortSignal,
) {
  const step = getStepName(state);
  const { contract, run } = execution.steps[step] as LocalStep;
  const input = parseStepInput(contract, cloneAsJsonWithinSizeLimit(`the input of "${name}"`, rawInput));
  execution.onEvent({ kind: 'started', state: name, step, input });
  const timeout = startAbortTimer(state.TimeoutSeconds, createStepTimeoutError(name, state.TimeoutSeconds), () =>
    hasWaitedWithin(state.TimeoutSeconds),
  );
  const signal = AbortSignal.any([stop, timeout.signal]);
  try {
    const output = cloneAsJsonWithinSizeLimit(
      `the output of "${name}"`,
      parseStepOutput(contract, await run(input as never, signal)),
    );
    // Like Step Functions, this ignores an answer after the timeout.
    timeout.signal.throwIfAborted();
    execution.onEvent({ kind: 'ended', state: name, step, input, output });
    return output;
  } catch (caught) {
    const error = signal.aborted ? signal.reason : caught;
    execution.onEvent({ kind: 'failed', state: name, step, input, error: unwrapEngineError(error, execution) });
    throw error;
  } finally {
    timeout.clear();
  }
}

/** Runs all items, `MaxConcurrency` at a time. After a failure, starts no more, and aborts and awaits the others. */
function runMapState(execution: LocalRun, state: MapState, { state: input, own }: HandlerInput, stop: AbortSignal) {
  const engineDefinition = buildMapItemStateMachine(state);
  const runItem = (Value: unknown, Index: number, signal: AbortSignal) =>
    runMachine(
      execution,
      engineDefinition,
      state.ItemProcessor.States,
      input,
      { Map: { Item: { Index, Value } } },
      signal,
    );
  return mapAbortable(own as readonly unknown[], runItem, state.MaxConcurrency, {
    signal: stop,
    toReason: (error) => createGivenUpError(unwrapEngineError(error, execution)),
  });
}

/** The name of a task's step: the part of its Resource in braces. */
export const getStepName = ({ Resource }: TaskState): string => Resource.replace(/^\$\{(\w+)\}$/, '$1');

/** Returns the error that a step threw, given the error that the engine reports for it. */
function unwrapEngineError(error: unknown, { originals }: LocalRun): unknown {
  if (error instanceof TaskError) return error.original;
  return error instanceof Error && originals.has(error.message) ? originals.get(error.message) : error;
}

/** The value after a round trip through JSON. Throws if it is too large for a state of Step Functions. */
function cloneAsJsonWithinSizeLimit(valueLabel: string, value: unknown): unknown {
  // Like a Lambda, a step that returns nothing answers null.
  const text = JSON.stringify(value === undefined ? null : value);
  const size = Buffer.byteLength(text);
  if (size <= MAX_STATE_BYTES) return JSON.parse(text);
  throw new StateTooLarge(
    `${valueLabel} has ${size} bytes; the limit is ${MAX_STATE_BYTES}`,
    'Use fewer components in one run.',
  );
}

const createStepTimeoutError = (state: string, seconds: number) =>
  new StepTimedOut(
    `"${state}" did not end within ${seconds} s`,
    'Find out what it waited for, and run again: a new attempt takes over.',
  );
