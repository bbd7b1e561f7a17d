import { setTimeout as sleep } from 'node:timers/promises';
import { DescribeDBInstancesCommand, RDSClient } from '@aws-sdk/client-rds';
import { GetSecretValueCommand, SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import type { CreatedCopy } from '#features/restore/kinds/rds/copy/create.ts';
import { assertNothingDenied } from '#scripts/demo-aws/check-permissions.ts';
import { waitFor } from '#scripts/emulator/poll.ts';
import { connectInsideVpc, findPostgres } from '#scripts/emulator/rds.ts';
import { changeSchedule, listSchedules } from '#scripts/emulator/scheduler.ts';
import { describeWithEmulator } from '../support/emulators/emulator.ts';
import { ExampleApp } from '../support/emulators/example-app.ts';
import { type Ministack, startMinistack } from '../support/emulators/ministack.ts';
import { describeWithPostgres } from '../support/postgres.ts';

// docs/read-old-backup.md, as the on-call role. IAM is enforced, and PostgreSQL is behind each instance.
describeWithEmulator('ministack', 'a copy beside the example app', (python) =>
  describeWithPostgres('with PostgreSQL', () => {
    let emulator: Ministack;
    let example: ExampleApp;
    let securityGroup = '';

    async function query(connecting: ReturnType<typeof connectInsideVpc>, sql: string): Promise<unknown[]> {
      const client = await connecting;
      try {
        return (await client.query(sql)).rows;
      } finally {
        await client.end();
      }
    }

    async function createCopy(...args: readonly string[]): Promise<CreatedCopy> {
      const result = await example.runOnCall('restore', 'copy', '--security-group', securityGroup, ...args);
      expect(result).toMatchObject({ code: 'COPIED' });
      return result.copy;
    }

    const readPassword = async ({ secret }: CreatedCopy, { connection } = example.onCall): Promise<string> =>
      (await new SecretsManagerClient(connection).send(new GetSecretValueCommand({ SecretId: secret }))).SecretString ??
      '';

    function connectToCopy({ databases }: CreatedCopy, password: string) {
      const { host = '', user = '' } = databases.find(({ components }) => components.includes('participant')) ?? {};
      return connectInsideVpc(emulator, { host, user, password, database: 'participant' });
    }

    async function listInstances(): Promise<string[]> {
      const { DBInstances = [] } = await new RDSClient(emulator.connection).send(new DescribeDBInstancesCommand({}));
      return DBInstances.map(({ DBInstanceIdentifier = '' }) => DBInstanceIdentifier);
    }

    async function waitUntilDeleted({ name }: CreatedCopy): Promise<void> {
      const isGone = async () => {
        await sleep(3000);
        return (await listInstances()).some((id) => id.startsWith(name)) ? undefined : true;
      };
      await waitFor(`the deletion of ${name}`, isGone);
    }

    beforeAll(async () => {
      emulator = await startMinistack(python, { enforced: true, postgres: await findPostgres() });
      example = await ExampleApp.deploy(emulator);
      securityGroup = await example.findResource('EC2::SecurityGroup', /^Backup/);
      await query(example.connect('participant'), `CREATE TABLE public.invoices AS SELECT 'deleted later' AS note`);
      expect(await example.runOnCall('backup')).toMatchObject({ ok: true });
      await query(example.connect('participant'), 'DELETE FROM public.invoices');
    }, 1_800_000);
    afterAll(async () => {
      await example?.node.stop().catch(() => {});
      await emulator?.stop();
    });

    test('has a deleted row while the node writes, and expires by itself', async () => {
      const production = await listInstances();
      const offset = await example.node.readOffset();

      const copy = await createCopy('--set', 'latest', '--for', '2 minutes');

      const select = 'SELECT note FROM public.invoices';
      expect(await query(connectToCopy(copy, await readPassword(copy)), select)).toEqual([{ note: 'deleted later' }]);
      expect(await query(example.connect('participant'), select)).toEqual([]);
      await expect(connectToCopy(copy, (await example.readLogin('participant')).password)).rejects.toThrow(/password/);
      expect((await example.runOnCall('status')).nodes).toMatchObject([{ drill: null, copies: [{ name: copy.name }] }]);

      // The emulator fires only the schedules of every minute.
      const schedules = await listSchedules(emulator);
      const retention = schedules.find(({ Target }) => /stateMachine:.*Retention/.test(Target.Arn));
      if (retention === undefined) throw new Error('the stack has no schedule for retention');
      await changeSchedule(emulator, retention, { ScheduleExpression: 'cron(* * * * ? *)', State: 'ENABLED' });
      await waitUntilDeleted(copy);
      await changeSchedule(emulator, retention, { State: 'DISABLED' });

      expect(Date.now()).toBeGreaterThan(Date.parse(copy.until));
      expect(await listInstances()).toEqual(production);
      await expect(readPassword(copy, emulator)).rejects.toMatchObject({ name: 'ResourceNotFoundException' });
      expect((await example.runOnCall('status')).nodes).toMatchObject([{ copies: [] }]);
      expect(await example.node.readOffset()).toBeGreaterThan(offset);
      assertNothingDenied(emulator);
    }, 1_800_000);

    test('holds a point in time, and is removed early', async () => {
      const copy = await createCopy('--at', 'latest');
      const ledgerEnd = 'SELECT ledger_end FROM participant.lapi_parameters';
      expect(await query(connectToCopy(copy, await readPassword(copy)), ledgerEnd)).toHaveLength(1);

      expect(await example.runOnCall('restore', 'remove', copy.name)).toMatchObject({ copies: [copy.name] });

      await waitUntilDeleted(copy);
      // Rejects if one of the node's commits has failed.
      await example.node.stop();
      expect(await example.runOnCall('verify')).toMatchObject({ ok: true });
      assertNothingDenied(emulator);
    }, 1_800_000);
  }),
);
