import type { DBInstance } from '@aws-sdk/client-rds';
import { describe, expect, test } from '@jest/globals';
import { fetchSnapshotQuotas } from '#aws/snapshots/quotas.ts';
import { requireUsableSource } from '#aws/snapshots/source.ts';
import type { RdsAddress } from '#core/snapshots/snapshots.ts';
import { run } from '#lambdas/preflight/run.ts';
import { getSnapshotSourcesByNode } from '#lib/sets/preflight.ts';
import { createFakeRds } from '../../fakes/snapshots/rds.ts';
import { holdStatus } from '../../fakes/snapshots/state.ts';
import { buildToyRun } from '../../support/sets/toy-sets.ts';

const DEFAULT_KEY = 'arn:aws:kms:eu-central-1:111111111111:key/default';

/** An account with so many manual snapshots of instances, and databases `a`, `b`, `c` and clusters `x`. */
async function account(used = 0, quota = 100) {
  const rds = createFakeRds({ now: () => new Date(0) });
  for (const id of ['db', 'a', 'b', 'c']) rds.addInstance(id);
  rds.addCluster('x');
  rds.state.quota = Number.POSITIVE_INFINITY;
  for (let n = 0; n < used; n += 1)
    await rds.call('CreateDBSnapshot', { DBSnapshotIdentifier: `s-${n}`, DBInstanceIdentifier: 'db' });
  rds.state.quota = quota;
  const before = rds.log.length;
  const client = rds.client({ maxAttempts: 1 });
  const ask = (sources: readonly RdsAddress[]) =>
    run(
      { run: buildToyRun('slot') },
      {
        getSources: () => sources,
        inspectSource: (kind, id) => requireUsableSource(kind, id, { rds: client }),
        fetchQuotas: () => fetchSnapshotQuotas(client),
      },
    );
  return { rds, ask, asked: () => rds.log.slice(before).map(({ action }) => action) };
}

const THREE: readonly RdsAddress[] = [{ instance: 'a' }, { instance: 'b' }, { instance: 'c' }];
const clusters = (count: number): readonly RdsAddress[] => Array.from({ length: count }, () => ({ cluster: 'x' }));

describe('the snapshot quota check before a run', () => {
  test('the snapshot quota check passes if the snapshots just fit', async () => {
    const { ask } = await account(97);
    expect(await ask([...THREE, ...clusters(100)])).toEqual({ snapshots: 103 });
  });

  test('the snapshot quota check refuses one snapshot too many, with the numbers, before anything is backed up', async () => {
    const { ask } = await account(98);
    await expect(ask([...THREE, { cluster: 'x' }])).rejects.toMatchObject({
      name: 'QuotaReached',
      message:
        'the snapshots of toy-1 do not fit into this account and Region: ' +
        '98 manual snapshots of instances + 3 of this run = 101, 1 over the quota of 100',
      remedy: expect.stringContaining('Service Quotas'),
    });
  });

  test('the snapshot quota check uses the account’s own quota for each kind of snapshot', async () => {
    const { ask } = await account(98, 200);
    expect(await ask(THREE)).toEqual({ snapshots: 3 });
    await expect(ask(clusters(201))).rejects.toThrow('0 manual snapshots of clusters + 201');
  });

  test('the snapshot quota check is skipped for a node without snapshots, even if the quota is used up', async () => {
    const { ask, asked } = await account(100);
    expect(await ask([])).toEqual({ snapshots: 0 });
    expect(asked()).toEqual([]);
  });

  test('the run continues if RDS does not tell the quota', async () => {
    const { rds, ask } = await account();
    const deny = { code: 'AccessDenied', status: 403 };
    rds.onCall(({ action }) => (action === 'DescribeAccountAttributes' ? deny : undefined));
    expect(await ask([{ instance: 'a' }])).toEqual({ snapshots: 1 });
  });
});

describe('a database that cannot be snapshotted', () => {
  const spoilt: readonly (readonly [string, RdsAddress, DBInstance])[] = [
    ['read replica of primary', { instance: 'c' }, { ReadReplicaSourceDBInstanceIdentifier: 'primary' }],
    ['an instance of the cluster x', { instance: 'c' }, { DBClusterIdentifier: 'x' }],
    ['no instance nowhere', { instance: 'nowhere' }, {}],
    ['no cluster nowhere', { cluster: 'nowhere' }, {}],
  ];

  test.each(spoilt)(
    'an unusable RDS database fails the backup before any snapshot is taken, even if listed last: %s',
    async (why, last, as) => {
      const { rds, ask, asked } = await account();
      rds.addInstance('c', as);
      await expect(ask([{ instance: 'a' }, { cluster: 'x' }, last])).rejects.toMatchObject({
        name: 'SourceUnusable',
        message: expect.stringContaining(why),
      });
      expect(asked().filter((action) => !action.startsWith('Describe'))).toEqual([]);
    },
  );

  test('the pre-backup check refuses an RDS database that is stopped or in an unknown state', async () => {
    const { rds, ask } = await account();
    rds.addInstance('c', {}, holdStatus('stopped'));
    await expect(ask(THREE)).rejects.toMatchObject({ name: 'SourceUnusable' });
    rds.addInstance('c', {}, holdStatus('dreaming'));
    await expect(ask(THREE)).rejects.toMatchObject({ name: 'UnknownStatus' });
  });

  test('a backup does not depend on a database’s key, or on whether it has one', async () => {
    const { rds, ask } = await account();
    rds.addInstance('b', { KmsKeyId: undefined, StorageEncrypted: false });
    rds.addInstance('c', { KmsKeyId: DEFAULT_KEY });
    expect(await ask(THREE)).toEqual({ snapshots: 3 });
  });

  test('the pre-backup check waits for a busy RDS database, but still reports its permanent problems', async () => {
    const { rds, ask } = await account();
    rds.addInstance('c', {}, holdStatus('backing-up'));
    expect(await ask(THREE)).toEqual({ snapshots: 3 });
    rds.addInstance('c', { DBClusterIdentifier: 'x' }, holdStatus('backing-up'));
    await expect(ask(THREE)).rejects.toMatchObject({ name: 'SourceUnusable' });
  });

  test('a temporary RDS failure is retried, not reported as a missing database', async () => {
    const { rds, ask } = await account();
    rds.onCall(() => ({ code: 'Throttling' }));
    await expect(ask(THREE)).rejects.toMatchObject({ name: 'RdsUnavailable' });
  });
});

test('the snapshot quota check counts each node’s RDS instances and clusters', () => {
  const elsewhere = { elsewhere: { kind: 'postgres', at: 'somewhere' } };
  const node = {
    app: { rds: { instance: 'a' } },
    wallet: { rds: { instance: 'b' } },
    participant: { rds: { cluster: 'c' } },
    identities: elsewhere,
  };
  expect(getSnapshotSourcesByNode({ 'validator-1': node, 'validator-2': { app: elsewhere } })).toEqual({
    'validator-1': [{ instance: 'a' }, { instance: 'b' }, { cluster: 'c' }],
  });
});
