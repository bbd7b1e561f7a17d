import { afterEach, expect, jest, test } from '@jest/globals';
import { NodeName } from '#core/names.ts';
import { buildNodeControl } from '#core/restore/deployments.ts';
import { DONE, notDone } from '#core/restore/steps.ts';
import type { Run, RunCondition, Step } from '#features/restore/contracts/recovery.ts';
import { runWatched } from '#features/restore/loop/watched-action.ts';
import { StepFailed } from '#features/restore/shared/run-errors.ts';
import { watchScaledNodes } from '#features/restore/steps/stay-down.ts';

afterEach(() => void jest.useRealTimers());

test.each([
  [{ kubernetes: { namespace: 'sv', deployments: ['participant'] } }, ['restore', 'answers']],
  [{ ecs: { cluster: 'ledger', services: ['participant'] } }, ['restore', 'answers']],
  [{ systemd: { units: ['participant'] } }, ['answers']],
])('with %j, the steps that watch the stopped node are %j', (deployment, expected) => {
  const { stop = [], start = [] } = buildNodeControl(deployment) ?? {};
  const wait = (id: string): Step => ({ id, title: id, action: 'wait' });
  const steps: Step[] = [
    wait('plan'),
    { id: 'stop-bank', title: '', action: 'commands', directions: stop },
    { id: 'restore', title: '', action: async () => {} },
    wait('answers'),
    { id: 'start-bank', title: '', action: 'commands', directions: start },
    wait('moving'),
  ];

  const watched = watchScaledNodes({
    nodes: [NodeName.parse('bank')],
    steps,
    summary: [],
    facts: [],
    loses: [],
    after: [],
  });

  expect(watched.steps.filter(({ watches }) => watches !== undefined).map(({ id }) => id)).toEqual(expected);
});

test('a condition that fails during a long action is contained, and the action continues even if that fails', async () => {
  jest.useFakeTimers();
  const warnings: string[] = [];
  const run = { ctx: { report: ({ message }: { message: string }) => warnings.push(message) } } as unknown as Run;
  let isUp = false;
  let stops = 0;
  const condition: RunCondition = {
    id: 'down',
    title: 'bank stays down',
    remedy: '',
    read: async () => (isUp ? notDone('it runs') : DONE),
    contain: async () => {
      if ((stops += 1) === 1) throw new StepFailed('scale', 'refused');
      isUp = false;
    },
  };
  const action = Promise.withResolvers<void>();
  const running = runWatched(() => action.promise, [condition], run);

  await jest.advanceTimersByTimeAsync(10_000);
  expect(stops).toBe(0);
  isUp = true;
  await jest.advanceTimersByTimeAsync(10_000);
  action.resolve();
  await running;

  expect([isUp, stops, jest.getTimerCount()]).toEqual([false, 2, 0]);
  expect(warnings).toEqual([expect.stringContaining('bank stays down: it runs'), expect.stringContaining('refused')]);
});
