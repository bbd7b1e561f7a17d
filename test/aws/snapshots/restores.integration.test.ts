import { beforeEach, describe, expect, test } from '@jest/globals';
import { createSnapshotRestorer } from '#aws/snapshots/restores.ts';
import type { RdsSource } from '#aws/snapshots/source.ts';
import { buildDrillTags } from '#core/drills/copies.ts';
import { Instant } from '#core/names.ts';
import { buildRestoreTags, matchesSnapshotReferenceTags, type RdsTarget } from '#core/restore/rds.ts';
import { describeSettingsNotRestored } from '#core/restore/rds-settings.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';
import { createFakeRds, type FakeRds } from '../../fakes/snapshots/rds.ts';
import { holdStatus } from '../../fakes/snapshots/state.ts';
import {
  captureRestoreTarget,
  MANIFEST,
  type RdsFixture,
  runRestoreSteps,
} from '../../support/snapshots/rds-copies.ts';

let time: number;
let rds: FakeRds;
let place: RdsFixture;

beforeEach(() => {
  time = Date.parse('2026-11-01T00:00:00Z');
  rds = createFakeRds({ now: () => new Date(time) });
  rds.addInstance('ledger', { IAMDatabaseAuthenticationEnabled: true, DeletionProtection: true });
  rds.addCluster('aurora', {
    Port: 5433,
    DBClusterMembers: [{ DBInstanceIdentifier: 'writer', IsClusterWriter: true }],
  });
  rds.addInstance('writer', { DBClusterIdentifier: 'aurora', DBInstanceClass: 'db.r7g.xlarge' });
  rds.addCluster('multi-az', { Engine: 'postgres', DBClusterInstanceClass: 'db.m6gd.large' });
  place = {
    client: rds.client({ maxAttempts: 1 }),
    vault: new MemoryVault(),
    now: () => new Date(time),
    pass: () => void (time += 300_000),
  };
});

const target = (source: RdsSource): Promise<RdsTarget> => captureRestoreTarget(source, `${source.id}-node-1-1`, place);
const asked = (action: string) => rds.log.filter((call) => call.action === action).map(({ params }) => params);
const tagsOf = (of: RdsTarget) =>
  Object.entries(buildRestoreTags(MANIFEST, of)).map(([Key, Value]) => ({ Key, Value }));

describe('restoring an RDS snapshot', () => {
  test('only the copy of a restore test has no automated backups', async () => {
    const instance = await target({ kind: 'instance', id: 'ledger' });
    const { restore } = createSnapshotRestorer(place.client);
    await restore(instance, buildRestoreTags(MANIFEST, instance));
    await restore({ ...instance, beside: 'copy' }, buildDrillTags({ network: 'acme', node: 'bank', began: 'now' }));
    const retentions = asked('RestoreDBInstanceFromDBSnapshot').map((each) => each['BackupRetentionPeriod']);
    expect(retentions).toEqual([undefined, '0']);
  });

  test('a cluster that RDS backs up gets its encrypted instance as soon as RDS allows it', async () => {
    const cluster = await target({ kind: 'cluster', id: 'aurora' });
    const { addInstance, find } = createSnapshotRestorer(place.client);
    rds.addCluster(cluster.beside, {}, holdStatus('backing-up'));
    await addInstance(cluster, buildRestoreTags(MANIFEST, cluster));
    expect(await find(cluster)).toMatchObject({ members: [] });
    rds.addCluster(cluster.beside, {}, holdStatus('stopped'));
    await expect(addInstance(cluster, buildRestoreTags(MANIFEST, cluster))).rejects.toMatchObject({
      name: 'RdsRefused',
    });
    rds.addCluster(cluster.beside);
    await addInstance(cluster, buildRestoreTags(MANIFEST, cluster));
    expect(asked('CreateDBInstance').at(-1)).toMatchObject({ StorageEncrypted: 'true' });
  });

  test('a password that RDS applies only after its backup is awaited', async () => {
    const instance = await target({ kind: 'instance', id: 'ledger' });
    rds.addInstance(
      instance.beside,
      { PendingModifiedValues: { MasterUserPassword: '****' } },
      holdStatus('backing-up'),
    );
    expect(await createSnapshotRestorer(place.client).find(instance)).toMatchObject({
      status: 'resetting-master-credentials',
    });
  });

  test('an RDS instance is restored with the old one’s settings, and awaited until it is available', async () => {
    const instance = await target({ kind: 'instance', id: 'ledger' });
    const { steps, step } = await runRestoreSteps(instance, place);
    expect(steps).toEqual(['restore', 'wait', 'done']);
    expect(step).toMatchObject({ endpoint: { host: expect.stringContaining('ledger-node-1-1'), port: 5432 } });
    expect(asked('RestoreDBInstanceFromDBSnapshot')).toEqual([
      {
        DBInstanceIdentifier: 'ledger-node-1-1',
        DBSnapshotIdentifier: instance.snapshot.id,
        DBInstanceClass: 'db.m7g.large',
        DBSubnetGroupName: 'private',
        DBParameterGroupName: 'ledger',
        OptionGroupName: 'default:postgres-15',
        VpcSecurityGroupIds: ['sg-1'],
        Port: '5432',
        MultiAZ: 'true',
        EnableIAMDatabaseAuthentication: 'true',
        DeletionProtection: 'true',
        CopyTagsToSnapshot: 'false',
        PubliclyAccessible: 'false',
        Tags: tagsOf(instance),
      },
    ]);
  });

  test('an Aurora Serverless v2 cluster is restored with its capacity range', async () => {
    rds.addCluster('scaling', {
      DBClusterMembers: [{ DBInstanceIdentifier: 'scaled', IsClusterWriter: true }],
      ServerlessV2ScalingConfiguration: { MinCapacity: 2, MaxCapacity: 16 },
    });
    rds.addInstance('scaled', { DBClusterIdentifier: 'scaling', DBInstanceClass: 'db.serverless' });
    const cluster = await target({ kind: 'cluster', id: 'scaling' });
    expect(cluster.snapshot.settings.serverless).toEqual({ min: 2, max: 16 });
    expect((await runRestoreSteps(cluster, place)).steps.at(-1)).toBe('done');
    const { serverless: _, ...settings } = cluster.snapshot.settings;
    const older = { ...cluster, beside: 'older-1', snapshot: { ...cluster.snapshot, settings } };
    expect((await runRestoreSteps(older, place)).steps.at(-1)).toBe('done');
    expect(asked('RestoreDBClusterFromSnapshot').map((params) => params['ServerlessV2ScalingConfiguration'])).toEqual([
      { MinCapacity: '2', MaxCapacity: '16' },
      { MinCapacity: '0.5', MaxCapacity: '128' },
    ]);
  });

  test('a restored Aurora cluster gets an instance of the old writer’s class, so that it is reachable', async () => {
    const cluster = await target({ kind: 'cluster', id: 'aurora' });
    const { steps, step } = await runRestoreSteps(cluster, place);
    // RDS takes instances only into a cluster that is available.
    expect(steps).toEqual(['restore', 'wait', 'add-instance', 'wait', 'done']);
    expect(step).toMatchObject({ endpoint: { host: expect.stringContaining('aurora-node-1-1.cluster'), port: 5433 } });
    expect(asked('RestoreDBClusterFromSnapshot')).toMatchObject([
      {
        SnapshotIdentifier: cluster.snapshot.id,
        Engine: 'aurora-postgresql',
        DBClusterParameterGroupName: 'ledger-cluster',
      },
    ]);
    expect(asked('RestoreDBClusterFromSnapshot')[0]).not.toHaveProperty('DBClusterInstanceClass');
    expect(asked('CreateDBInstance')).toEqual([
      {
        DBInstanceIdentifier: 'aurora-node-1-1-1',
        StorageEncrypted: 'true',
        DBClusterIdentifier: 'aurora-node-1-1',
        DBInstanceClass: 'db.r7g.xlarge',
        Engine: 'aurora-postgresql',
        PubliclyAccessible: 'false',
        DBParameterGroupName: 'ledger',
        Tags: tagsOf(cluster),
      },
    ]);
  });

  test('a Multi-AZ cluster is restored with instances of the given class', async () => {
    const { steps, found } = await runRestoreSteps(await target({ kind: 'cluster', id: 'multi-az' }), place);
    expect(steps).toEqual(['restore', 'wait', 'done']);
    expect(found?.members).toHaveLength(3);
    expect(asked('RestoreDBClusterFromSnapshot')).toMatchObject([{ DBClusterInstanceClass: 'db.m6gd.large' }]);
    expect(asked('CreateDBInstance')).toEqual([]);
  });

  test('a restored Multi-AZ cluster gets no public address, from a snapshot or a point in time', async () => {
    const cluster = await target({ kind: 'cluster', id: 'multi-az' });
    const log = { source: 'multi-az', to: Instant.parse(new Date(time).toISOString()) };
    await runRestoreSteps(cluster, place);
    await runRestoreSteps({ ...cluster, beside: 'to-a-point', log }, place);
    const calls = [...asked('RestoreDBClusterFromSnapshot'), ...asked('RestoreDBClusterToPointInTime')];
    expect(calls.map((params) => params['PubliclyAccessible'])).toEqual(['false', 'false']);
  });

  test.each([
    ['instance', 'ledger', 'RestoreDBInstanceFromDBSnapshot'],
    ['cluster', 'aurora', 'RestoreDBClusterFromSnapshot'],
    ['cluster', 'aurora', 'CreateDBInstance'],
  ] as const)(
    'retrying the restore of the RDS %s "%s" after a lost response creates no duplicate',
    async (kind, id, action) => {
      const own = await target({ kind, id });
      rds.onCall((call) => (call.action === action && asked(action).length === 1 ? 'answer lost' : undefined));
      await expect(runRestoreSteps(own, place)).rejects.toMatchObject({ name: 'RdsUnavailable' });
      expect((await runRestoreSteps(own, place)).steps.at(-1)).toBe('done');
      // The call that is repeated before anybody has looked finds its own name, too.
      await createSnapshotRestorer(place.client).restore(own, buildRestoreTags(MANIFEST, own));
      expect(rds.state.instances.size + rds.state.clusters.size).toBe(kind === 'cluster' ? 6 : 5);
    },
  );

  test.each(['ledger', 'aurora', 'multi-az'])('restoring %s stops if the new RDS name is already taken', async (id) => {
    const kind = id === 'ledger' ? 'instance' : 'cluster';
    const own = await target({ kind, id });
    if (kind === 'instance') rds.addInstance(own.beside);
    else rds.addCluster(own.beside);
    expect((await runRestoreSteps(own, place)).steps).toEqual(['taken']);
  });

  test('an RDS restore makes no requests except to create and describe its own resources', async () => {
    const cluster = await target({ kind: 'cluster', id: 'aurora' });
    rds.log.length = 0;
    await runRestoreSteps(cluster, place);
    expect([...new Set(rds.log.map(({ action }) => action))].toSorted()).toEqual([
      'CreateDBInstance',
      'DescribeDBClusters',
      'DescribeDBEngineVersions',
      'DescribeDBInstances',
      'RestoreDBClusterFromSnapshot',
    ]);
  });
});

describe('a snapshot that is to be restored', () => {
  test.each([
    ['instance', 'ledger'],
    ['cluster', 'aurora'],
  ] as const)('a restore finds the snapshot of an RDS %s, and fails if that snapshot was deleted', async (kind, id) => {
    const own = await target({ kind, id });
    const copies = createSnapshotRestorer(place.client);
    const found = await copies.snapshot(own);
    expect([found?.status, matchesSnapshotReferenceTags(own, found?.tags ?? {})]).toEqual(['available', true]);
    rds.state.snapshots.clear();
    rds.state.clusterSnapshots.clear();
    expect(await copies.snapshot(own)).toBeUndefined();
    await expect(copies.restore(own, {})).rejects.toMatchObject({
      name: 'RdsRefused',
      code: expect.stringMatching(/^DB(Cluster)?SnapshotNotFound$/),
    });
  });

  test('an RDS restore from an unavailable snapshot or disabled key fails with RDS’s error code', async () => {
    const own = await target({ kind: 'instance', id: 'ledger' });
    const copies = createSnapshotRestorer(place.client);
    rds.state.disabledKeys.add(own.snapshot.kmsKey ?? '');
    await expect(copies.restore(own, {})).rejects.toMatchObject({ code: 'KMSKeyNotAccessible' });
    const snapshot = rds.state.snapshots.get(own.snapshot.id);
    if (snapshot !== undefined) snapshot.course = holdStatus('creating');
    await expect(copies.restore(own, {})).rejects.toMatchObject({ code: 'InvalidDBSnapshotState' });
    expect(await copies.find(own)).toBeUndefined();
  });
});

describe('storage, tags and log exports', () => {
  const OWNED = {
    TagList: [
      { Key: 'cost-center', Value: 'ledger' },
      { Key: 'aws:cloudformation:stack-name', Value: 'databases' },
      { Key: 'ledgerhold:restored-to', Value: 'an earlier restore' },
    ],
    EnabledCloudwatchLogsExports: ['postgresql'],
  };
  const keptBy = (of: RdsTarget) => ({
    Tags: [{ Key: 'cost-center', Value: 'ledger' }, ...tagsOf(of)],
    EnableCloudwatchLogsExports: ['postgresql'],
  });
  const restoreCalls = () => rds.log.filter(({ action }) => action.startsWith('Restore')).map(({ params }) => params);
  const pickStorage = ({ StorageType, Iops, StorageThroughput }: Record<string, unknown> = {}) => ({
    StorageType,
    Iops,
    StorageThroughput,
  });

  test.each([
    ['instance', { StorageType: 'io2', Iops: 20_000, StorageThroughput: 0 }, { StorageType: 'io2', Iops: '20000' }],
    [
      'instance',
      { StorageType: 'gp3', Iops: 16_000, StorageThroughput: 800, AllocatedStorage: 400 },
      { StorageType: 'gp3', Iops: '16000', StorageThroughput: '800' },
    ],
    ['instance', { StorageType: 'gp3', Iops: 3000, StorageThroughput: 125 }, { StorageType: 'gp3' }],
    ['instance', { StorageType: 'gp2', Iops: 300 }, { StorageType: 'gp2' }],
    ['cluster', { StorageType: 'aurora-iopt1' }, { StorageType: 'aurora-iopt1' }],
    [
      'cluster',
      { Engine: 'postgres', DBClusterInstanceClass: 'db.m6gd.large', StorageType: 'io2', Iops: 9000 },
      { StorageType: 'io2', Iops: '9000' },
    ],
  ] as const)(
    'restoring a deleted RDS %s with %j, from a snapshot or a point in time, keeps its settings',
    async (kind, fields, storage) => {
      (kind === 'cluster' ? rds.addCluster : rds.addInstance)('owned', { ...OWNED, ...fields });
      const fromSet = await target({ kind, id: 'owned' });
      const log = { source: 'owned', to: Instant.parse(new Date(time - 1000).toISOString()), deleted: 'db-1' };
      const toPoint = { ...fromSet, beside: 'to-a-point', log };
      const living = kind === 'cluster' ? rds.state.clusters : rds.state.instances;
      const source = living.get('owned');
      if (source !== undefined) rds.state.retained.set('db-1', { ...source, name: 'owned', deletedAt: time });
      living.delete('owned');
      await runRestoreSteps(fromSet, place);
      await runRestoreSteps(toPoint, place);
      expect(restoreCalls()).toMatchObject([keptBy(fromSet), keptBy(toPoint)]);
      expect(restoreCalls().map(pickStorage)).toEqual([storage, storage]);
      expect(describeSettingsNotRestored(fromSet.snapshot)).toEqual([]);
    },
  );

  test('an Aurora restore keeps the writer instance’s parameter group and tags', async () => {
    const members = ['writer', 'reader'].map((id) => ({ DBInstanceIdentifier: id, IsClusterWriter: id === 'writer' }));
    rds.addCluster('aurora', { ...OWNED, DBClusterMembers: members });
    rds.addInstance('writer', { DBClusterIdentifier: 'aurora', MonitoringInterval: 30 });
    const cluster = await target({ kind: 'cluster', id: 'aurora' });
    await runRestoreSteps(cluster, place);
    expect(asked('CreateDBInstance')).toMatchObject([{ DBParameterGroupName: 'ledger', Tags: keptBy(cluster).Tags }]);
    expect(describeSettingsNotRestored(cluster.snapshot)).toEqual([
      expect.stringMatching(/by hand: its readers and replicas \(reader\); Enhanced Monitoring every 30 s$/),
    ]);
  });

  test('a restore keeps the network type, and keeps automatic minor version upgrades off', async () => {
    const settings = { AutoMinorVersionUpgrade: false, NetworkType: 'DUAL' };
    rds.addInstance('ledger', settings);
    rds.addInstance('writer', { DBClusterIdentifier: 'aurora', ...settings });
    rds.addCluster('aurora', {
      ...settings,
      DBClusterMembers: [{ DBInstanceIdentifier: 'writer', IsClusterWriter: true }],
    });
    rds.addCluster('multi-az', { Engine: 'postgres', DBClusterInstanceClass: 'db.m6gd.large', ...settings });
    const capture = (source: RdsSource) => {
      place = { ...place, vault: new MemoryVault() };
      return target(source);
    };
    const instance = await capture({ kind: 'instance', id: 'ledger' });
    const aurora = await capture({ kind: 'cluster', id: 'aurora' });
    const multiAz = await capture({ kind: 'cluster', id: 'multi-az' });

    for (const each of [instance, aurora]) await runRestoreSteps(each, place);

    expect(restoreCalls()).toMatchObject([
      { AutoMinorVersionUpgrade: 'false', NetworkType: 'DUAL' },
      { NetworkType: 'DUAL' },
    ]);
    expect(asked('CreateDBInstance')).toMatchObject([{ AutoMinorVersionUpgrade: 'false' }]);
    expect([instance, aurora, multiAz].map(({ snapshot }) => describeSettingsNotRestored(snapshot))).toEqual([
      [],
      [],
      [expect.stringMatching(/by hand: AutoMinorVersionUpgrade=false$/)],
    ]);
  });

  test('subnets without IPv6 do not stop the restore of a dual-stack database', async () => {
    rds.addInstance('ledger', { NetworkType: 'DUAL' });
    const instance = await target({ kind: 'instance', id: 'ledger' });
    rds.onCall(({ params }) =>
      'NetworkType' in params ? { code: 'NetworkTypeNotSupported', status: 400 } : undefined,
    );

    await runRestoreSteps(instance, place);

    expect(restoreCalls().map((params) => params['NetworkType'])).toEqual(['DUAL', undefined]);
  });

  test('an RDS cluster restore lists the settings and tags that it could not carry over', async () => {
    const TagList = Array.from({ length: 48 }, (_, n) => ({ Key: `tag-${n + 10}`, Value: '' }));
    const storage = { StorageType: 'gp3', Iops: 12_000, StorageThroughput: 750, AllocatedStorage: 500 };
    rds.addCluster('full', { Engine: 'postgres', DBClusterInstanceClass: 'db.m6gd.large', TagList, ...storage });
    const cluster = await target({ kind: 'cluster', id: 'full' });
    await runRestoreSteps(cluster, place);
    expect(restoreCalls()[0]?.['Tags']).toHaveLength(48);
    expect(describeSettingsNotRestored(cluster.snapshot)).toEqual([
      expect.stringContaining('a storage throughput of 750 MiB/s; the tags tag-55, tag-56, tag-57'),
    ]);
  });

  test('restoring an RDS backup made by an early Ledgerhold release says its storage settings are unknown', async () => {
    const { snapshot } = await target({ kind: 'instance', id: 'ledger' });
    const { tags: _, ...settings } = snapshot.settings;
    expect(describeSettingsNotRestored({ ...snapshot, settings })).toEqual([
      expect.stringContaining('does not record storage type, IOPS, throughput, autoscaling, tags and log exports'),
    ]);
  });
});
