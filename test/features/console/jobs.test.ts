import { setImmediate } from 'node:timers/promises';
import { expect, test } from '@jest/globals';
import type { OutcomeJson } from '#features/console/contract.ts';
import { CANCEL_ACTION, createJobRunner, type JobRequest } from '#features/console/jobs.ts';

const CHECK = { kind: 'check', member: 'bank-a' } as const;
const PASSED: OutcomeJson = { severity: 'ok', message: 'passed', details: [] };

/** A task that hangs, like a call to a dead mount. */
function startHangingTask(isCancellable: boolean) {
  const runner = createJobRunner({ actor: 'tester', report: () => {} }, () => {});
  const answer = Promise.withResolvers<OutcomeJson>();
  const signals: AbortSignal[] = [];
  const task: JobRequest = {
    title: 'Check',
    isCancellable,
    run: (_, cancelled) => (signals.push(cancelled), answer.promise),
  };
  const { id } = runner.start(CHECK, task, null);
  const cancel = async () => {
    runner.start({ kind: 'cancel', job: id }, CANCEL_ACTION.cancel(), null);
    await setImmediate();
  };
  const listMessages = () => runner.list().map(({ outcome }) => outcome?.message);
  return { runner, task, answer, signals, cancel, listMessages };
}

test('a job that hangs is cancelled at once, and the next attempt waits until its call has returned', async () => {
  const { runner, task, answer, signals, cancel, listMessages } = startHangingTask(true);
  await cancel();
  expect(listMessages()).toEqual(['Cancelled']);

  runner.start(CHECK, task, null);
  await setImmediate();
  expect(signals.map(({ aborted }) => aborted)).toEqual([true]);

  answer.resolve(PASSED);
  await runner.waitUntilIdle();
  expect(listMessages()).toEqual(['Cancelled', 'passed']);
});

test('a job that cannot be cancelled continues', async () => {
  const { signals, cancel, listMessages } = startHangingTask(false);
  await cancel();
  expect(signals.map(({ aborted }) => aborted)).toEqual([false]);
  expect(listMessages()).toEqual([undefined, expect.stringContaining('cannot be cancelled')]);
});
