import { CreateDBInstanceCommand, DescribeDBInstancesCommand, RDSClient } from '@aws-sdk/client-rds';
import { GetSecretValueCommand, SecretsManagerClient } from '@aws-sdk/client-secrets-manager';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { assertNothingDenied } from '#scripts/demo-aws/check-permissions.ts';
import { findPostgres } from '#scripts/emulator/rds.ts';
import { describeWithEmulator } from '../support/emulators/emulator.ts';
import { ExampleApp } from '../support/emulators/example-app.ts';
import { type Ministack, startMinistack } from '../support/emulators/ministack.ts';
import { deleteDatabasesAndSnapshots } from '../support/emulators/second-account.ts';
import { createToyCanton } from '../support/emulators/toy-canton.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { pollUntilDefined } from '../support/processes.ts';

/** The example's isolated VPC has only the endpoints of its probe, and dumps need these too. */
const MORE_ENDPOINTS = `
for (const name of ['s3', 'kms', 'ecs', 'ecr.api', 'ecr.dkr', 'logs'])
  vpc.addInterfaceEndpoint(name, { service: new InterfaceVpcEndpointAwsService(name) });`;

/*
 * IAM is enforced, and PostgreSQL is behind each instance. The dump tasks run their real program with their own role,
 * as local processes: no image is built. The node is a toy.
 */
describeWithEmulator('ministack', 'the archive of a node in RDS', (python) =>
  describeWithPostgres('with PostgreSQL', () => {
    let emulator: Ministack;
    let example: ExampleApp;

    beforeAll(async () => {
      emulator = await startMinistack(python, { enforced: true, postgres: await findPostgres() });
      example = await ExampleApp.prepare(emulator);
      example.requestProtection();
      example.edit('const storageEncryptionKey', `${MORE_ENDPOINTS}\n$&`);
      example.edit("name: 'canton-1',", '$& archive: { every: Duration.days(3), retention: { yearly: 7 } },');
      await example.deploy();
      example.node = await createToyCanton((component, database) => example.connect(component, database));
      await example.node.start();
    }, 1_800_000);
    afterAll(async () => {
      await example?.node.stop().catch(() => {});
      await emulator?.stop();
    });

    /** Deletes every instance and snapshot. Resolves to a function that creates empty instances in their place. */
    async function deleteAllOfRds(): Promise<() => Promise<void>> {
      const rds = new RDSClient(emulator.connection);
      const listInstances = async () => (await rds.send(new DescribeDBInstancesCommand())).DBInstances ?? [];
      const lost = await listInstances();
      await deleteDatabasesAndSnapshots(emulator);
      await pollUntilDefined(async () => (await listInstances()).length === 0 || undefined, 'the deletion', 500);
      return async () => {
        const secrets = new SecretsManagerClient(emulator.connection);
        for (const name of ['Participant', 'App']) {
          const SecretId = await example.findResource('SecretsManager::Secret', new RegExp(name));
          const login = JSON.parse((await secrets.send(new GetSecretValueCommand({ SecretId }))).SecretString ?? '');
          const old = lost.find(({ Endpoint }) => Endpoint?.Address === login.host);
          const instance = new CreateDBInstanceCommand({
            DBInstanceIdentifier: old?.DBInstanceIdentifier,
            DBInstanceClass: old?.DBInstanceClass,
            DBSubnetGroupName: old?.DBSubnetGroup?.DBSubnetGroupName,
            VpcSecurityGroupIds: old?.VpcSecurityGroups?.map((each) => each.VpcSecurityGroupId ?? ''),
            KmsKeyId: old?.KmsKeyId,
            StorageEncrypted: true,
            AllocatedStorage: 100,
            Engine: 'postgres',
            MasterUsername: login.username,
            MasterUserPassword: login.password,
          });
          await rds.send(instance);
        }
        const areAvailable = async () => (await listInstances()).every((each) => each.DBInstanceStatus === 'available');
        await pollUntilDefined(async () => (await areAvailable()) || undefined, 'the new instances', 500);
      };
    }

    test('a node whose instances and snapshots were all deleted comes back from its archive, into new instances', async () => {
      const run = example.runOnCall;
      await example.node.stop();
      const archived = await example.node.readOffset();
      expect(await run('backup', '--node', 'canton-1-archive')).toMatchObject({ ok: true, set: 'canton-1-archive/1' });
      await example.node.start();
      // The archive is not the regular backup, and no second node to choose from.
      expect(await run('backup')).toMatchObject({ ok: true, set: 'canton-1/1' });
      await example.node.stop();

      const createEmptyInstances = await deleteAllOfRds();
      expect((await run('restore', 'run', '--fenced')).error).toMatchObject({
        remedy: expect.stringContaining('restore run --node canton-1-archive'),
      });
      const recover = (...more: string[]) =>
        run('restore', 'run', '--node', 'canton-1-archive', '--identity', 'kms', '--fenced', '--stay', '1s', ...more);
      expect(await recover()).toMatchObject({ error: { name: 'ArchiveTargetMissing' } });

      await createEmptyInstances();
      const insideVpc = { EMULATOR_SECURITY_GROUPS: await example.findResource('EC2::SecurityGroup', /Networks/) };
      Object.assign(example.onCall.env, insideVpc);
      expect(await recover('--done', 'additions-canton-1-archive')).toMatchObject({
        step: { id: 'start-canton-1-archive' },
      });
      expect(await example.node.readOffset()).toBe(archived);
      expect(await run('backup')).toMatchObject({ error: { name: 'RestoreUnfinished' } });
      await example.node.start();
      expect(await recover()).toMatchObject({ code: 'RECOVERED' });

      // The recovery explains the new instances and the lower offset.
      expect(await run('backup')).toMatchObject({ ok: true, set: 'canton-1/2' });
      const { assessment } = await run('status');
      expect(assessment.findings.filter(({ severity }: { severity: string }) => severity === 'fail')).toEqual([]);
      expect(assessment.recovery).toMatchObject([
        { restorable: 'yes', backup: 'canton-1/2' },
        { restorable: 'yes', backup: 'canton-1-archive/2' },
      ]);
      assertNothingDenied(emulator);
    }, 1_800_000);
  }),
);
