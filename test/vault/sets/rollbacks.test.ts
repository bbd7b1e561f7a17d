import { describe, expect, test } from '@jest/globals';
import { NetworkName, NodeName, Sha256, toInstant } from '#core/names.ts';
import type { RestoreEntry } from '#core/restore/restore-log.ts';
import type { Run } from '#core/sets/run.ts';
import { toSlot } from '#core/time/schedule.ts';
import { readManifest } from '#vault/logs/manifests.ts';
import { appendRestoreEntry } from '#vault/records/restores.ts';
import { applyRetention, planRetention } from '#vault/retention/retain.ts';
import { acceptOpenRollbacks, readOpenRollbacks } from '#vault/sets/rollbacks.ts';
import { verifyVault } from '#vault/verify/verify.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import {
  buildReading,
  buildToyRun,
  createToySteps,
  generateKeys,
  runToyBackup,
  toyProtocol,
} from '../../support/sets/toy-sets.ts';

const keys = generateKeys();
const day = (n: number): Date => new Date(Date.UTC(2026, 10, n));
const at = (end: number) => ({ app: buildReading('app', 'seen', 1), ledger: buildReading('ledger', 'end', end) });
const clock = { now: () => day(20) };

function createNode() {
  const vault = new MemoryVault();
  return {
    vault,
    backUp: (n: number, readings: Parameters<typeof runToyBackup>[3], changes: Partial<Run> = {}) =>
      runToyBackup({ vault, keys, now: () => day(n) }, toSlot(day(n)), changes, readings),
    listKept: async () => (await readOpenRollbacks(vault, 'toy-1')).map(({ seq }) => seq),
    recordRestore: (n: number, fields: Partial<RestoreEntry> = {}) =>
      appendRestoreEntry(vault, keys.signer, {
        network: NetworkName.parse('toy-net'),
        node: NodeName.parse('toy-1'),
        act: 'restored',
        plan: Sha256.parse('0'.repeat(64)),
        at: toInstant(day(n)),
        user: 'ann',
        by: 'ann',
        ...fields,
      }),
    expire: async () => {
      const request = {
        vault,
        node: 'toy-1',
        keep: { keepLast: 1 },
        timeZone: 'UTC',
        network: 'toy-net',
        now: day(20),
      };
      const plan = await planRetention({ ...request, publicKeys: [keys.publicKey] });
      return (await applyRetention(plan, { vault, janitor: vault, signer: keys.signer, clock })).expired;
    },
  };
}

describe('a ledger position that goes backwards', () => {
  test.each([
    [4, 2, []],
    [3, 2, [1]],
    [2, 50, [1]],
  ])(
    'a backup is protected if the Splice node is rolled back, not upgraded (migration %i, position %i)',
    async (migration, end, kept) => {
      const node = createNode();
      const inMigration = (id: number, offset: number) => {
        const { app, ledger } = at(offset);
        return { ledger, app: { ...app, migration: id } };
      };
      await node.backUp(1, inMigration(3, 10));
      await node.backUp(2, inMigration(migration, end));
      expect(await node.listKept()).toEqual(kept);
    },
  );

  // Each backup is the migration, the ledger's database and its position.
  test.each([
    ['two slots late', '3 old 90, 4 old 95, 4 old 95, 4 new 2', []],
    ['although the old database went on', '3 old 90, 4 old 95, 4 old 99, 4 new 2', [3]],
    ['without a migration', '4 old 90, 4 old 90, 4 new 2', [2]],
    ['a second time', '3 old 90, 4 new 9, 4 other 2', [2]],
  ])(
    'a config that is edited after a migration is no rollback, unless the node has lost data (%s)',
    async (_, history, kept) => {
      const { vault, listKept } = createNode();
      for (const [n, backup] of history.split(', ').entries()) {
        const [migration, database, end] = backup.split(' ');
        const { app, ledger } = at(Number(end));
        const readings = { ledger, app: { ...app, migration: Number(migration) } };
        const steps = createToySteps({ vault, keys, now: () => day(n + 1) }, buildToyRun(toSlot(day(n + 1))), readings);
        Object.assign(steps.ports.captures, { source: () => ({ kind: 'toy', at: `postgres://host/${database}` }) });
        await steps.claim();
        await steps.capture();
        await steps.seal();
      }
      expect(await listKept()).toEqual(kept);
    },
  );

  test('the last backup before a ledger rollback is kept until a person accepts the rollback', async () => {
    const { vault, backUp, listKept, expire } = createNode();
    for (const [n, end] of [100, 207, 6, 300].entries()) await backUp(n + 1, at(end));
    expect(await readOpenRollbacks(vault, 'toy-1')).toMatchObject([
      { seq: 2, drops: [{ component: 'ledger', counter: 'end', from: '207', to: '6' }] },
    ]);
    expect(await expire()).toEqual(['toy-1/1', 'toy-1/3']);
    await acceptOpenRollbacks({ vault, clock }, 'toy-1', 'ann');
    expect(await listKept()).toEqual([]);
    expect(await expire()).toEqual(['toy-1/2']);
    const options = { vault, publicKeys: [keys.publicKey], lookupProtocol: () => toyProtocol };
    expect(await verifyVault({ ...options, depth: 'bytes' })).toMatchObject({ status: 'proven', findings: [] });
  });

  test('a ledger rollback is detected even if the ledger position of a backup in between is unreadable', async () => {
    const { backUp, listKept } = createNode();
    await backUp(1, at(207));
    await backUp(2, { ...at(0), ledger: { status: 'unknown', reason: 'unclear' } });
    await backUp(3, at(6));
    expect(await listKept()).toEqual([1]);
  });

  test('if a node’s ledger position drops without a recorded restore, its previous backup is protected', async () => {
    const { backUp, listKept, recordRestore } = createNode();
    await backUp(1, at(207));
    await recordRestore(2);
    await backUp(3, at(100));
    expect(await listKept()).toEqual([]);
    await backUp(4, at(6));
    expect(await listKept()).toEqual([2]);
  });

  test.each([
    [100, []],
    [99, [2]],
  ])(
    'after a restore to ledger position 100, only a backup below 100 is reported as a rollback (%i)',
    async (end, kept) => {
      const { vault, backUp, listKept, recordRestore } = createNode();
      await backUp(1, at(100));
      await backUp(2, at(207));
      const manifest = Sha256.parse((await readManifest(vault, 'toy-1', 1))?.sha256);
      const databases = [{ component: 'ledger', database: 'ledger', keptAs: null }];
      await recordRestore(3, { set: 'toy-1/1', manifest, databases });
      await backUp(4, at(end));
      expect(await listKept()).toEqual(kept);
    },
  );

  test('a ledger that went back in time is detected even if the restore log has an entry dated in the future', async () => {
    const { backUp, listKept, recordRestore } = createNode();
    await recordRestore(19);
    await backUp(1, at(207));
    await backUp(2, at(6));
    expect(await listKept()).toEqual([1]);
  });

  test('a slow backup that finishes after a newer one is not mistaken for a ledger rollback', async () => {
    const { vault, backUp, listKept } = createNode();
    await backUp(1, at(5));
    const slow = createToySteps({ vault, keys, now: () => day(2) }, buildToyRun('slow'), at(10));
    await slow.claim();
    await slow.capture();
    await backUp(2, at(20));
    await slow.seal();
    expect(await listKept()).toEqual([]);
  });
});
