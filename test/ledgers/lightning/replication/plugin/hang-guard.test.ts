import { PassThrough } from 'node:stream';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { createHangGuard, sendHeartbeats } from '#ledgers/lightning/replication/plugin/hang-guard.ts';

beforeEach(() => void jest.useFakeTimers());
afterEach(() => void jest.useRealTimers());

function createWorker() {
  const { promise: ended, resolve } = Promise.withResolvers<string>();
  return { input: new PassThrough(), output: new PassThrough(), ended, kill: jest.fn(() => resolve('SIGKILL')) };
}

test('a worker that sends heartbeats may wait for its replica for any time', async () => {
  const worker = createWorker();
  createHangGuard()(worker);
  sendHeartbeats(worker.output);

  await jest.advanceTimersByTimeAsync(600_000);
  expect(worker.kill).not.toHaveBeenCalled();
});

test('a silent worker is killed after half a minute, and the next one gets twice as long', async () => {
  const guard = createHangGuard();
  for (const seconds of [30, 60]) {
    const worker = createWorker();
    const { ended } = guard(worker);

    await jest.advanceTimersByTimeAsync(seconds * 1000 - 1);
    expect(worker.kill).not.toHaveBeenCalled();
    await jest.advanceTimersByTimeAsync(1);
    expect(await ended).toBe(`it hung for ${seconds} s`);
  }
});
