import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { runCli } from '../support/cli/cli.ts';
import { useRealTime } from '../support/clock.ts';
import { deployInOrganization, listUnexplained, type OrganizationSite } from '../support/deployment/denied-calls.ts';
import { POLICY_ARN, REQUEST_ID } from '../support/deployment/organization.ts';
import { getRoleName } from '../support/deployment/service-needs.ts';

// The Lambda handlers read the system's clock.
useRealTime();

// The deployed bundles and workflows run against fakes of the services, while a service control policy denies one action
// to one step. The work must then succeed, or name the action, the policy and the request, with the right remedy.
// denied-calls.long.test.ts does the same for a recovery.

let site: OrganizationSite;

beforeAll(async () => {
  site = await deployInOrganization();
});
afterAll(async () => site[Symbol.asyncDispose]());

const findRole = (name: string): string =>
  getRoleName(site.deployment.functions.find(({ step }) => step.name === name)?.properties['Role']);

test('a backup survives or explains the denial of each of its calls', async () => {
  const outcomes = await site.denyEachCall(() => site.backUp('validator'));

  expect(listUnexplained(outcomes)).toEqual([]);
  expect(outcomes).toMatchObject({
    'preflight rds:DescribeAccountAttributes': 'succeeds, and logs it',
    'start-capture secretsmanager:PutSecretValue': 'succeeds, and logs it',
    'start-capture rds:CreateDBClusterSnapshot': 'explained',
    'seal-manifest kms:Sign': 'explained',
    'S3 kms:GenerateDataKey': 'explained',
  });
});

test('a backup by a dump task survives or explains the denial of each call that starts or watches it', async () => {
  const isMeant = (step: string) => step === 'start-capture' || step === 'poll-capture';
  const outcomes = await site.denyEachCall(() => site.backUp('dumped'), isMeant);

  expect(listUnexplained(outcomes)).toEqual([]);
  expect(outcomes).toMatchObject({
    'start-capture ecs:RunTask': 'explained',
    'start-capture iam:PassRole': 'explained',
  });
});

test('a copy to the second account survives or explains the denial of each of its calls', async () => {
  using _changes = site.save();
  expect(await site.backUp('validator')).toBeUndefined();

  const outcomes = await site.denyEachCall(async () => {
    const failure = await site.fire(/LedgerBackup\/SecondVault/);
    const { snapshots, clusterSnapshots } = site.there.state;
    return failure ?? (snapshots.size + clusterSnapshots.size === 2 ? undefined : 'a copy is missing');
  });

  expect(listUnexplained(outcomes)).toEqual([]);
  expect(outcomes).toMatchObject({
    'copy-vault s3:PutObject': 'explained',
    'copy-snapshots sts:AssumeRole': 'explained',
    'copy-snapshots kms:DescribeKey': 'explained',
    'copy-snapshots rds:ModifyDBSnapshotAttribute': 'explained',
    'second account rds:CopyDBSnapshot': 'explained',
  });
});

test('the facts of a denial reach the log and `status`, which does not advise deploying again', async () => {
  const { aws, state } = site.deployment;
  const action = 'rds:CreateDBSnapshot';
  using _changes = site.save();
  aws.organization.denied = { role: findRole('start-capture'), action };
  await site.backUp('recovered');
  aws.organization.denied = undefined;

  Object.assign(process.env, {
    AWS_ENDPOINT_URL: aws.origin,
    AWS_REGION: 'eu-central-1',
    AWS_ACCESS_KEY_ID: findRole('recovery'),
    AWS_SECRET_ACCESS_KEY: 'dummy',
    XDG_STATE_HOME: site.folder,
  });
  const command = ['status', '--stack', 'Ledgerhold-acme'];
  const { stdout, stderr } = await runCli(command, { cwd: site.folder });

  const text = `${stdout}${stderr}`.replaceAll(/\s+/g, ' ');
  for (const fact of [
    'RdsRefused',
    action,
    'arn:aws:rds:',
    POLICY_ARN,
    REQUEST_ID,
    'administrator of the AWS organization',
  ])
    expect(text).toContain(fact);
  expect(text).not.toMatch(/deploy the stack again/i);

  const line = state.log.split('\n').findLast((each) => each.includes(REQUEST_ID));
  expect(JSON.parse(line ?? '').failure.denial).toMatchObject({
    action,
    resource: expect.stringMatching(/^arn:aws:rds:/),
    policy: 'service control policy',
    policyArn: POLICY_ARN,
    requestId: REQUEST_ID,
  });
});
