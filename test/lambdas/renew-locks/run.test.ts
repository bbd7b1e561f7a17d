import { expect, test } from '@jest/globals';
import { DEFAULT_LOCK, type LockPolicy, type RenewLocks } from '#core/storage/object-lock.ts';
import { run } from '#lambdas/renew-locks/run.ts';
import { isVaultKey } from '#vault/files/uncited.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';

const at = (hour: number) => new Date(Date.UTC(2026, 10, 1, hour));

test('locks are renewed daily since the last complete renewal, and all of them after a change of the policy', async () => {
  const vault = new MemoryVault();
  const calls: [number, Date | undefined][] = [];
  const call = (
    hour: number,
    { policy = DEFAULT_LOCK, fails = false }: { policy?: LockPolicy; fails?: boolean } = {},
  ) => {
    const renew: RenewLocks = async ({ last }) => {
      calls.push([hour, last]);
      if (fails) throw new Error('refused');
      return { at: at(hour), renewed: 1 };
    };
    return run({}, { vault, policy, renew, clock: { now: () => at(hour) } });
  };
  // A marker from the future does not count.
  await call(1000);
  await call(0);
  await call(23);
  await expect(call(24, { fails: true })).rejects.toThrow('refused');
  await call(25);
  await call(26, { policy: { ...DEFAULT_LOCK, artifactDays: 30 } });
  expect(calls.slice(1)).toEqual([
    [0, undefined],
    [24, at(0)],
    [25, at(0)],
    [26, undefined],
  ]);
  expect([...vault.objects.keys()].every(isVaultKey)).toBe(true);
});

test('a renewal that runs out of time is continued, and counts from its start', async () => {
  const vault = new MemoryVault();
  const requests: unknown[] = [];
  for (const [hour, stoppedAfter] of [[0, 'keys/a.pem'], [1, 'sets/a'], [2], [3], [24]] as const) {
    const renew: RenewLocks = async ({ last, startAfter }) => {
      requests.push([last, startAfter]);
      return { at: at(hour), renewed: 1, ...(stoppedAfter && { stoppedAfter }) };
    };
    await run({}, { vault, policy: DEFAULT_LOCK, renew, clock: { now: () => at(hour) } });
  }
  expect(requests).toEqual([
    [undefined, undefined],
    [undefined, 'keys/a.pem'],
    [undefined, 'sets/a'],
    [at(0), undefined],
  ]);
});

test('a compliance lock that is left to end keeps every lock due, but once a day', async () => {
  const vault = new MemoryVault();
  const requests: unknown[] = [];
  for (const hour of [0, 1, 2, 25, 26, 49]) {
    const renew: RenewLocks = async ({ last }) => {
      requests.push([hour, last]);
      return { at: at(hour), renewed: 0, ...(hour === 0 && { isWaiting: true, stoppedAfter: 'sets/a' }) };
    };
    await run({}, { vault, policy: DEFAULT_LOCK, renew, clock: { now: () => at(hour) } });
  }
  expect(requests).toEqual([
    [0, undefined],
    [1, undefined],
    [25, undefined],
    [49, at(25)],
  ]);
  expect([...vault.objects.keys()].every(isVaultKey)).toBe(true);
});

test('a file without a lock fails each hourly call, until a renewal finds none', async () => {
  const vault = new MemoryVault();
  const requests: unknown[] = [];
  const call = (hour: number) => {
    const renew: RenewLocks = async ({ last }) => {
      requests.push(last);
      return { at: at(hour), renewed: 0, unlocked: hour === 0 ? ['sets/a/runs/x/1/a.dump'] : [] };
    };
    return run({}, { vault, policy: DEFAULT_LOCK, renew, clock: { now: () => at(hour) } });
  };
  await expect(call(0)).rejects.toThrow('a.dump');
  await expect(call(1)).rejects.toThrow('without a lock');
  for (const hour of [24, 25]) await call(hour);
  expect(requests).toEqual([undefined, at(0)]);
});
