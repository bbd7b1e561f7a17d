import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { hasWaitedWithin, withOutageWaits } from '#io/async/outages.ts';
import { createPacer } from '#io/async/pacer.ts';
import { markPushback, readPushback } from '#io/async/pushback.ts';
import { PATIENCE_SECONDS, type RetryPolicy, withRetry } from '#io/async/retry.ts';
import { withRetryLimits } from '#io/async/retry-limits.ts';
import { withTimeLimit } from '#io/async/time-limit.ts';

const toHead = (status: number, headers: Record<string, string> = {}) => ({
  status,
  headers: new Map(Object.entries(headers)),
});

function refuse(status: number, retryAfter?: number): never {
  const head = toHead(status, retryAfter === undefined ? {} : { 'retry-after': String(retryAfter) });
  throw markPushback(new Error(`HTTP ${status}`), readPushback(head));
}

const pause = (seconds: number) => new Promise((resolve) => setTimeout(resolve, seconds * 1000));
const createPolicy = (): RetryPolicy => ({
  delays: [1, 4],
  pause,
  isRetryable: () => true,
  pacer: createPacer('node-1'),
});

/** Resolves to the result of `work` or its error's message, and to the virtual time that it took. */
async function measure(work: () => Promise<unknown>): Promise<{ result: unknown; seconds: number }> {
  const start = performance.now();
  const ended = work()
    .catch((error: Error) => error.message)
    .then((result) => ({ result, seconds: (performance.now() - start) / 1000 }));
  await jest.runAllTimersAsync();
  return ended;
}

beforeEach(() => void jest.useFakeTimers());
afterEach(() => void jest.useRealTimers());

test.each<[string, number | undefined]>([
  ['7', 7],
  [' 1.5 ', 1.5],
  ['Wed, 30 Dec 2026 12:00:20 GMT', 20],
  ['Wed Dec 30 12:00:20 2026', 20],
  ['86400', 60],
  ['9'.repeat(400), 60],
  ['Fri, 31 Dec 9999 23:59:59 GMT', 60],
  ['Wed, 30 Dec 2026 11:00:00 GMT', undefined],
  ['0', undefined],
  ['-5', undefined],
  ['soon 2030', undefined],
  ['', undefined],
])('Retry-After: %.40s is read as %s seconds, by the server’s clock', (value, seconds) => {
  const head = toHead(429, { 'retry-after': value, date: 'Wed, 30 Dec 2026 12:00:00 GMT' });
  expect(readPushback(head)).toEqual({ kind: 'slow-down', retryAfterSeconds: seconds });
});

describe('a server that says to slow down', () => {
  test('a request is repeated when Retry-After has passed, and other requests wait too', async () => {
    const policy = createPolicy();
    const times: number[] = [];
    const start = performance.now();
    const send = async () => (times.push((performance.now() - start) / 1000) === 1 ? refuse(429, 20) : 'served');

    await measure(() => Promise.all([withRetry(send, policy), pause(5).then(() => withRetry(send, policy))]));
    expect(times).toEqual([0, 20, 20]);
  });

  test('a server that serves nothing is given up within the patience, after few requests', async () => {
    const send = jest.fn(async () => refuse(429));
    const { result, seconds } = await measure(() => withRetry(send, createPolicy()));

    expect(result).toBe('HTTP 429');
    expect(seconds).toBeGreaterThan(60);
    expect(seconds).toBeLessThanOrEqual(PATIENCE_SECONDS);
    expect(send.mock.calls.length).toBeLessThan(12);
  });

  test.each([429, 503])('requests adapt to a limit of ten a second that answers %i', async (status) => {
    const policy = createPolicy();
    let servedAt = -Infinity;
    let refused = 0;
    const send = async () => {
      await pause(0.005);
      if (performance.now() - servedAt >= 100) return void (servedAt = performance.now());
      refused += 1;
      refuse(status);
    };
    const sendTen = async () => {
      for (let sent = 0; sent < 10; sent += 1) await withRetry(send, policy);
    };

    const { result, seconds } = await measure(() => Promise.all(Array.from({ length: 50 }, sendTen)));
    expect(result).toHaveLength(50);
    expect(refused).toBeLessThan(200);
    expect(seconds).toBeLessThan(2 * 50);
  });

  test('the pacing ends when the server no longer refuses', async () => {
    const policy = createPolicy();
    const sendMany = async () => {
      for (let sent = 0; sent < 100; sent += 1) await withRetry(async () => 'served', policy);
    };
    await measure(sendMany);
    await measure(() => withRetry(async (attempt) => (attempt === 1 ? refuse(429) : 'served'), policy));

    expect((await measure(sendMany)).seconds).toBeGreaterThan(0);
    expect((await measure(sendMany)).seconds).toBe(0);
  });

  test('a transfer reports a long wait, which its time limits do not count', async () => {
    const warn = jest.fn();
    const transfer = async () => {
      await withRetry(async (attempt) => (attempt === 1 ? refuse(429, 30) : 'served'), createPolicy());
      return hasWaitedWithin(60);
    };

    expect((await measure(() => withOutageWaits({ signal: AbortSignal.any([]), warn }, transfer))).result).toBe(true);
    expect(warn.mock.calls).toEqual([['slowing down for node-1: HTTP 429']]);
  });
});

describe('a server that is down', () => {
  test.each<[number, number | undefined]>([
    [502, undefined],
    [503, undefined],
    [503, 1],
    [503, 3600],
  ])('HTTP %i with Retry-After: %s is reported after the usual five seconds', async (status, retryAfter) => {
    const outcome = await measure(() => withRetry(async () => refuse(status, retryAfter), createPolicy()));
    expect(outcome).toEqual({ result: `HTTP ${status}`, seconds: 5 });
  });

  test('a server that goes down behind a load balancer is reported after five seconds, however many requests wait', async () => {
    const policy = createPolicy();
    await withRetry(async () => 'served', policy);
    const sendMany = () => Promise.all(Array.from({ length: 128 }, () => withRetry(async () => refuse(503), policy)));

    const { result, seconds } = await measure(sendMany);
    expect(result).toBe('HTTP 503');
    expect(seconds).toBeLessThan(7.5);
  });
});

describe('the limits of a caller', () => {
  const send = () => withRetry(async () => refuse(429, 20), createPolicy());

  test('no pause lasts beyond the remaining time', async () => {
    expect(await measure(() => withRetryLimits({ seconds: 30 }, send))).toEqual({ result: 'HTTP 429', seconds: 20 });
  });

  test('a check reports the rate limit instead of its own timeout', async () => {
    expect(await measure(() => withTimeLimit(10, undefined, send))).toEqual({ result: 'HTTP 429', seconds: 0 });
  });

  test('after an interruption, a rate limit is not waited for', async () => {
    const signal = AbortSignal.abort();
    expect(await measure(() => withRetryLimits({ signal }, send))).toEqual({ result: 'HTTP 429', seconds: 0 });
  });
});
