import {
  CreateDBClusterCommand,
  CreateDBInstanceCommand,
  CreateOptionGroupCommand,
  DescribeDBClustersCommand,
  DescribeDBInstancesCommand,
  RDSClient,
} from '@aws-sdk/client-rds';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { createDrillJanitor } from '#aws/drills/janitor.ts';
import { createSnapshotRestorer } from '#aws/snapshots/restores.ts';
import { buildDrillTags, buildIsolatedRestoreTarget } from '#core/drills/copies.ts';
import { getNextRdsRestoreStep, type RdsTarget } from '#core/restore/rds.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { MemoryVault } from '../fakes/memory-vault.ts';
import { describeWithEmulator } from '../support/emulators/emulator.ts';
import { type Moto, startMoto } from '../support/emulators/moto.ts';
import { captureRestoreTarget, type RdsFixture } from '../support/snapshots/rds-copies.ts';

const LOGIN = { MasterUsername: 'canton', MasterUserPassword: 'a-password-of-this-test' };
const DRILL = { network: 'acme', node: 'ledger', began: '2026-11-01T00:00:00.000Z' };
const during = { now: () => new Date(DRILL.began) };

describeWithEmulator('moto', 'the temporary databases of restore tests, on the Moto emulator', (python) => {
  let moto: Moto;
  let client: RDSClient;
  const place = (): RdsFixture => ({ client, vault: new MemoryVault(), now: () => new Date(), pass: () => {} });

  beforeAll(async () => {
    moto = await startMoto(python, []);
    client = new RDSClient(moto.connection);
    const OptionGroupName = 'ledger-options';
    const about = { OptionGroupDescription: 'of this test', EngineName: 'mysql', MajorEngineVersion: '5.6' };
    await client.send(new CreateOptionGroupCommand({ OptionGroupName, ...about }));
    await client.send(
      new CreateDBInstanceCommand({
        DBInstanceIdentifier: 'ledger',
        Engine: 'postgres',
        DBInstanceClass: 'db.t4g.micro',
        ...LOGIN,
        // Without protection against deletion: Moto’s copies keep that of their source, whatever the call says.
        AllocatedStorage: 20,
        OptionGroupName,
      }),
    );
    await client.send(
      new CreateDBClusterCommand({ DBClusterIdentifier: 'aurora', Engine: 'aurora-postgresql', ...LOGIN }),
    );
    await client.send(
      new CreateDBInstanceCommand({
        DBInstanceIdentifier: 'writer',
        DBClusterIdentifier: 'aurora',
        Engine: 'aurora-postgresql',
        DBInstanceClass: 'db.r7g.large',
      }),
    );
  });

  afterAll(async () => {
    client?.destroy();
    await moto?.[Symbol.asyncDispose]();
  });

  /** Moto has neither the subnet group nor the security group of the stack. */
  async function targetOf(kind: 'instance' | 'cluster', id: string): Promise<RdsTarget> {
    const { snapshot } = await captureRestoreTarget({ kind, id }, id, place());
    const target = buildIsolatedRestoreTarget(snapshot, { subnetGroup: '', securityGroup: '' }, sha256);
    const { subnetGroup: _, ...settings } = target.snapshot.settings;
    return { ...target, snapshot: { ...target.snapshot, settings: { ...settings, securityGroups: [] } } };
  }

  async function restored(target: RdsTarget): Promise<void> {
    const copies = createSnapshotRestorer(client);
    const tags = buildDrillTags(DRILL);
    for (let looks = 0; looks < 10; looks += 1) {
      const step = getNextRdsRestoreStep(target, tags, await copies.find(target));
      if (step.next === 'restore') await copies.restore(target, tags);
      else if (step.next === 'add-instance') await copies.addInstance(target, tags);
      else return expect(step.next).toBe('done');
    }
  }

  const existing = async () => {
    const { DBInstances = [] } = await client.send(new DescribeDBInstancesCommand({}));
    const { DBClusters = [] } = await client.send(new DescribeDBClustersCommand({}));
    return [
      ...DBInstances.map((each) => each.DBInstanceIdentifier),
      ...DBClusters.map((each) => each.DBClusterIdentifier),
    ];
  };

  test('a restore test’s databases are created, found by their tags and deleted, and no others are touched', async () => {
    const before = await existing();
    await restored(await targetOf('instance', 'ledger'));
    await restored(await targetOf('cluster', 'aurora'));
    expect(await existing()).toHaveLength(before.length + 3);
    for (const [network, node] of [
      ['other', 'ledger'],
      ['acme', 'other'],
    ] as const) {
      expect(await createDrillJanitor(client, network, during).sweep(node)).toEqual([]);
    }
    const janitor = createDrillJanitor(client, 'acme', during);
    for (let sweeps = 0; sweeps < 5 && (await janitor.sweep('ledger')).length > 0; sweeps += 1);
    expect(await existing()).toEqual(before);
  });
});
