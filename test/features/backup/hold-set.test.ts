import { afterEach, expect, jest, test } from '@jest/globals';
import { type Vault, VaultUnavailable } from '#core/vault.ts';
import { withSetProtectedFromRetention } from '#features/backup/hold-set.ts';
import type { ProgressEvent } from '#features/shared/context.ts';
import { readActiveHolds } from '#vault/sets/holds.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { createTestContext } from '../../support/context.ts';

const now = new Date('2026-11-01T00:00:00Z');
const set = { node: 'validator-1', seq: 7 };

afterEach(() => void jest.useRealTimers());

function fixture(vault: Vault = new MemoryVault()) {
  const warnings: ProgressEvent[] = [];
  const ctx = createTestContext({ cwd: '.', clock: { now: () => now }, events: warnings });
  const use = <T>(work: () => Promise<T>) => withSetProtectedFromRetention(ctx, vault, set, 'drill', work);
  return { vault, warnings, use, held: async () => [...(await readActiveHolds(vault, set.node, now)).keys()] };
}

test('a backup is protected from deletion while in use, and released afterwards even on failure', async () => {
  const { use, held } = fixture();
  expect(await use(held)).toEqual([set.seq]);
  expect(await held()).toEqual([]);
  await expect(use(() => Promise.reject(new Error('no')))).rejects.toThrow('no');
  expect(await held()).toEqual([]);
});

test('reading a backup from a read-only vault works, but warns that it cannot be locked against deletion', async () => {
  const vault = new MemoryVault();
  vault.putOnce = async () => Promise.reject(new VaultUnavailable('403', ''));
  const { use, warnings } = fixture(vault);
  expect(await use(async () => 'done')).toBe('done');
  expect(warnings).toEqual([{ type: 'warning', message: expect.stringContaining('validator-1/7') }]);
});

test('a long restore is warned an hour before its hold ends, and when it has ended', async () => {
  jest.useFakeTimers({ now, doNotFake: ['nextTick', 'setImmediate'] });
  const events: ProgressEvent[] = [];
  const ctx = createTestContext({ cwd: '.', clock: { now: () => new Date() }, events });

  const counts = await withSetProtectedFromRetention(ctx, new MemoryVault(), set, 'restore', async () =>
    [22, 1, 1, 10].map((hours) => {
      jest.advanceTimersByTime(hours * 3_600_000);
      return events.length;
    }),
  );

  expect(counts).toEqual([0, 1, 2, 2]);
  expect(events.map(({ message }) => message)).toEqual([
    expect.stringMatching(/ends at 2026-11-02T00:00:00Z.*`ledgerhold hold validator-1\/7 --reason restore`/),
    expect.stringContaining('ended at 2026-11-02T00:00:00Z'),
  ]);
  expect(jest.getTimerCount()).toBe(0);
});
