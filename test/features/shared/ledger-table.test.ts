import { expect, jest, test } from '@jest/globals';
import { type LedgerEntry, loadHooks, loadHooksOfAll } from '#features/shared/ledger-table.ts';

function createLedger(...protocols: string[]) {
  const hooks = { listUnreached: () => [] };
  const restore = jest.fn(async () => hooks);
  return { protocols, hooks, load: { restore } } satisfies LedgerEntry & { hooks: unknown };
}

test('only the ledger that has a protocol is loaded', async () => {
  const used = createLedger('one', 'two');
  const other = createLedger('three');

  expect(await loadHooks([other, used], 'restore', 'two')).toBe(used.hooks);
  expect(other.load.restore).not.toHaveBeenCalled();
});

test('a ledger with several of the protocols is loaded once, and without protocols every ledger is', async () => {
  const table = [createLedger('one', 'two'), createLedger('three')];

  expect(await loadHooksOfAll(table, 'restore', ['one', 'two'])).toHaveLength(1);
  expect(await loadHooksOfAll(table, 'restore', [])).toEqual([]);
  expect(await loadHooksOfAll(table, 'restore')).toHaveLength(2);
});

test('a protocol without a ledger, or a ledger without the subject, has no hooks', async () => {
  expect(await loadHooks([createLedger('one')], 'restore', 'two')).toBeUndefined();
  expect(await loadHooks([createLedger('one')], 'backup', 'one')).toBeUndefined();
});
