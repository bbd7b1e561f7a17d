import { setImmediate } from 'node:timers/promises';
import { expect, test } from '@jest/globals';
import { type CacheOptions, createCache } from '#io/async/cache.ts';

function createFixture(options: CacheOptions<number> = { maxAgeMs: 1000, graceMs: 1000 }) {
  const fixture = { now: 0, loads: 0, isFailing: false };
  const cache = createCache({ now: () => new Date(fixture.now) });
  const load = async () => {
    if (fixture.isFailing) throw new Error('unreachable');
    fixture.loads += 1;
    return fixture.loads;
  };
  const read = async (version = 'a') => {
    const data = await cache.read('key', { ...options, version }, load);
    await setImmediate();
    return data;
  };
  return { fixture, read };
}

test('concurrent cache reads load the value only once', async () => {
  const { read } = createFixture();
  expect([...(await Promise.all([read(), read()])), await read(), await read('b')]).toEqual([1, 1, 1, 2]);
});

test('the in-memory cache returns a just-expired value while reloading it, but not a long-expired one', async () => {
  const { fixture, read } = createFixture();
  await read();
  fixture.now = 1500;
  expect([await read(), await read()]).toEqual([1, 2]);
  fixture.now = 9000;
  expect(await read()).toBe(3);
});

test('the in-memory cache stops returning an old value once reloading it has failed', async () => {
  const { fixture, read } = createFixture();
  await read();
  Object.assign(fixture, { now: 1500, isFailing: true });
  await read();
  await expect(read()).rejects.toThrow('unreachable');
});

test('a cached value is fetched again after the system clock goes backwards', async () => {
  const { fixture, read } = createFixture();
  await read();
  fixture.now = -60_000;
  expect(await read()).toBe(2);
});

test('the in-memory cache can keep each value for a different length of time', async () => {
  const { fixture, read } = createFixture({ maxAgeMs: (loads) => 1000 * loads });
  const answers: number[] = [];
  for (fixture.now of [0, 999, 1000, 2999, 3000]) answers.push(await read());
  expect(answers).toEqual([1, 1, 2, 2, 3]);
});

test.each([0, 500])(
  'after a failed read, the in-memory cache waits %i ms before it tries the source again',
  async (failureMs) => {
    const { fixture, read } = createFixture({ maxAgeMs: 1000, failureMs });
    fixture.isFailing = true;
    await expect(read()).rejects.toThrow('unreachable');
    fixture.isFailing = false;
    expect(await read().catch(() => 'failed')).toBe(failureMs === 0 ? 1 : 'failed');
    fixture.now = 500;
    expect(await read()).toBe(1);
  },
);
