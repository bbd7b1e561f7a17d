import { afterEach, expect, jest, test } from '@jest/globals';
import { showElapsedTime } from '#scripts/demo-aws/elapsed.ts';

afterEach(() => void jest.useRealTimers());

test.each([
  [true, '\r'],
  [false, '\n'],
])('the AWS demo prints its elapsed time every 20 seconds until it ends (terminal: %s)', (isTTY, end) => {
  jest.useFakeTimers();
  const written: string[] = [];
  const shown = showElapsedTime({ isTTY, write: (text) => written.push(text) });
  jest.advanceTimersByTime(40_000);
  shown[Symbol.dispose]();
  jest.advanceTimersByTime(40_000);
  expect(written).toEqual([expect.stringContaining('20 s'), expect.stringContaining('40 s')]);
  expect(written.map((text) => text.at(-1))).toEqual([end, end]);
});
