import { LambdaClient, paginateListFunctions } from '@aws-sdk/client-lambda';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { assertNothingDenied } from '../../scripts/demo-aws/check-permissions.ts';
import { findPostgres } from '../../scripts/emulator/rds.ts';
import { describeWithEmulator } from '../support/emulators/emulator.ts';
import { ExampleApp } from '../support/emulators/example-app.ts';
import { type Ministack, startMinistack } from '../support/emulators/ministack.ts';
import { createToyCanton } from '../support/emulators/toy-canton.ts';
import { describeWithPostgres } from '../support/postgres.ts';

/** The example has only the endpoints of its probe. */
const MORE_ENDPOINTS = `
for (const name of ['s3', 'kms', 'states', 'ec2', 'lambda'])
  vpc.addInterfaceEndpoint(name, { service: new InterfaceVpcEndpointAwsService(name) });`;

// IAM is enforced. The emulator does not route, so it cannot show that the endpoints suffice.
describeWithEmulator('ministack', 'the example app with all functions in its VPC', (python) =>
  describeWithPostgres('with PostgreSQL', () => {
    let emulator: Ministack;
    let example: ExampleApp;

    beforeAll(async () => {
      emulator = await startMinistack(python, { enforced: true, postgres: await findPostgres() });
      example = await ExampleApp.prepare(emulator);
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
      expect(await example.app.output('Endpoints')).toMatch(/\.s3, .*\.states, .*\.rds, .*\.lambda$/);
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
  }),
);
