/** Follows a workflow's definition without the local engine's copies and timeouts, which would double the time of a run. */

import type { AslState, Processor } from '#core/aws/allowed-asl.ts';
import { getStepName } from '#features/backup/runtime/execution.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';

interface Execution {
  readonly id: string;
  readonly call: (step: string, input: unknown) => Promise<unknown>;
}

const sleep = (seconds: number) => new Promise((resolve) => setTimeout(resolve, seconds * 1000));

const select = (path: string, root: unknown): unknown =>
  path
    .split('.')
    .slice(1)
    .reduce((value, field) => Object(value)[field], root);

function store(state: unknown, [field, ...rest]: readonly string[], value: unknown): unknown {
  return field === undefined ? value : { ...Object(state), [field]: store(Object(state)[field], rest, value) };
}

const storeAt = (path: string | null, state: unknown, value: unknown): unknown =>
  path === null ? state : store(state, path.split('.').slice(1), value);

/** Our templates have only paths. */
const fill = (template: object, state: unknown, context: object) =>
  Object.fromEntries(
    Object.entries(template).map(([key, path]) => [
      key.slice(0, -2),
      select(path, path.startsWith('$$') ? context : state),
    ]),
  );

async function runTask(
  task: Extract<AslState, { Type: 'Task' }>,
  state: unknown,
  { id, call }: Execution,
): Promise<unknown> {
  const retries = new Map<unknown, number>();
  for (;;) {
    try {
      return await call(getStepName(task), fill(task.Parameters, state, { Execution: { Id: id } }));
    } catch (error) {
      const rule = task.Retry?.find(({ ErrorEquals }) => ErrorEquals.includes((error as Error).name));
      const count = retries.get(rule) ?? 0;
      if (rule === undefined || count >= rule.MaxAttempts) throw error;

      retries.set(rule, count + 1);
      const seconds = Math.min(rule.MaxDelaySeconds ?? Infinity, rule.IntervalSeconds * rule.BackoffRate ** count);
      await sleep(rule.JitterStrategy === 'FULL' ? seconds * Math.random() : seconds);
    }
  }
}

function runMap(map: Extract<AslState, { Type: 'Map' }>, state: unknown, execution: Execution): Promise<unknown> {
  const runItem = (Value: unknown) =>
    followWorkflow(map.ItemProcessor, fill(map.ItemSelector, state, { Map: { Item: { Value } } }), execution);
  return mapConcurrent(select(map.ItemsPath, state) as unknown[], runItem, map.MaxConcurrency);
}

/** Resolves to the final state. A Fail state rejects with the error that was caught first. */
export async function followWorkflow(
  { StartAt, States }: Pick<Processor, 'StartAt' | 'States'>,
  input: unknown,
  execution: Execution,
): Promise<unknown> {
  let state = input;
  let failure: unknown;

  for (let name: string | undefined = StartAt; name !== undefined;) {
    const current = States[name] as AslState;
    name = 'Next' in current ? current.Next : undefined;

    if (current.Type === 'Fail') throw failure;
    if (current.Type === 'Wait') await sleep(Number(select(current.SecondsPath, state)));
    if (current.Type === 'Choice') {
      const match = current.Choices.find(
        (rule) => select(rule.Variable, state) === ('StringEquals' in rule ? rule.StringEquals : rule.BooleanEquals),
      );
      name = match?.Next ?? current.Default;
    }
    if (current.Type !== 'Task' && current.Type !== 'Map') continue;

    try {
      const work = current.Type === 'Task' ? runTask(current, state, execution) : runMap(current, state, execution);
      state = storeAt(current.ResultPath, state, await work);
    } catch (error) {
      const [catcher] = current.Catch ?? [];
      if (catcher === undefined) throw error;

      failure ??= error;
      state = storeAt(catcher.ResultPath, state, { Error: (error as Error).name, Cause: String(error) });
      name = catcher.Next;
    }
  }
  return state;
}
