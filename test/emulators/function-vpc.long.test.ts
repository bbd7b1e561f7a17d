import { DeleteVpcEndpointsCommand, DescribeVpcEndpointsCommand, EC2Client } from '@aws-sdk/client-ec2';
import { LambdaClient, paginateListFunctions } from '@aws-sdk/client-lambda';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { assertNothingDenied, runWatchdog } from '#scripts/demo-aws/check-permissions.ts';
import { findPostgres } from '#scripts/emulator/rds.ts';
import { describeWithEmulator } from '../support/emulators/emulator.ts';
import { ExampleApp } from '../support/emulators/example-app.ts';
import { type Ministack, startMinistack } from '../support/emulators/ministack.ts';
import { createToyCanton } from '../support/emulators/toy-canton.ts';
import { describeWithPostgres } from '../support/postgres.ts';

/** The example has only the endpoints of its probe. */
const MORE_ENDPOINTS = `
for (const name of ['s3', 'kms', 'states', 'ec2', 'lambda'])
  vpc.addInterfaceEndpoint(name, { service: new InterfaceVpcEndpointAwsService(name) });`;

// IAM is enforced. A function reaches only the services that have an endpoint in the VPC.
describeWithEmulator('ministack', 'the example app with all functions in its VPC', (python) =>
  describeWithPostgres('with PostgreSQL', () => {
    let emulator: Ministack;
    let example: ExampleApp;

    beforeAll(async () => {
      emulator = await startMinistack(python, { enforced: true, postgres: await findPostgres() });
      example = await ExampleApp.prepare(emulator);
      example.requestProtection();
      example.edit('const storageEncryptionKey', `${MORE_ENDPOINTS}\n$&`);
      example.edit("network: 'acme',", '$& vpc, testRestoreVpc: vpc,');
      await example.deploy();
      example.node = await createToyCanton((component, database) => example.connect(component, database));
    }, 1_800_000);
    afterAll(() => emulator?.stop());

    test('every deployed function is in the VPC, and the stack lists its endpoints', async () => {
      const pages = await Array.fromAsync(paginateListFunctions({ client: new LambdaClient(emulator.connection) }, {}));
      const functions = pages.flatMap((page) => page.Functions ?? []);

      expect(functions.length).toBeGreaterThan(15);
      // The emulator keeps a function's `VpcConfig` only as this variable.
      const outside = functions.filter(({ Environment }) => !Environment?.Variables?.['EMULATOR_SECURITY_GROUPS']);
      expect(outside.map(({ FunctionName }) => FunctionName)).toEqual([]);
      expect(await example.app.output('Endpoints')).toMatch(/\.s3, .*\.states, .*\.rds, .*\.lambda/);
    });

    test('it takes backups, and tests an older one in the existing subnets', async () => {
      expect(await example.runOnCall('backup')).toMatchObject({ ok: true, set: 'canton-1/1' });
      expect(await example.runOnCall('backup')).toMatchObject({ ok: true, set: 'canton-1/2' });

      const tested = await example.runOnCall('restore', 'test', '--set', '1');

      expect(tested).toMatchObject({ set: 'canton-1/1', outcome: 'passed', isOlder: true });
      const { recovery } = (await example.runOnCall('status')).assessment;
      expect(recovery).toMatchObject([{ restoreTested: { state: 'never' } }]);
      assertNothingDenied(emulator);
    }, 1_800_000);

    // Synthesis refuses a VPC that lacks an endpoint, so this deletes one afterwards.
    test('without the endpoint of S3, a function cannot reach the vault', async () => {
      const ec2 = new EC2Client(emulator.connection);
      const { VpcEndpoints = [] } = await ec2.send(new DescribeVpcEndpointsCommand());
      const ofS3 = VpcEndpoints.filter(({ ServiceName }) => ServiceName?.endsWith('.s3'));
      const VpcEndpointIds = ofS3.flatMap(({ VpcEndpointId }) => VpcEndpointId ?? []);
      await ec2.send(new DeleteVpcEndpointsCommand({ VpcEndpointIds }));

      await Promise.allSettled([runWatchdog(emulator)]);

      expect(() => assertNothingDenied(emulator)).toThrow(/cannot reach com\.amazonaws\.[\w-]+\.s3/);
    }, 1_800_000);
  }),
);
