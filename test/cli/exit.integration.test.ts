import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { runCli } from '../support/cli/cli.ts';

beforeEach(() => void jest.useFakeTimers({ doNotFake: ['nextTick', 'queueMicrotask', 'setImmediate'] }));
afterEach(() => void jest.useRealTimers());

test.each([
  [3_000, 1],
  [1_000, 0],
])('after Ctrl-C, a hint on how to force-quit appears only if shutdown is slow (%i ms)', async (ms, times) => {
  const { exit, stderr } = await runCli(['status'], {
    cwd: import.meta.dirname,
    env: {},
    onStart: (send) => {
      send('SIGINT');
      send('SIGINT');
      jest.advanceTimersByTime(ms);
    },
  });
  expect(stderr.split('Send the same signal again to end at once').length - 1).toBe(times);
  expect(exit).toBe(130);
  expect(jest.getTimerCount()).toBe(0);
});
