import { expect, test } from '@jest/globals';
import { NodeName, Sha256, toInstant } from '#core/names.ts';
import type { RestoreEntry } from '#core/restore/restore-log.ts';
import { RunRecord } from '#core/restore/run-record.ts';
import { appendRestoreEntry } from '#vault/records/restores.ts';
import { createNotedNode } from '../../support/sets/noted-node.ts';

test.each([
  ['an undo', 'undone', 'a'],
  ['a second try', 'restored', 'b'],
] as const)('after %s, the backup that closed the first restore counts only by name or time', async (_, act, plan) => {
  const node = createNotedNode();
  const record = (entry: { act: typeof act; plan: string }) => {
    node.wait(1);
    return appendRestoreEntry(node.vault, node.signer, {
      network: node.network,
      node: NodeName.parse('toy-1'),
      act: entry.act,
      plan: Sha256.parse(entry.plan.repeat(64)),
      set: 'toy-1/1',
      at: toInstant(node.clock.now()),
      user: 'ann',
      by: 'ann',
      databases: [{ component: 'ledger', database: 'ledger', keptAs: null }],
    });
  };
  await node.backUp({});
  await record({ act: 'restored', plan: 'a' });
  await node.backUp({});
  node.wait(1);
  const before = node.clock.now();
  expect(await node.choose()).toBe(2);

  await record({ act, plan });
  expect(await node.choose()).toBe(1);
  expect(await node.readRecovery()).toMatchObject({ backup: 'toy-1/1' });
  expect(await node.listKept()).toEqual([1, 2]);
  expect([await node.choose({ set: 'toy-1/2' }), await node.choose({ to: before })]).toEqual([2, 2]);

  await node.backUp({});
  expect([await node.choose(), await node.listKept()]).toEqual([3, [3]]);
});

test.each([
  ['before it has started the node', [], false, 2],
  ['after it has started the node', ['start-toy-1'], false, 1],
  ['and backups are resumed by hand', [], true, 1],
])(
  'a second try discards the first one’s backups only if the node ran: abandoned %s',
  async (_, ids, isResumed, chosen) => {
    const node = createNotedNode();
    const record = (plan: string, entry: Pick<RestoreEntry, 'act' | 'run' | 'set' | 'databases'>) => {
      node.wait(1);
      return appendRestoreEntry(node.vault, node.signer, {
        network: node.network,
        node: NodeName.parse('toy-1'),
        plan: Sha256.parse(plan.repeat(64)),
        at: toInstant(node.clock.now()),
        user: 'ann',
        by: 'ann',
        ...entry,
      });
    };
    const databases = [{ component: 'ledger', database: 'ledger', keptAs: null }];
    await node.backUp({});
    await record('a', { act: 'restored', set: 'toy-1/1', databases });
    await node.backUp({});
    const at = toInstant(node.clock.now());
    await record('b', { act: 'restored', set: 'toy-1/1', databases });
    const steps = ids.map((id) => ({ id, how: 'ran', at }));
    const run = { turn: 1, holder: '', nodes: ['toy-1'], startedAt: at, file: '', options: {}, steps, notes: {} };
    await record('b', { act: 'run', run: RunRecord.parse({ ...run, state: 'abandoned' }) });
    if (isResumed) await record('b', { act: 'ended' });

    expect(await node.choose()).toBe(chosen);
    expect(await node.readRecovery()).toMatchObject({ backup: `toy-1/${chosen}` });
  },
);
