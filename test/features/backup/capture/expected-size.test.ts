import { expect, jest, test } from '@jest/globals';
import { ComponentName, NodeName } from '#core/names.ts';
import { readPreviousSize, withExpectedSize } from '#features/backup/capture/expected-size.ts';
import { MemoryVault } from '#test/fakes/memory-vault.ts';
import { writeToyBackups } from '#test/support/growth/long-histories.ts';
import { generateKeys } from '#test/support/sets/toy-sets.ts';

/** The totals that are shown for a database of 500 GB after these bytes. */
async function listTotals(readPrevious: () => Promise<number>, steps: readonly number[]) {
  const totals: (number | undefined)[] = [];
  const report = withExpectedSize(({ of }) => totals.push(of), readPrevious);
  for (const bytes of steps) {
    report({ bytes, of: 500e9 });
    await Promise.resolve();
  }
  return totals;
}

test('a long dump is compared with the previous one, until it has outgrown that', async () => {
  expect(await listTotals(async () => 200e9, [1e8, 1e9, 201e9, 300e9])).toEqual([500e9, 200e9, 200e9, 500e9]);
});

test('a small dump reads no earlier backup, and a failed read changes nothing', async () => {
  const fail = jest.fn(() => Promise.reject(new Error('denied')));

  await listTotals(fail, [1e6]);
  expect(fail).not.toHaveBeenCalled();

  expect(await listTotals(fail, [1e8, 1e9])).toEqual([500e9, 500e9]);
  expect(fail).toHaveBeenCalledTimes(1);
});

test('the previous size is known after the first backup', async () => {
  const vault = new MemoryVault();
  const order = { node: NodeName.parse('bank'), component: ComponentName.parse('participant') };
  expect(await readPreviousSize(vault, order)).toBeUndefined();

  await writeToyBackups({ vault, keys: generateKeys(), node: 'bank' }, [new Date('2026-11-21T08:00:00Z')]);
  expect(await readPreviousSize(vault, order)).toBeGreaterThan(0);
});
