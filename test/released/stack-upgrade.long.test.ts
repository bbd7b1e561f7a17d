import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { CloudFormationClient, paginateListStackResources } from '@aws-sdk/client-cloudformation';
import { DescribeDBSnapshotsCommand, RDSClient } from '@aws-sdk/client-rds';
import { SFNClient } from '@aws-sdk/client-sfn';
import { expect, test } from '@jest/globals';
import { createS3Vault } from '#aws/s3/vault.ts';
import { assertNothingDenied } from '#scripts/demo-aws/check-permissions.ts';
import { findPostgres } from '#scripts/emulator/rds.ts';
import { runStateMachine } from '../support/emulators/deployed-app.ts';
import { describeWithEmulator } from '../support/emulators/emulator.ts';
import { ExampleApp } from '../support/emulators/example-app.ts';
import { ACCOUNT, REGION, startMinistack } from '../support/emulators/ministack.ts';
import { fillSecondVault } from '../support/emulators/second-account.ts';
import { openEmulatorSite, type Site } from '../support/emulators/site.ts';
import { createToyCanton } from '../support/emulators/toy-canton.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { buildPreviousRelease, hasPreviousRelease } from '../support/previous-release.ts';
import { getReleasedExample, readReleasedReadmeApp } from '../support/released.ts';

const SECOND = '222222222222';
const SECOND_STACK = 'Ledgerhold-acme-Second';
const ZONES = { [`availability-zones:account=${ACCOUNT}:region=${REGION}`]: [`${REGION}a`, `${REGION}b`] };

/** The physical ids of a stack's buckets, keys, secrets, topics, roles and databases, and the account's snapshots. */
async function listLasting({ connection }: Site, StackName: string): Promise<string[]> {
  const client = new CloudFormationClient(connection);
  const pages = await Array.fromAsync(paginateListStackResources({ client }, { StackName }));
  const resources = pages
    .flatMap((page) => page.StackResourceSummaries ?? [])
    .filter(({ ResourceType = '' }) => /::(Bucket|Key|Secret|Topic|Role|DBInstance)$/.test(ResourceType));

  const { DBSnapshots = [] } = await new RDSClient(connection).send(new DescribeDBSnapshotsCommand());
  return [
    ...resources.map((each) => `${each.PhysicalResourceId}`),
    ...DBSnapshots.map((each) => `${each.DBSnapshotArn}`),
  ];
}

// IAM is enforced, PostgreSQL is behind each instance, and the node is a toy.
describeWithEmulator('ministack', 'the previous release’s example app, with a second account', (python) =>
  describeWithPostgres('with PostgreSQL', () => {
    (hasPreviousRelease ? test : test.skip)(
      'is upgraded in both accounts, keeps everything, and recovers from a backup of that release',
      async () => {
        await using stops = new AsyncDisposableStack();
        const started = await startMinistack(python, { enforced: true, postgres: await findPostgres() });
        const emulator = stops.adopt(started, (each) => each.stop());
        const first = await openEmulatorSite(emulator, 'first', { account: ACCOUNT, region: REGION });
        const second = await openEmulatorSite(emulator, 'second', { account: SECOND, region: REGION });
        const example = await ExampleApp.prepare(emulator);
        const inSecond = await ExampleApp.prepare(second);
        const deployBoth = async () => {
          await example.deploy('Ledger');
          inSecond.source = example.source;
          await inSecond.runCdk('deploy', SECOND_STACK, '--exclusively', '--require-approval', 'never');
        };
        const listAll = async () =>
          [await listLasting(first, 'Ledger'), await listLasting(second, SECOND_STACK)].flat();

        const previousConstruct = `'${join(buildPreviousRelease(emulator.home), 'dist/cdk.cjs')}'`;
        example.source = await readFile(getReleasedExample('cdk-app.ts.txt'), 'utf8');
        example.edit("'ledgerhold/cdk'", previousConstruct);
        example.edit('new App()', `new App({ context: ${JSON.stringify(ZONES)} })`);
        example.edit('terminationProtection: true', `$&, env: { account: '${ACCOUNT}', region: '${REGION}' }`);
        const place = `bucket: 'acme-second', account: '${SECOND}', region: '${REGION}'`;
        example.edit("network: 'acme',", `$& secondVault: { ${place}, retention: { keepLast: 12, daily: 7 } },`);
        await deployBoth();

        example.node = await createToyCanton((component, database) => example.connect(component, database));
        stops.defer(() => example.node.stop());
        await example.node.start();
        await example.node.stop();
        const backedUp = await example.node.readOffset();
        expect(await example.runOnCall('backup')).toMatchObject({ ok: true });
        const { vault } = JSON.parse(await example.app.output('LedgerholdConfig'));
        await fillSecondVault(first, second, {
          vault: createS3Vault({ client: first.s3, ...vault.s3 }),
          second: createS3Vault({ client: second.s3, bucket: 'acme-second', prefix: 'acme' }),
        });
        const before = await listAll();
        expect(before).toContainEqual(expect.stringContaining(`${SECOND}:snapshot:second-`));

        example.edit(previousConstruct, "'ledgerhold/cdk'");
        await deployBoth();
        await example.node.start();
        expect(await example.runOnCall('backup')).toMatchObject({ ok: true });
        const retention = await example.app.output('RetentionArn');
        expect(await runStateMachine(new SFNClient(emulator.connection), retention, {})).toEqual({
          status: 'SUCCEEDED',
        });
        expect(await listAll()).toEqual(expect.arrayContaining(before));

        await example.node.destroyParticipant();
        const { offset, result } = await example.recover('--set', '1');
        expect({ offset, code: result.code }).toEqual({ offset: backedUp, code: 'RECOVERED' });
        const { assessment } = await example.runOnCall('status');
        expect(assessment.recovery).toMatchObject([{ restorable: 'yes', backup: 'canton-1/3' }]);
      },
      1_800_000,
    );
  }),
);

describeWithEmulator('ministack', 'the example in the previous release’s README', (python) =>
  describeWithPostgres('with PostgreSQL', () => {
    test('is deployed unchanged, and takes a backup that its probe has checked', async () => {
      await using stops = new AsyncDisposableStack();
      const started = await startMinistack(python, { enforced: true, postgres: await findPostgres() });
      const emulator = stops.adopt(started, (each) => each.stop());
      const example = await ExampleApp.prepare(emulator);
      example.source = readReleasedReadmeApp();
      await example.deploy();

      // The excerpt has one instance.
      await createToyCanton((_, database) => example.connect('participant', database));
      expect(await example.runOnCall('backup')).toMatchObject({ ok: true });
      const { assessment } = await example.runOnCall('status');
      expect(assessment.recovery).toMatchObject([{ restorable: 'yes', backup: 'canton-1/1' }]);
      expect(JSON.stringify(assessment)).not.toContain('not checked');
      assertNothingDenied(emulator);
    }, 1_800_000);
  }),
);
