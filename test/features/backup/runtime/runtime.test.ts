import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, test } from '@jest/globals';
import * as z from 'zod';
import { LedgerholdError } from '#core/errors.ts';
import { defineStep } from '#core/step.ts';
import type { LocalStep } from '#features/backup/runtime/local-step.ts';
import { createLocalWorkflowRuntime, defineLocalStep } from '#features/backup/runtime/runtime.ts';

class Busy extends LedgerholdError {
  override readonly name = 'Busy';
  readonly kind = 'external';
}
class Broken extends LedgerholdError {
  override readonly name = 'Broken';
  readonly kind = 'violation';
}
const busy = () => new Busy('the database is busy', 'Wait.');
const broken = () => new Broken('the disk is broken', 'Change it.');

/** What the tasks below are given, each some of it. */
interface Given {
  readonly item: { readonly value: unknown; readonly index: number };
  readonly failure: { readonly Error: string; readonly Cause: string };
  readonly who: unknown;
  readonly n: unknown;
  readonly from: unknown;
}
const contract = (name: string) =>
  defineStep({ name, env: [], input: z.custom<Given>(), output: z.unknown(), errors: [Busy] });
const steps = (runs: Record<string, (input: Given, signal: AbortSignal) => unknown>): Record<string, LocalStep> =>
  Object.fromEntries(
    Object.entries(runs).map(([name, run]) => [
      name,
      defineLocalStep(contract(name), async (input, signal) => run(input, signal)),
    ]),
  );

const catchAll = [{ ErrorEquals: ['States.ALL'], Next: 'Tell', ResultPath: '$.failure' }];
const retry = [{ ErrorEquals: ['Busy'], IntervalSeconds: 1, MaxAttempts: 2, BackoffRate: 1, JitterStrategy: 'FULL' }];
const task = (name: string, more: object = {}) => ({
  Type: 'Task',
  Resource: `\${${name}}`,
  TimeoutSeconds: 30,
  Parameters: { 'item.$': '$' },
  ResultPath: `$.${name}`,
  ...more,
});
const forEach = (atOnce: number, States: object, more: object = {}) => ({
  Type: 'Map',
  ItemsPath: '$.items',
  ItemSelector: { 'value.$': '$$.Map.Item.Value', 'index.$': '$$.Map.Item.Index' },
  MaxConcurrency: atOnce,
  ItemProcessor: { ProcessorConfig: { Mode: 'INLINE' }, StartAt: 'Work', States },
  ResultPath: null,
  Catch: catchAll,
  ...more,
});
const machine = (StartAt: string, States: object) => ({ TimeoutSeconds: 60, StartAt, States });
const baseOptions = {
  Tell: task('tell', { Parameters: { 'failure.$': '$.failure' }, Next: 'Failed' }),
  Failed: { Type: 'Fail', ErrorPath: '$.failure.Error', CausePath: '$.failure.Cause' },
};
const options = { executionId: 'run-1' };

describe('a local workflow run', () => {
  test('the local workflow engine passes data between tasks by JSONPath, and returns the final state', async () => {
    const definition = machine('A', {
      A: task('a', { Parameters: { 'who.$': '$$.Execution.Id', 'n.$': '$.n' }, Next: 'B' }),
      B: task('b', { Parameters: { 'from.$': '$.a.out' }, End: true }),
    });
    const run = createLocalWorkflowRuntime({
      definition,
      steps: steps({ a: (i) => ({ out: [i.who, i.n] }), b: (i) => i.from }),
    });
    expect(await run.run({ n: 0 }, options)).toEqual({ n: 0, a: { out: ['run-1', 0] }, b: ['run-1', 0] });
  });

  test('the local workflow engine retries only errors that match the task’s Retry rule', async () => {
    const calls: string[] = [];
    const error = broken();
    const definition = machine('A', { A: task('a', { Retry: retry, Catch: catchAll, End: true }), ...baseOptions });
    const fail = () => {
      calls.push('a');
      throw calls.length < 2 ? busy() : error;
    };
    const failures: unknown[] = [];
    const run = createLocalWorkflowRuntime({
      definition,
      steps: steps({ a: fail, tell: ({ failure }) => failures.push(failure) }),
    });
    await expect(run.run({}, options)).rejects.toBe(error);
    expect(calls).toHaveLength(2);
    expect(failures).toEqual([
      { Error: 'Broken', Cause: JSON.stringify({ errorType: 'Broken', errorMessage: 'the disk is broken' }) },
    ]);
  });

  test('the local workflow engine rethrows an uncaught error unchanged', async () => {
    const error = broken();
    const definition = machine('A', { A: task('a', { End: true }) });
    const run = createLocalWorkflowRuntime({ definition, steps: steps({ a: () => Promise.reject(error) }) });
    await expect(run.run({}, options)).rejects.toBe(error);
  });

  test('in the local workflow engine, a Step Functions Wait state pauses for the given time', async () => {
    const States = { W: { Type: 'Wait', SecondsPath: '$.s', Next: 'A' }, A: task('a', { End: true }) };
    const run = createLocalWorkflowRuntime({ definition: machine('W', States), steps: steps({ a: () => Date.now() }) });
    const before = Date.now();
    const { a } = (await run.run({ s: 1 }, options)) as { a: number };
    expect(a - before).toBeGreaterThan(900);
  });
});

describe('a step’s input and output', () => {
  test('a workflow step fails if its input or output does not match its schema', async () => {
    const strict = defineStep({
      name: 'a',
      env: [],
      input: z.strictObject({ n: z.number() }),
      output: z.strictObject({ ok: z.boolean() }),
      errors: [],
    });
    const A = task('a', { Parameters: { 'n.$': '$.n' }, End: true });
    const of = (answer: unknown) =>
      createLocalWorkflowRuntime({
        definition: machine('A', { A }),
        steps: { a: defineLocalStep(strict, async () => answer as never) },
      });
    await expect(of({ ok: true }).run({ n: 1 }, options)).resolves.toMatchObject({ a: { ok: true } });
    await expect(of({ ok: 1 }).run({ n: 1 }, options)).rejects.toMatchObject({ name: 'ContractBroken' });
    await expect(of({ ok: true }).run({ n: 'secret' }, options)).rejects.toMatchObject({
      name: 'ContractBroken',
      message: expect.not.stringContaining('secret'),
    });
  });

  test('a workflow’s state, and each step’s input and output, may not exceed 256 KiB', async () => {
    const half = 'x'.repeat(140_000);
    const definition = machine('A', {
      A: task('a', { Next: 'B', Catch: catchAll }),
      B: task('b', { End: true }),
      ...baseOptions,
    });
    const calls: string[] = [];
    const of = (a: unknown) =>
      createLocalWorkflowRuntime({
        definition,
        steps: steps({ a: () => a, b: () => calls.push('b'), tell: () => calls.push('tell') }),
      }).run({ half }, options);
    await expect(of('x'.repeat(262_144))).rejects.toMatchObject({
      name: 'StateTooLarge',
      message: expect.stringContaining('output of "A"'),
    });
    await expect(of(half)).rejects.toMatchObject({
      name: 'StateTooLarge',
      message: expect.stringContaining('state before "B"'),
    });
    await expect(of('x'.repeat(1000))).resolves.toBeDefined();
    expect(calls).toEqual(['b']);
  });

  test('a workflow run locally converts each step’s output to JSON, as Step Functions does', async () => {
    const definition = machine('A', { A: task('a', { End: true }) });
    const run = createLocalWorkflowRuntime({
      definition,
      steps: steps({ a: () => ({ at: new Date(0), gone: undefined }) }),
    });
    expect(await run.run({}, options)).toEqual({ a: { at: '1970-01-01T00:00:00.000Z' } });
  });
});

describe('a task that takes too long', () => {
  test('a workflow step that times out is stopped before it is retried or its failure is handled', async () => {
    let running = 0;
    let most = 0;
    let calls = 0;
    const again = [{ ErrorEquals: ['States.Timeout'], IntervalSeconds: 1, MaxAttempts: 1, BackoffRate: 1 }];
    const definition = machine('A', {
      A: task('a', { TimeoutSeconds: 1, Retry: again, Catch: catchAll, End: true }),
      ...baseOptions,
    });
    const slow = async (_: unknown, signal: AbortSignal) => {
      calls += 1;
      most = Math.max(most, ++running);
      await new Promise((resolve) => signal.addEventListener('abort', resolve));
      await sleep(100);
      running -= 1;
    };
    const tell = ({ failure }: Given) => expect([running, failure.Error]).toEqual([0, 'States.Timeout']);
    const run = createLocalWorkflowRuntime({ definition, steps: steps({ a: slow, tell }) });
    await expect(run.run({}, options)).rejects.toMatchObject({ name: 'StepTimedOut' });
    expect({ running, most, calls }).toEqual({ running: 0, most: 1, calls: 2 });
  });
});

describe('a Map state', () => {
  test('a workflow loop (Map state) with concurrency 1 finishes each item before it starts the next', async () => {
    const log: string[] = [];
    const work = async ({ item }: Given) => {
      log.push(`> ${String(item.value)}`);
      await sleep(item.value === 'a' ? 50 : 1);
      log.push(`< ${String(item.value)}`);
    };
    const definition = machine('M', {
      M: forEach(1, { Work: task('work', { End: true }) }, { Catch: undefined, End: true }),
    });
    await createLocalWorkflowRuntime({ definition, steps: steps({ work }) }).run({ items: ['a', 'b'] }, options);
    expect(log).toEqual(['> a', '< a', '> b', '< b']);
  });

  test('a workflow loop (Map state) keeps to its concurrency limit, and gives each item its own input', async () => {
    let running = 0;
    let most = 0;
    const seen: unknown[] = [];
    const work = async ({ item }: Given) => {
      most = Math.max(most, ++running);
      seen.push(item);
      await sleep(10);
      running -= 1;
    };
    const definition = machine('M', {
      M: forEach(3, { Work: task('work', { End: true }) }, { Catch: undefined, End: true }),
    });
    const items = [0, null, '', false, 'e', 'f', 'g'];
    await createLocalWorkflowRuntime({ definition, steps: steps({ work }) }).run({ items }, options);
    expect(most).toBe(3);
    expect(seen).toEqual(items.map((value, index) => ({ value, index })));
  });

  test('if one parallel workflow task fails, no more are started, and the running ones are aborted and awaited', async () => {
    const log: string[] = [];
    const error = broken();
    const work = async ({ item }: Given, signal: AbortSignal) => {
      log.push(`> ${String(item.value)}`);
      if (item.value === 'bad') throw error;
      await new Promise((resolve) => signal.addEventListener('abort', resolve));
      await sleep(100);
      log.push(`< ${String(item.value)}`);
    };
    const States = { Work: task('work', { Next: 'More' }), More: task('more', { End: true }) };
    const definition = machine('M', { M: forEach(2, States, { End: true }), ...baseOptions });
    const run = createLocalWorkflowRuntime({
      definition,
      steps: steps({ work, more: () => log.push('more'), tell: () => log.push('tell') }),
    });
    await expect(run.run({ items: ['good', 'bad', 'late'] }, options)).rejects.toBe(error);
    await sleep(50);
    expect(log).toEqual(['> good', '> bad', '< good', 'tell']);
  });
});

describe('aborting a local workflow run', () => {
  test('aborting a workflow cancels its tasks before running the catch handler', async () => {
    const log: string[] = [];
    const stop = new AbortController();
    const reason = new Error('Ctrl-C');
    const work = async ({ item }: Given, signal: AbortSignal) => {
      log.push(`> ${String(item.value)}`);
      setTimeout(() => stop.abort(reason), 10);
      await sleep(5_000, undefined, { signal }).catch(() => sleep(50));
      log.push(`< ${String(item.value)}`);
      throw new Error('aborted');
    };
    const definition = machine('M', {
      M: forEach(1, { Work: task('work', { End: true }) }, { End: true }),
      ...baseOptions,
    });
    const run = createLocalWorkflowRuntime({ definition, steps: steps({ work, tell: () => log.push('tell') }) });
    await expect(run.run({ items: ['a', 'b'] }, { ...options, signal: stop.signal })).rejects.toBe(reason);
    expect(log).toEqual(['> a', '< a', 'tell']);
  });

  test('aborting a workflow interrupts a Wait state at once', async () => {
    const States = { W: { Type: 'Wait', SecondsPath: '$.s', Next: 'A' }, A: task('a', { End: true }) };
    const stop = new AbortController();
    const run = createLocalWorkflowRuntime({ definition: machine('W', States), steps: steps({ a: () => 1 }) });
    setTimeout(() => stop.abort(new Error('Ctrl-C')), 20);
    await expect(run.run({ s: 300 }, { ...options, signal: stop.signal })).rejects.toThrow('Ctrl-C');
  });

  test('a local workflow that exceeds its time limit runs its error handler, and fails with RunTimedOut', async () => {
    const definition = {
      ...machine('A', { A: task('a', { Catch: catchAll, End: true }), ...baseOptions }),
      TimeoutSeconds: 1,
    };
    const log: string[] = [];
    const a = (_: unknown, signal: AbortSignal) => sleep(5_000, undefined, { signal });
    const run = createLocalWorkflowRuntime({ definition, steps: steps({ a, tell: () => log.push('tell') }) });
    await expect(run.run({}, options)).rejects.toMatchObject({ name: 'RunTimedOut' });
    expect(log).toEqual(['tell']);
  });
});

describe('a definition and its steps', () => {
  const definition = machine('A', { A: task('a', { Next: 'B' }), B: task('b', { End: true }) });
  test.each([
    ['a task without a step', { a: () => 1 }, 'no step for the task b'],
    ['a step without a task', { a: () => 1, b: () => 1, c: () => 1 }, 'no task for the step c'],
  ])('a workflow definition is refused with %s', (_, runs, message) => {
    expect(() => createLocalWorkflowRuntime({ definition, steps: steps(runs) })).toThrow(message);
  });

  test('the local workflow engine refuses a step named “b” whose definition is that of step “c”', () => {
    const run = async () => 1;
    expect(() =>
      createLocalWorkflowRuntime({
        definition,
        steps: { a: defineLocalStep(contract('a'), run), b: defineLocalStep(contract('c'), run) },
      }),
    ).toThrow('b is given the contract of c');
  });

  test('the local workflow engine rejects unsupported Step Functions features such as JSONata', () => {
    expect(() =>
      createLocalWorkflowRuntime({ definition: { ...definition, QueryLanguage: 'JSONata' }, steps: {} }),
    ).toThrow('QueryLanguage');
  });
});
