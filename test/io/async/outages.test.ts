import { AsyncResource } from 'node:async_hooks';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { hasWaitedWithin, retryDuringOutage, withOutageWaits } from '#io/async/outages.ts';
import { withTimeLimit } from '#io/async/time-limit.ts';
import { startAbortTimer } from '#local/timers.ts';

const AWAY = Object.assign(new Error('connect ECONNREFUSED'), { code: 'ECONNREFUSED' });

beforeEach(() => void jest.useFakeTimers({ now: 0 }));
afterEach(() => void jest.useRealTimers());

const ask = (awayMinutes: number, error: Error = AWAY, server = 'bucket') =>
  retryDuringOutage(server, async () => (Date.now() < awayMinutes * 60_000 ? Promise.reject(error) : 'answer'));

/** Runs `work` in a transfer in which the bucket has answered once. */
async function transfer(work: () => Promise<unknown>, abortSeconds = 9999) {
  const warnings: string[] = [];
  const { signal } = startAbortTimer(abortSeconds, new Error('Ctrl-C'));
  const ended = withOutageWaits({ signal, warn: (line) => warnings.push(line) }, () => ask(0).then(work))
    .catch((error: unknown) => error)
    .then((result) => ({ result, seconds: Date.now() / 1000, warnings }));
  await jest.advanceTimersByTimeAsync(3_600_000);
  return ended;
}

test('an outage of ten minutes is waited out, with one notice a minute for all requests', async () => {
  const { result, seconds, warnings } = await transfer(() => Promise.all([ask(10), ask(10)]));
  expect(result).toEqual(['answer', 'answer']);
  expect(seconds).toBeLessThan(611);
  expect(warnings).toHaveLength(11);
  expect([warnings[0], warnings[10]]).toEqual([
    'waiting for bucket, up to 15 min: connect ECONNREFUSED',
    'bucket answers again',
  ]);
});

test('the limit counts from the last answer', async () => {
  expect(await transfer(() => ask(10).then(() => ask(20)))).toMatchObject({ result: 'answer' });
});

test('a transfer gives up after fifteen minutes, and its cleanup does not wait again', async () => {
  const { result, seconds } = await transfer(() => ask(20).catch(() => ask(20)));
  expect([result, Math.floor(seconds / 60)]).toEqual([AWAY, 15]);
});

test.each([
  ['a refused login', () => ask(10, Object.assign(new Error('denied'), { statusCode: 403 }))],
  ['a missing object', () => ask(10, Object.assign(new Error('missing'), { code: 404 }))],
  ['a server that has never answered', () => ask(10, AWAY, 'typo')],
  ['a check', () => withTimeLimit(20, undefined, () => ask(10))],
])('%s fails at once', async (_, work) => {
  expect(await transfer(work)).toEqual({ result: expect.any(Error), seconds: 0, warnings: [] });
});

test('an abort ends the wait, also for a server that is silent', async () => {
  expect(await transfer(() => ask(10), 100)).toMatchObject({ result: AWAY, seconds: 100 });
  const hang = () => retryDuringOutage('bucket', () => new Promise(() => {}));
  expect(await transfer(hang, 100)).toMatchObject({ result: { code: 'ETIMEDOUT' }, seconds: 3600 + 110 });
});

test('a step’s time limit stands still during an outage, and runs out afterwards', async () => {
  const { result, seconds } = await transfer(async () => {
    const { signal } = startAbortTimer(
      60,
      new Error('too slow'),
      AsyncResource.bind(() => hasWaitedWithin(60)),
    );
    await ask(10);
    return new Promise((resolve) => signal.addEventListener('abort', () => resolve('timed out')));
  });
  expect([result, seconds]).toEqual(['timed out', 660]);
});
