import { readFile } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import { CloudWatchLogsClient, FilterLogEventsCommand } from '@aws-sdk/client-cloudwatch-logs';
import { InvokeCommand, LambdaClient } from '@aws-sdk/client-lambda';
import { RDSClient } from '@aws-sdk/client-rds';
import { AssumeRoleCommand, STSClient } from '@aws-sdk/client-sts';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { assertNothingDenied, runWatchdog } from '#scripts/demo-aws/check-permissions.ts';
import { ROOT } from '#scripts/emulator/emulator.ts';
import { waitFor } from '#scripts/emulator/poll.ts';
import { runShellCommand } from '../support/alarms/runbook.ts';
import { createAwsCli } from '../support/alarms/watched-network.ts';
import { createDatabase } from '../support/emulators/deployed-network.ts';
import { describeWithEmulator, findEmulatorBin } from '../support/emulators/emulator.ts';
import { ExampleApp } from '../support/emulators/example-app.ts';
import { ACCOUNT, type Ministack, REGION, startMinistack } from '../support/emulators/ministack.ts';

const SOURCE = `
import { App, Stack } from 'aws-cdk-lib';
import { AccountRootPrincipal, Role } from 'aws-cdk-lib/aws-iam';
import { DatabaseInstance } from 'aws-cdk-lib/aws-rds';
import { Ledgerhold } from 'ledgerhold/cdk';

const env = { account: '${ACCOUNT}', region: '${REGION}' };
const stack = new Stack(new App(), 'Ledger', { env, terminationProtection: true });
const participant = DatabaseInstance.fromDatabaseInstanceAttributes(stack, 'Participant', {
  instanceIdentifier: 'acme-participant', instanceEndpointAddress: 'participant.invalid', port: 5432, securityGroups: [],
});
const rpc = 'http://127.0.0.1:9';
const backup = new Ledgerhold(stack, 'Backup', {
  network: 'acme',
  notify: { emails: ['ops@example.com'] },
  members: [{ id: 'bank-a', account: '222222222222' }],
  nodes: [
    { name: 'bank', protocol: 'canton', components: { participant }, probe: false },
    { name: 'chain', protocol: 'ethereum', client: 'besu', monitor: rpc, validators: { a: rpc }, enabled: false },
  ],
});
backup.grantRestore(new Role(stack, 'OnCall', { assumedBy: new AccountRootPrincipal() }));
backup.grantMembers(new Role(stack, 'Consortium', { assumedBy: new AccountRootPrincipal() }));
`;

// IAM is enforced. The test calls the watchdog as its schedules do, and a queue stands in for a mailbox.
describeWithEmulator('ministack', 'a team’s messages, duties and teardown', (python) => {
  let emulator: Ministack;
  let example: ExampleApp;
  let aws: ReturnType<typeof createAwsCli>;
  let queue: string;

  async function receiveMessages(): Promise<{ Subject: string; Message: string }[]> {
    type Received = { Messages?: { Body: string }[] } | undefined;
    const options = ['--queue-url', queue, '--max-number-of-messages', '10', '--visibility-timeout', '3600'];
    const received = await aws<Received>('sqs', 'receive-message', ...options);
    return (received?.Messages ?? []).map(({ Body }) => JSON.parse(Body));
  }

  async function runAs(role: RegExp, ...args: string[]) {
    const RoleArn = `arn:aws:iam::${ACCOUNT}:role/${await example.findResource('IAM::Role', role)}`;
    const sts = new STSClient(emulator.connection);
    const { Credentials } = await sts.send(new AssumeRoleCommand({ RoleArn, RoleSessionName: 'ann' }));
    const { onCall } = example;
    const env = {
      ...onCall.env,
      AWS_ACCESS_KEY_ID: Credentials?.AccessKeyId ?? '',
      AWS_SECRET_ACCESS_KEY: Credentials?.SecretAccessKey ?? '',
      AWS_SESSION_TOKEN: Credentials?.SessionToken ?? '',
    };
    example.onCall = { ...onCall, env };
    return example.runOnCall(...args).finally(() => (example.onCall = onCall));
  }

  beforeAll(async () => {
    emulator = await startMinistack(python, { enforced: true });
    // For SQS, this AWS CLI ignores the variable with the endpoint.
    aws = createAwsCli(emulator);
    await createDatabase(new RDSClient(emulator.connection), 'acme-participant');
    example = await ExampleApp.prepare(emulator);
    example.source = SOURCE;
    await example.deploy();

    const topic = await example.app.output('MessageTopic');
    const arn = `arn:aws:sqs:${REGION}:${ACCOUNT}:mailbox`;
    const Statement = [
      { Effect: 'Allow', Principal: { Service: 'sns.amazonaws.com' }, Action: 'sqs:SendMessage', Resource: arn },
    ];
    const attributes = JSON.stringify({ Policy: JSON.stringify({ Version: '2012-10-17', Statement }) });
    queue = (
      await aws<{ QueueUrl: string }>('sqs', 'create-queue', '--queue-name', 'mailbox', '--attributes', attributes)
    ).QueueUrl;
    await aws('sns', 'subscribe', '--topic-arn', topic, '--protocol', 'sqs', '--notification-endpoint', arn);
  });
  afterAll(() => emulator?.stop());

  test('`notify test` reaches the subscribers through the watchdog, and says that it is a test', async () => {
    expect(await example.runOnCall('notify', 'test')).toMatchObject({
      code: 'SENT',
      receivers: [{ receiver: 'ops@example.com' }, { receiver: 'a subscription by sqs' }],
    });
    expect(await receiveMessages()).toMatchObject([
      {
        Subject: expect.stringContaining('TEST'),
        Message: expect.stringMatching(/This is a test.*assumed-role\/.*OnCall/),
      },
    ]);
  });

  test('a deleted snapshot is reported once, with its node, its name and the remedy', async () => {
    for (const _ of [1, 2]) expect(await example.runOnCall('backup', '--node', 'bank')).toMatchObject({ ok: true });
    await runWatchdog(emulator);
    expect(await receiveMessages()).toEqual([]);

    const query = 'sort_by(DBSnapshots, &SnapshotCreateTime)[-1].DBSnapshotIdentifier';
    const snapshot = await aws<string>('rds', 'describe-db-snapshots', '--query', query);
    await aws('rds', 'delete-db-snapshot', '--db-snapshot-identifier', snapshot);
    for (const _ of [1, 2]) await runWatchdog(emulator);

    expect(await receiveMessages()).toMatchObject([
      {
        Subject: 'Ledgerhold: SET_DAMAGED in acme: bank',
        Message: expect.stringMatching(new RegExp(`Cause: .*${snapshot}.*Remedy: .*--stack Ledger`, 's')),
      },
    ]);
    assertNothingDenied(emulator);
  });

  // The emulator does not evaluate alarms on Lambda's errors, so the test raises the alarm after the real failure.
  test('a function that fails again and again is reported once, with its error and its remedy', async () => {
    const role = await example.findResource('IAM::Role', /RetainNodeRole/);
    const retain = await example.findResource('Lambda::Function', /RetainNodeFunction/);
    const policy = ['--role-name', role, '--policy-name', 'broken'];
    const Statement = [{ Effect: 'Deny', Action: 's3:*', Resource: '*' }];
    await aws(
      'iam',
      'put-role-policy',
      ...policy,
      '--policy-document',
      JSON.stringify({ Version: '2012-10-17', Statement }),
    );
    const call = new InvokeCommand({ FunctionName: retain, Payload: JSON.stringify({ node: 'bank' }) });
    expect(await new LambdaClient(emulator.connection).send(call)).toMatchObject({ FunctionError: expect.any(String) });
    await aws('iam', 'delete-role-policy', ...policy);

    const logs = new CloudWatchLogsClient(emulator.connection);
    const logGroupName = await example.findResource('Logs::LogGroup', /ExplainerLogs/);
    const search = new FilterLogEventsCommand({ logGroupName, filterPattern: '{ $.message = "ended" }' });
    const raise = async (alarm: string) => {
      const before = (await logs.send(search)).events?.length ?? 0;
      const options = ['--alarm-name', `ledgerhold-acme_${alarm}`, '--state-reason', 'test'];
      for (const state of ['OK', 'ALARM'])
        await aws('cloudwatch', 'set-alarm-state', ...options, '--state-value', state);
      await waitFor('the message', async () => (await logs.send(search)).events?.[before]);
      return receiveMessages();
    };

    expect(await raise('RETENTION_FAILED')).toMatchObject([
      {
        Subject: 'Ledgerhold: RETENTION_FAILED in acme: bank',
        Message: expect.stringMatching(/Cause: Expired backups could not be removed. VaultUnavailable: .*Remedy: \S/s),
      },
    ]);
    expect(await raise('RETENTION_FAILED')).toEqual([]);
    expect(await raise('RETENTION_SILENT')).toMatchObject([
      { Message: expect.stringContaining('No execution has failed') },
    ]);
  });

  test('the role of `grantMembers` invites and removes a member under its own name, and cannot sign', async () => {
    expect(await runAs(/^Consortium/, 'members', 'invite', 'bank-a', '--for', 'terraform')).toMatchObject({ ok: true });
    expect(await runAs(/^Consortium/, 'members', 'check', 'bank-a')).toMatchObject({ code: 'CHECK_ASKED' });
    const removed = await runAs(/^Consortium/, 'members', 'remove', 'bank-a');
    expect(removed).toMatchObject({ ok: true });
    expect(JSON.stringify(removed)).toMatch(/assumed-role\/[^"]*Consortium[^"]*\/ann/);

    expect(await runAs(/^Consortium/, 'hold', 'bank/1', '--reason', 'audit')).toMatchObject({ ok: false });
  });

  test('a teardown by the book leaves only locked files and keys that wait for their deletion', async () => {
    const page = await readFile(join(ROOT, 'docs/stack-changes.md'), 'utf8');
    const [, section = ''] = /^## If you remove Ledgerhold\n(.*?)^## /ms.exec(page) ?? [];
    const commands = [...section.matchAll(/^ *```sh\n(.*?)^ *```/gms)].map(([, block]) => block).join('\n');
    const PATH = [findEmulatorBin('aws-cli'), process.env['PATH']].join(delimiter);
    const env = { ...emulator.env, PATH, HOME: emulator.home, AWS_EC2_METADATA_DISABLED: 'true' };
    const list = (service: string, call: string, query: string) => aws<string[]>(service, call, '--query', query);

    // What others have stays, also with a similar name or tag.
    await aws('logs', 'create-log-group', '--log-group-name', 'theirs', '--tags', 'network=acme');
    await aws('secretsmanager', 'create-secret', '--name', 'ledgerhold/acme-2/bank/identities', '--secret-string', 'x');
    await aws('secretsmanager', 'create-secret', '--name', 'ledgerhold/acme/old/identities', '--secret-string', 'x');

    await aws(
      'cloudformation',
      'update-termination-protection',
      '--stack-name',
      'Ledger',
      '--no-enable-termination-protection',
    );
    await example.runCdk('destroy', '--force', 'Ledger');
    const toEmulator = `aws() { command aws --endpoint-url ${emulator.endpoint} "$@"; }`;
    await runShellCommand(`${toEmulator}\n${commands}`, { env, cwd: emulator.home });

    const readKey = (key: string) =>
      aws<string[]>('kms', 'describe-key', '--key-id', key, '--query', 'KeyMetadata.[KeyManager, KeyState]');
    const keys = await Promise.all((await list('kms', 'list-keys', 'Keys[].KeyId')).map(readKey));
    const buckets = await list('s3api', 'list-buckets', 'Buckets[?!starts_with(Name, `cdk-`)].Name');

    expect({
      logs: await list('logs', 'describe-log-groups', 'logGroups[].logGroupName'),
      secrets: await list('secretsmanager', 'list-secrets', 'SecretList[].Name'),
      snapshots: await list('rds', 'describe-db-snapshots', 'DBSnapshots[].DBSnapshotIdentifier'),
      topics: await list('sns', 'list-topics', 'Topics[].TopicArn'),
      roles: await list('iam', 'list-roles', 'Roles[?!starts_with(RoleName, `cdk-`)].RoleName'),
      keyStates: [...new Set(keys.flatMap(([manager, state]) => (manager === 'AWS' ? [] : state)))],
      buckets,
    }).toEqual({
      logs: ['theirs'],
      secrets: ['ledgerhold/acme-2/bank/identities'],
      snapshots: [],
      topics: [],
      roles: [],
      keyStates: ['PendingDeletion'],
      buckets: [expect.stringContaining('vault')],
    });

    const [vault = ''] = buckets;
    const left = await aws<string[]>('s3api', 'list-object-versions', '--bucket', vault, '--query', 'Versions[].Key');
    expect(left.filter((key) => !/^acme\/(format.json|keys\/|sets\/)/.test(key))).toEqual([]);
  });
});
