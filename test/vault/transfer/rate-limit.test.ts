import { randomBytes } from 'node:crypto';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { readAllBytes, toByteStream } from '#io/streams/chunks.ts';
import { createRateLimit, limitVaultReads } from '#vault/transfer/rate-limit.ts';
import type { ThrottleClock } from '#vault/transfer/throttle.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';

const RATE = 1000;
const NEVER = AbortSignal.any([]);
const timer: ThrottleClock = { now: () => Date.now(), wait: (ms) => new Promise((done) => setTimeout(done, ms)) };

beforeEach(() => void jest.useFakeTimers());
afterEach(() => void jest.useRealTimers());

/** Resolves to the second in which each piece of work ends. */
async function measureSeconds(...works: Promise<unknown>[]): Promise<number[]> {
  const start = Date.now();
  const ends = Promise.all(works.map((work) => work.then(() => Math.ceil((Date.now() - start) / 1000))));
  await jest.advanceTimersByTimeAsync(60_000);
  return ends;
}

test('streams share one rate, and a small one does not wait for the large chunk of another', async () => {
  const limit = createRateLimit(RATE, async () => 1, timer);
  const read = (bytes: number) => readAllBytes(limit.limitStream(toByteStream(Buffer.alloc(bytes)), NEVER));

  expect(await measureSeconds(read(9 * RATE), read(RATE))).toEqual([10, 2]);
});

test('a process gets its share of the rate, and all of it when the others have ended', async () => {
  const start = Date.now();
  const limit = createRateLimit(RATE, async () => (Date.now() - start < 4000 ? 2 : 1), timer);

  expect(await measureSeconds(limit.take(6 * RATE, NEVER))).toEqual([8]);
});

test('both the files and the documents of a vault count, and arrive unchanged', async () => {
  const vault = new MemoryVault();
  const bytes = randomBytes(3 * RATE + 1);
  await vault.putOnce('a', bytes);
  const limited = limitVaultReads(
    vault,
    createRateLimit(RATE, async () => 1, timer),
    NEVER,
  );
  const reads = Promise.all([readAllBytes(limited.read('a')), limited.get('a')]);

  expect(await measureSeconds(reads)).toEqual([6]);
  expect((await reads).map((each) => Buffer.from(each ?? []))).toEqual([bytes, bytes]);
});

test('a wait ends with the reason of its signal', async () => {
  const stop = new AbortController();
  const waiting = createRateLimit(RATE, async () => 1).take(1e9, stop.signal);
  stop.abort(new Error('interrupted'));

  await expect(waiting).rejects.toThrow('interrupted');
});
