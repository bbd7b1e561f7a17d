import {
  CloudFormationClient,
  DescribeStacksCommand,
  UpdateTerminationProtectionCommand,
} from '@aws-sdk/client-cloudformation';
import { IAMClient } from '@aws-sdk/client-iam';
import { DescribeKeyCommand, ListKeysCommand } from '@aws-sdk/client-kms';
import { DescribeDBSnapshotsCommand } from '@aws-sdk/client-rds';
import { HeadBucketCommand } from '@aws-sdk/client-s3';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { createSchedule, toSlot } from '#core/time/schedule.ts';
import { assertNothingDenied, runWatchdog } from '#scripts/demo-aws/check-permissions.ts';
import { readLatestLease } from '#vault/records/leases.ts';
import { createWatchedNetwork } from '../support/alarms/watched-network.ts';
import { buildRunRequest, type DeployedNetwork, deployNetwork } from '../support/emulators/deployed-network.ts';
import { listVaultKeys, verifyBucketVault, verifyFolderCopy } from '../support/emulators/deployed-vault.ts';
import { describeWithEmulator } from '../support/emulators/emulator.ts';
import { withholdGrant } from '../support/emulators/withhold-grant.ts';
import { onlyInLongRun } from '../support/seeds.ts';

describeWithEmulator('ministack', 'the CDK app, on an emulator that enforces IAM', (python) => {
  let network: DeployedNetwork;
  let cloudFormation: CloudFormationClient;
  let iam: IAMClient;
  let due: string;
  const StackName = 'Ledgerhold-acme';

  beforeAll(async () => {
    network = await deployNetwork(python, { enforced: true });
    iam = new IAMClient(network.ministack.connection);
    due = toSlot(createSchedule(4 * 3600, 'UTC').last(new Date()));
    cloudFormation = new CloudFormationClient(network.ministack.connection);
  });

  afterAll(async () => {
    for (const client of [cloudFormation, iam]) client?.destroy();
    await network?.[Symbol.asyncDispose]();
  });

  test('a backup on AWS snapshots the databases in order, and verifies offline', async () => {
    expect(await network.run({ run: buildRunRequest(due) })).toEqual({ status: 'SUCCEEDED' });
    const { DBSnapshots = [] } = await network.rds.send(new DescribeDBSnapshotsCommand({ SnapshotType: 'manual' }));
    expect(DBSnapshots.map(({ DBInstanceIdentifier }) => DBInstanceIdentifier).toSorted()).toEqual([
      'acme-mediator',
      'acme-participant',
    ]);
    expect(await verifyBucketVault(network)).toMatchObject({ status: 0, json: { ok: true } });
    expect(await verifyFolderCopy(network)).toMatchObject({ status: 0, json: { ok: true } });
  });

  test('the stack’s IAM roles suffice for backups, retention and the monitoring Lambda', async () => {
    expect(await network.retain()).toEqual({ status: 'SUCCEEDED' });
    const watched = await createWatchedNetwork(network);
    // The workflow goes on where the step fails: its own log tells.
    expect(await watched.outputOf('RetainNode')).toEqual(['started', 'ended']);
    // What the watchdog may not look at it gives no value, and that is an alarm.
    expect(await watched.raised()).toEqual([]);
    expect(await runWatchdog(network.ministack)).toBe(1);
    assertNothingDenied(network.ministack);
  });

  test('a backup on AWS is idempotent for the same scheduled time', async () => {
    const before = await listVaultKeys(network);
    expect(await network.run({ run: buildRunRequest(due) })).toMatchObject({ status: 'SUCCEEDED' });
    expect(await network.retain()).toMatchObject({ status: 'SUCCEEDED' });
    expect(await listVaultKeys(network)).toEqual(before);
  });

  test('a failed backup on AWS records its error, and can be retried', async () => {
    const slot = '2026-11-24T20:00:00Z';
    const run = {
      ...buildRunRequest(slot),
      components: [
        { component: 'participant', role: 'participant' },
        { component: 'sequencer', role: 'sequencer' },
      ],
    };
    expect(await network.run({ run })).toMatchObject({ status: 'FAILED', error: 'NotInLambda' });
    const lease = await readLatestLease(network.vault, 'synchronizer-1', slot);
    expect(lease?.value).toMatchObject({ state: 'failed', error: { name: 'NotInLambda' } });
    expect(await network.run({ run: buildRunRequest(slot) })).toMatchObject({ status: 'SUCCEEDED' });
  });

  test('an invalid scheduled time, such as an unfilled placeholder, starts no backup', async () => {
    const before = await listVaultKeys(network);
    const ended = await network.run({ run: { ...buildRunRequest('any'), slot: '<aws.scheduler.scheduled-time>' } });
    expect(ended).toMatchObject({ status: 'FAILED', error: 'NotASlot' });
    expect(await listVaultKeys(network)).toEqual(before);
  });

  test.each([
    ...onlyInLongRun(['ClaimSlot', 's3:PutObject']),
    ...onlyInLongRun(['StartCapture', 's3:PutObject']),
    ['StartCapture', 'rds:CreateDBSnapshot'],
    ...onlyInLongRun(['PollCapture', 'rds:DescribeDBSnapshots']),
    ...onlyInLongRun(['SealManifest', 'kms:Sign']),
  ])('a backup on AWS fails if the Lambda %s lacks the IAM permission %s', async (name, action) => {
    const grantAgain = await withholdGrant(iam, name, action);
    try {
      const ended = await network.run({ run: buildRunRequest('2026-11-24T17:00:00Z') });
      expect(ended.status).toBe('FAILED');
      expect(`${ended.error} ${ended.cause}`).toContain('AccessDenied');
      expect(() => assertNothingDenied(network.ministack)).toThrow(`may not ${action}`);
    } finally {
      await grantAgain();
    }
  });

  test('deploying the unchanged AWS stack a second time reports no changes', async () => {
    // Naming the app synthesizes it again.
    expect(await network.app.cdk('deploy', '--require-approval', 'never', '--app', 'node bin/app.ts')).toContain(
      '(no changes)',
    );
  });

  test('the stack is not destroyed by accident, and leaves the vault and its keys behind', async () => {
    const { Stacks = [] } = await cloudFormation.send(new DescribeStacksCommand({ StackName }));
    expect(Stacks[0]?.EnableTerminationProtection).toBe(true);
    await cloudFormation.send(
      new UpdateTerminationProtectionCommand({ StackName, EnableTerminationProtection: false }),
    );
    await network.app.cdk('destroy', '--force');
    await expect(cloudFormation.send(new DescribeStacksCommand({ StackName }))).rejects.toThrow('does not exist');
    await network.s3.send(new HeadBucketCommand({ Bucket: network.bucket }));
    const { Keys = [] } = await network.kms.send(new ListKeysCommand({}));
    const kept = Keys.map(({ KeyId }) => network.kms.send(new DescribeKeyCommand({ KeyId })));
    const states = (await Promise.all(kept)).map(({ KeyMetadata }) => KeyMetadata?.KeyState);
    expect(states.filter((state) => state === 'Enabled').length).toBeGreaterThanOrEqual(3);
  });
});
