import {
  CreateDBClusterCommand,
  CreateDBInstanceCommand,
  CreateOptionGroupCommand,
  DeleteDBClusterSnapshotCommand,
  RDSClient,
} from '@aws-sdk/client-rds';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { createRestoreWindowReader } from '#aws/snapshots/logs.ts';
import { createSnapshotRestorer } from '#aws/snapshots/restores.ts';
import { formatIsoSeconds, Instant } from '#core/names.ts';
import { matchesSnapshotReferenceTags } from '#core/restore/rds.ts';
import { MemoryVault } from '../fakes/memory-vault.ts';
import { describeWithEmulator } from '../support/emulators/emulator.ts';
import { type Moto, startMoto } from '../support/emulators/moto.ts';
import { captureRestoreTarget, type RdsFixture, runRestoreSteps } from '../support/snapshots/rds-copies.ts';

const LOGIN = { MasterUsername: 'canton', MasterUserPassword: 'a-password-of-this-test' };

describeWithEmulator('moto', 'RDS snapshots and restores, on the Moto emulator', (python) => {
  let moto: Moto;
  let client: RDSClient;
  const place = (): RdsFixture => ({ client, vault: new MemoryVault(), now: () => new Date(), pass: () => {} });

  beforeAll(async () => {
    moto = await startMoto(python, []);
    client = new RDSClient(moto.connection);
    const storage = { StorageEncrypted: true, DeletionProtection: true };
    // Moto names a default group of options, and has none.
    const OptionGroupName = 'ledger-options';
    const about = { OptionGroupDescription: 'of this test', EngineName: 'mysql', MajorEngineVersion: '5.6' };
    await client.send(new CreateOptionGroupCommand({ OptionGroupName, ...about }));
    await client.send(
      new CreateDBInstanceCommand({
        DBInstanceIdentifier: 'ledger',
        Engine: 'postgres',
        DBInstanceClass: 'db.t4g.micro',
        ...LOGIN,
        AllocatedStorage: 20,
        Port: 5433,
        OptionGroupName,
        ...storage,
      }),
    );
    await client.send(
      new CreateDBClusterCommand({ DBClusterIdentifier: 'aurora', Engine: 'aurora-postgresql', ...LOGIN, ...storage }),
    );
    await client.send(
      new CreateDBInstanceCommand({
        DBInstanceIdentifier: 'writer',
        DBClusterIdentifier: 'aurora',
        Engine: 'aurora-postgresql',
        DBInstanceClass: 'db.r7g.large',
      }),
    );
    await client.send(
      new CreateDBClusterCommand({
        DBClusterIdentifier: 'multi-az',
        Engine: 'postgres',
        DBClusterInstanceClass: 'db.m6gd.large',
        ...LOGIN,
        AllocatedStorage: 100,
        StorageType: 'io1',
        Iops: 1000,
        ...storage,
      }),
    );
  });

  afterAll(async () => {
    client?.destroy();
    await moto?.[Symbol.asyncDispose]();
  });

  test.each([
    ['instance', 'ledger', 'postgres', ['restore', 'done']],
    ['cluster', 'aurora', 'aurora-postgresql', ['restore', 'add-instance', 'done']],
    ['cluster', 'multi-az', 'postgres', ['restore', 'done']],
  ] as const)('the RDS %s "%s" is snapshotted, and restored as a new database', async (kind, id, engine, steps) => {
    const target = await captureRestoreTarget({ kind, id }, `${id}-node-1-1`, place());
    expect(target.snapshot).toMatchObject({ kind, source: id, engine, arn: expect.stringContaining('snapshot:') });
    const found = await createSnapshotRestorer(client).snapshot(target);
    expect([found?.status, matchesSnapshotReferenceTags(target, found?.tags ?? {})]).toEqual(['available', true]);
    const copy = await runRestoreSteps(target, place());
    expect(copy).toMatchObject({ steps, step: { endpoint: { host: expect.stringContaining(target.beside) } } });
    expect((await runRestoreSteps(target, place())).steps).toEqual(['done']);
  });

  test.each([
    ['instance', 'ledger', ['restore', 'done']],
    ['cluster', 'aurora', ['restore', 'add-instance', 'done']],
    ['cluster', 'multi-az', ['restore', 'done']],
  ] as const)('the RDS %s "%s" is restored to a point in time as a new database', async (kind, id, steps) => {
    const asked = Date.now();
    const reach = await createRestoreWindowReader(client)({ kind, id });
    if (reach === undefined) throw new Error(`${id} has a log`);
    // The server's clock is this one, told in whole seconds.
    expect(reach.now).toBeGreaterThan(asked - 1000);
    expect(reach.now).toBeLessThan(Date.now() + 1000);
    expect(reach.from).toBeLessThanOrEqual(reach.to);
    const captured = await captureRestoreTarget({ kind, id }, `${id}-at-a-time`, place());
    const log = { source: id, to: Instant.parse(formatIsoSeconds(reach.to - 1000)) };
    const copy = await runRestoreSteps({ ...captured, log }, place());
    expect(copy).toMatchObject({ steps, step: { endpoint: { host: expect.stringContaining(`${id}-at-a-time`) } } });
    expect(copy.found?.tags).toMatchObject({ 'ledgerhold:restored-to': log.to });
    expect((await runRestoreSteps({ ...captured, log }, place())).steps).toEqual(['done']);
  });

  test('a missing cluster snapshot is reported, and nothing is restored from it', async () => {
    const target = await captureRestoreTarget({ kind: 'cluster', id: 'aurora' }, 'aurora-again', place());
    const { id } = target.snapshot;
    await client.send(new DeleteDBClusterSnapshotCommand({ DBClusterSnapshotIdentifier: id }));
    expect(await createSnapshotRestorer(client).snapshot(target)).toBeUndefined();
    await expect(runRestoreSteps(target, place())).rejects.toMatchObject({ code: 'DBClusterSnapshotNotFound' });
  });
});
