import { describe, expect, test } from '@jest/globals';
import { NodeName, Sha256, toInstant } from '#core/names.ts';
import type { RestoreEntry } from '#core/restore/restore-log.ts';
import { appendRestoreEntry } from '#vault/records/restores.ts';
import { acceptOpenRollbacks } from '#vault/sets/rollbacks.ts';
import { createNotedNode } from '../../support/sets/noted-node.ts';

const inRds = (resourceId: string) => ({ resourceId });
const onEbs = (id: string) => ({
  ebsVolume: JSON.stringify({ id, region: 'r', zone: 'z', type: 'gp3', gibibytes: 1, instance: 'i', device: 'd' }),
});
const restored = (component: string) => ({ databases: [{ component, database: 'new', keptAs: null }] });
const moved = (at: string) => ({ act: 'moved' as const, sources: [{ component: 'ledger', at, replaces: [] }] });

describe('a source that was replaced', () => {
  test.each([
    ['an RDS database', inRds],
    ['an EBS volume', onEbs],
  ])('replacing %s raises an alarm, and only earlier backups count until a person accepts it', async (_, note) => {
    const node = createNotedNode();
    for (const id of ['A', 'A', 'B', 'B']) await node.backUp(note(id));
    expect(await node.listAlarms()).toEqual(['NODE_WENT_BACK']);
    expect(await node.readRecovery()).toMatchObject({ backup: 'toy-1/2' });
    expect(await node.listKept()).toEqual([1, 2, 4]);
    expect(await node.choose()).toBe(2);
    await expect(node.choose({ set: 'toy-1/4' })).rejects.toMatchObject({ name: 'NoSafeSet' });
    expect(await node.choose({ set: 'toy-1/4', accept: ['unproven'] })).toBe(4);
    await acceptOpenRollbacks(node, 'toy-1', 'ann');
    expect([await node.listAlarms(), await node.listKept(), await node.choose()]).toEqual([[], [4], 4]);
  });

  test('the first backup with a resource id raises no alarm', async () => {
    const node = createNotedNode();
    for (const notes of [{}, inRds('A')]) await node.backUp(notes);
    expect([await node.listAlarms(), await node.listKept()]).toEqual([[], [2]]);
  });

  test.each([
    ['A', 3],
    ['C', 1],
  ])('after sources A, B and %s, the plan takes backup %i', async (last, chosen) => {
    const node = createNotedNode();
    for (const id of ['A', 'B', last]) await node.backUp(inRds(id));
    expect(await node.choose()).toBe(chosen);
  });

  test.each<[string, Partial<RestoreEntry>, string[]]>([
    ['its restore explains', restored('ledger'), []],
    ['a move to its address explains', moved('rds:instance:ledger'), []],
    ['the restore of another component does not explain', restored('app'), ['NODE_WENT_BACK']],
    ['a move to another address does not explain', moved('rds:instance:other'), ['NODE_WENT_BACK']],
  ])('%s a new RDS database', async (_, fields, alarms) => {
    const node = createNotedNode();
    await node.backUp(inRds('A'));
    const entry = {
      network: node.network,
      node: NodeName.parse('toy-1'),
      plan: Sha256.parse('0'.repeat(64)),
      at: toInstant(node.clock.now()),
      user: 'ann',
      by: 'ann',
    };
    await appendRestoreEntry(node.vault, node.signer, { ...entry, act: 'restored', ...fields });
    await node.backUp(inRds('B'));
    expect(await node.listAlarms()).toEqual(alarms);
    await node.backUp(inRds('C'));
    expect(await node.listAlarms()).toEqual(['NODE_WENT_BACK']);
  });
});
