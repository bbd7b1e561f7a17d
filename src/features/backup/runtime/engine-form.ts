import type { AslState, States } from '#core/aws/allowed-asl.ts';

/** The input of a state's handler: the whole state, and the handler's own part. */
export interface HandlerInput {
  readonly state: unknown;
  /** A task's input, a Map's items, or the seconds of a Wait. */
  readonly own: unknown;
}

/** The longest delay of Node's timers. Used so that the engine's own timeout never fires. */
const MAX_TIMER_SECONDS = 2_147_483;

/**
 * Turns tasks, Maps and Waits into plain tasks for the engine, so that our handlers can replace the behaviour in which
 * the engine differs from Step Functions. The engine itself
 * - does not stop a task at its timeout, and starts the retry while the first attempt still runs;
 * - starts waiting items of a Map after another item has failed, and does not wait for running items;
 * - ignores an abort during a Wait, or ends the execution while handlers still run;
 * - accepts states of any size.
 * Retries, catchers, choices and paths are left to the engine.
 */
export function toEngineStates(states: States): Record<string, object> {
  return Object.fromEntries(Object.entries(states).map(([name, state]) => [name, toEngineState(state)]));
}

function toEngineState(state: AslState): object {
  switch (state.Type) {
    case 'Task':
      return toEngineTask(state, { own: state.Parameters }, state.ResultPath, state.Retry);
    case 'Map':
      return toEngineTask(state, { 'own.$': state.ItemsPath }, state.ResultPath);
    case 'Wait':
      return toEngineTask(state, { 'own.$': state.SecondsPath }, null);
    default:
      return state;
  }
}

function toEngineTask(
  { Next, End, ...state }: Extract<AslState, { Type: 'Task' | 'Map' | 'Wait' }>,
  handlerParameters: object,
  ResultPath: string | null,
  Retry?: object,
): object {
  return {
    Type: 'Task',
    Resource: 'local',
    TimeoutSeconds: MAX_TIMER_SECONDS,
    Parameters: { 'state.$': '$', ...handlerParameters },
    ResultPath,
    ...(Retry && { Retry }),
    ...('Catch' in state && state.Catch && { Catch: state.Catch }),
    ...(Next === undefined ? { End } : { Next }),
  };
}

/** The state machine for one item of a Map: the Map's selector makes its input, then the Map's own states follow. */
export function buildMapItemStateMachine({ ItemSelector, ItemProcessor }: Extract<AslState, { Type: 'Map' }>) {
  const select = 'select the item';
  const first = { Type: 'Pass', Parameters: ItemSelector, Next: ItemProcessor.StartAt };
  return { StartAt: select, States: { [select]: first, ...toEngineStates(ItemProcessor.States) } };
}
