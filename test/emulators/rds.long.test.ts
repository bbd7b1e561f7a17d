import { randomUUID } from 'node:crypto';
import * as rds from '@aws-sdk/client-rds';
import { afterAll, afterEach, beforeAll, expect, test } from '@jest/globals';
import { fetchInstance } from '#aws/snapshots/describe.ts';
import { runProgram } from '#io/process/program.ts';
import { connectInsideVpc, findPostgres, setRdsTiming } from '#scripts/emulator/rds.ts';
import { describeWithEmulator } from '../support/emulators/emulator.ts';
import { type Ministack, startMinistack } from '../support/emulators/ministack.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { pollUntilDefined } from '../support/processes.ts';

const HALTED = 86_400;

describeWithEmulator('ministack', 'the emulator’s RDS', (python) => {
  describeWithPostgres('with PostgreSQL', () => {
    const password = randomUUID();
    let ministack: Ministack;
    let client: rds.RDSClient;

    const waitUntilAvailable = (name: string) =>
      pollUntilDefined(async () => {
        const found = await fetchInstance(client, name);
        if (found?.DBInstanceStatus === 'failed') throw new Error(await ministack.log());
        return found?.DBInstanceStatus === 'available' ? found : undefined;
      }, name);

    async function query(name: string, sql: string) {
      const host = (await waitUntilAvailable(name)).Endpoint?.Address ?? '';
      const session = await connectInsideVpc(ministack, { host, user: 'master', password, database: 'ledger' });
      try {
        return (await session.query(sql)).rows;
      } finally {
        await session.end();
      }
    }

    beforeAll(async () => {
      ministack = await startMinistack(python, { postgres: await findPostgres() });
      client = new rds.RDSClient(ministack.connection);
      const login = { MasterUsername: 'master', MasterUserPassword: password, DBName: 'ledger' };
      const engine = { Engine: 'postgres', DBInstanceClass: 'db.t4g.micro' };
      await client.send(new rds.CreateDBInstanceCommand({ DBInstanceIdentifier: 'live', ...engine, ...login }));
      await query('live', 'CREATE TABLE ledger AS SELECT 0 AS position');
    });
    afterEach(() => setRdsTiming(ministack));
    afterAll(() => ministack?.stop());

    test('an emulated snapshot takes time, and its restored data follows a rename', async () => {
      await query('live', 'UPDATE ledger SET position = 1');
      const snapshot = (DBSnapshotIdentifier: string) =>
        client.send(new rds.CreateDBSnapshotCommand({ DBInstanceIdentifier: 'live', DBSnapshotIdentifier }));
      const names = { DBInstanceIdentifier: 'copy', DBSnapshotIdentifier: 'first' };
      const restore = () => client.send(new rds.RestoreDBInstanceFromDBSnapshotCommand(names));
      await setRdsTiming(ministack, { stateSeconds: HALTED });
      expect(await snapshot('first')).toMatchObject({ DBSnapshot: { Status: 'creating' } });
      await expect(snapshot('second')).rejects.toThrow(rds.InvalidDBInstanceStateFault);
      await expect(restore()).rejects.toThrow(rds.InvalidDBSnapshotStateFault);
      await setRdsTiming(ministack);
      await query('live', 'UPDATE ledger SET position = 2');

      await pollUntilDefined(() => restore().catch(() => undefined), 'the snapshot');
      await waitUntilAvailable('copy');
      const rename = { DBInstanceIdentifier: 'copy', NewDBInstanceIdentifier: 'renamed', ApplyImmediately: true };
      await client.send(new rds.ModifyDBInstanceCommand(rename));
      expect(await query('renamed', 'TABLE ledger')).toEqual([{ position: 1 }]);
    });

    test('the emulated log lags, and a point-in-time restore omits later commits', async () => {
      await setRdsTiming(ministack, { logLagSeconds: HALTED });
      await query('live', 'UPDATE ledger SET position = 3');
      const [{ now: RestoreTime }] = await query('live', 'SELECT now()');
      await query('live', 'UPDATE ledger SET position = 4');
      const names = { SourceDBInstanceIdentifier: 'live', TargetDBInstanceIdentifier: 'earlier' };
      const restore = () => client.send(new rds.RestoreDBInstanceToPointInTimeCommand({ ...names, RestoreTime }));
      await expect(restore()).rejects.toThrow(rds.InvalidRestoreFault);
      await setRdsTiming(ministack, { logLagSeconds: 0 });
      await restore();
      expect(await query('earlier', 'TABLE ledger')).toEqual([{ position: 3 }]);
    });

    test('a restored instance answers during its first backup, unless it has no automated backups', async () => {
      await setRdsTiming(ministack, { firstBackupSeconds: HALTED });
      const restore = (DBInstanceIdentifier: string, BackupRetentionPeriod?: number) =>
        client.send(
          new rds.RestoreDBInstanceFromDBSnapshotCommand({
            DBInstanceIdentifier,
            DBSnapshotIdentifier: 'first',
            BackupRetentionPeriod,
          }),
        );
      await restore('busy');
      await restore('idle', 0);
      await waitUntilAvailable('idle');
      const { Endpoint } = await pollUntilDefined(async () => {
        const found = await fetchInstance(client, 'busy');
        return found?.DBInstanceStatus === 'backing-up' ? found : undefined;
      }, 'the first backup');
      const login = { host: Endpoint?.Address ?? '', user: 'master', password, database: 'ledger' };
      await (await connectInsideVpc(ministack, login)).end();
      const names = { DBInstanceIdentifier: 'busy', NewDBInstanceIdentifier: 'moved', ApplyImmediately: true };
      await expect(client.send(new rds.ModifyDBInstanceCommand(names))).rejects.toThrow('backing-up');
      await setRdsTiming(ministack, { firstBackupSeconds: HALTED, modifiesDuringBackup: true });
      await client.send(new rds.ModifyDBInstanceCommand(names));
      await setRdsTiming(ministack);
      await waitUntilAvailable('moved');
    });

    test('a program outside the emulated VPC does not reach an instance', async () => {
      const { Address, Port } = (await waitUntilAvailable('live')).Endpoint ?? {};
      const argv = [process.execPath, '--eval', `require('node:net').connect(${Port}, '${Address}').end()`];
      expect((await runProgram({ argv, environment: ministack.env })).stderr).toContain('connect ETIMEDOUT');
    });
  });
});
