import { expect, test } from '@jest/globals';
import { createCalendar } from '#core/time/calendar.ts';
import { listCopiedFiles } from '#vault/copies/copied-files.ts';
import { copyMissingVaultObjects } from '#vault/copies/copy-vault.ts';
import { requireSetBySelector } from '#vault/logs/manifests.ts';
import { giveUpIdentities } from '#vault/sets/rollbacks.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { listProtectedBackups } from '../../support/decision/second-account.ts';
import { createNotedNode } from '../../support/sets/noted-node.ts';

test('both vaults keep the last backup of an earlier identity until a person gives it up', async () => {
  const node = createNotedNode();
  for (const identity of ['old', 'old']) await node.backUp({ identity });
  for (const reason of ['config-change', 'manual', 'manual'] as const) await node.backUp({ identity: 'new' }, reason);
  const giveUp = async (id: string) =>
    giveUpIdentities(node, (await requireSetBySelector(node.vault, id)).manifest, 'ann');
  const listKeptInSecond = async () => {
    const vault = new MemoryVault();
    await copyMissingVaultObjects(node.vault, vault);
    const copies = await listCopiedFiles(vault, 'toy-1', new Date(-1));
    const request = {
      vault,
      network: node.network,
      now: new Date(vault.modifiedAt.getTime() + 86_400_000),
      pruningWindows: undefined,
    };
    const dated = copies.map((copy) => ({ ...copy, takenAt: new Date(copy.slot!) }));
    const policy = { keep: { keepLast: 1 }, calendar: createCalendar('UTC') };
    const journal = { note: () => {}, failure: () => {} };
    return [...(await listProtectedBackups(dated, { ...request, ...policy, journal }))].sort();
  };
  expect(await node.listKept()).toEqual([2, 3, 5]);
  expect(await listKeptInSecond()).toEqual(['toy-1/2', 'toy-1/3', 'toy-1/5']);
  expect([await giveUp('toy-1/4'), await giveUp('toy-1/2')]).toEqual([false, true]);
  expect(await node.listKept()).toEqual([3, 5]);
  expect(await listKeptInSecond()).toEqual(['toy-1/3', 'toy-1/5']);
  expect(await node.listAlarms()).toEqual([]);
});

test.each([
  [{ 'toy-1': 48 }, 720, [1, 3, 5]],
  [{ 'toy-1': 720 }, 48, [1, 3, 5]],
  [{ '*': 48 }, 720, [1, 3, 5]],
  [{ other: 48 }, 720, [1, 5]],
])(
  'with pruning windows %j and a ledger’s limit of %i hours, retention keeps %j',
  async (pruningWindows, hours, kept) => {
    const node = createNotedNode();
    for (const day of [1, 2, 3, 4, 5]) await node.backUp({}, day === 1 ? 'pre-upgrade' : 'manual');
    expect(await node.listKept({ pruningWindows, maxGapHours: () => hours })).toEqual(kept);
  },
);

test('retention leaves no gap longer than the pruning schedule that the newest backup has noted', async () => {
  const node = createNotedNode();
  for (const day of [1, 2, 3, 4, 5])
    await node.backUp({ pruningSeconds: '172800' }, day === 1 ? 'pre-upgrade' : 'manual');
  expect(await node.listKept({ pruningWindows: { 'toy-1': 720 } })).toEqual([1, 3, 5]);
});
