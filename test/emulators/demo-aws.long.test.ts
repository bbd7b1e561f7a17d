import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, mkdtemp, readdir, readFile, rm } from 'node:fs/promises';
import { Agent } from 'node:https';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  CloudFormationClient,
  CreateStackCommand,
  DescribeStacksCommand,
  waitUntilStackCreateComplete,
} from '@aws-sdk/client-cloudformation';
import { InvokeCommand, LambdaClient } from '@aws-sdk/client-lambda';
import {
  CreateDBSnapshotCommand,
  DescribeDBInstancesCommand,
  DescribeDBSnapshotsCommand,
  RDSClient,
  RestoreDBInstanceFromDBSnapshotCommand,
  waitUntilDBInstanceAvailable,
} from '@aws-sdk/client-rds';
import {
  CreateBucketCommand,
  DeleteObjectCommand,
  GetObjectCommand,
  ListBucketsCommand,
  ListObjectsV2Command,
  PutBucketPolicyCommand,
  PutObjectLegalHoldCommand,
  S3Client,
} from '@aws-sdk/client-s3';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { getSnapshotPrefix } from '#core/aws/deployed-names.ts';
import { DRILL_TAG } from '#core/drills/copies.ts';
import { TRIAL_NETWORK, TRIAL_STACK } from '#lib/trial/names.ts';
import { findKeptDemo } from '#scripts/demo-aws/kept.ts';
import { saveLogs } from '#scripts/demo-aws/logs.ts';
import type { Deployment } from '#scripts/demo-aws/pipeline.ts';
import { createDatabase } from '#scripts/emulator/rds.ts';
import { listSchedules } from '#scripts/emulator/scheduler.ts';
import { watchStack } from '../support/alarms/watched-network.ts';
import { PROGRAM, type ProgramResult, waitForResult } from '../support/cli/fixture.ts';
import { findAccessibilityViolations, openConsolePage } from '../support/console/browser.ts';
import { describeWithChromium } from '../support/console/describe.ts';
import { startConsoleProgram } from '../support/console/program.ts';
import { describeWithEmulator } from '../support/emulators/emulator.ts';
import { ACCOUNT, type Ministack, REGION } from '../support/emulators/ministack.ts';
import { serve } from '../support/loopback.ts';
import { describeWithPostgres } from '../support/postgres.ts';

const SCRIPT = join(import.meta.dirname, '../../scripts/demo-aws/main.ts');

interface Resource {
  readonly Type: string;
  readonly DeletionPolicy?: string;
  readonly Properties?: { readonly AlarmName?: string; readonly AlarmActions?: unknown };
}

const REAL_ACCOUNT = ['--account', ACCOUNT, '--region', REGION];

let folder: string;
/** Stands for the user's proxy, endpoint and metadata service. */
let trap: Awaited<ReturnType<typeof serve>>;
let trapped = 0;

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'demo-aws-'));
  await mkdir(join(folder, 'tmp'));
  trap = await serve((_request, response) => {
    trapped += 1;
    response.writeHead(500).end();
  });
});
afterAll(async () => {
  await waitForResult(start(['--stop']));
  await trap[Symbol.asyncDispose]();
  await rm(folder, { recursive: true });
});

const start = (args: readonly string[], env: NodeJS.ProcessEnv = {}) =>
  spawn(process.execPath, [SCRIPT, ...args], {
    cwd: folder,
    env: {
      ...process.env,
      TMPDIR: join(folder, 'tmp'),
      NODE_COMPILE_CACHE: undefined,
      AWS_PROFILE: 'no-such-profile',
      AWS_ENDPOINT_URL: trap.origin,
      AWS_ENDPOINT_URL_S3: trap.origin,
      AWS_EC2_METADATA_SERVICE_ENDPOINT: trap.origin,
      HTTPS_PROXY: trap.origin,
      HTTP_PROXY: trap.origin,
      ...env,
    },
  });

async function expectNothingLeft(output: string): Promise<void> {
  expect(await readdir(join(folder, 'tmp'))).toEqual([]);
  const port = Number(/127\.0\.0\.1:(\d+)/.exec(output)?.[1]);
  await expect(once(connect(port, '127.0.0.1'), 'connect')).rejects.toMatchObject({ code: 'ECONNREFUSED' });
  expect(trapped).toBe(0);
}

describe('npm run demo:aws refuses to start', () => {
  test('the AWS demo refuses to start without Python', async () => {
    const result = await waitForResult(start([], { LEDGERHOLD_CACHE: join(folder, 'cache'), PATH: folder }));
    expect(result).toMatchObject({ status: 2, stderr: expect.stringMatching(/needs Python 3.*\n +Install it/) });
  });

  test('the AWS demo refuses to start on a port in use', async () => {
    const result = await waitForResult(start(['--port', new URL(trap.origin).port]));
    expect(result).toMatchObject({ status: 2, stderr: expect.stringMatching(/is in use\n.*leave out --port/) });
  });

  test.each([
    [['--account', ACCOUNT], 'both --account and --region'],
    [['--region', REGION], 'both --account and --region'],
    [['--remove'], 'both --account and --region'],
    [['--skip-restores'], 'both --account and --region'],
    [[...REAL_ACCOUNT, '--remove', '--keep'], 'cannot be used with'],
    [[...REAL_ACCOUNT, '--keep', '--skip-restores'], 'you did not type yes'],
    [REAL_ACCOUNT, 'you did not type yes'],
    [[...REAL_ACCOUNT, '--remove'], 'you did not type yes'],
  ])('the AWS demo calls no account with %j, and no answer', async (args, reason) => {
    const child = start(args);
    child.stdin.end();
    expect(await waitForResult(child)).toMatchObject({ status: 2, stderr: expect.stringContaining(reason) });
    expect(trapped).toBe(0);
  });

  test('the AWS demo refuses credentials that would expire before it has removed the trial', async () => {
    const identity = `<GetCallerIdentityResult><Account>${ACCOUNT}</Account></GetCallerIdentityResult>`;
    await using sts = await serve((_request, response) =>
      response.end(`<GetCallerIdentityResponse>${identity}</GetCallerIdentityResponse>`),
    );
    const child = start(REAL_ACCOUNT, {
      AWS_PROFILE: undefined,
      AWS_ENDPOINT_URL_STS: sts.origin,
      AWS_ACCESS_KEY_ID: 'key',
      AWS_SECRET_ACCESS_KEY: 'secret',
      AWS_SESSION_TOKEN: 'token',
      AWS_CREDENTIAL_EXPIRATION: new Date(Date.now() + 3_600_000).toISOString(),
    });
    child.stdin.end('yes\n');
    expect(await waitForResult(child)).toMatchObject({
      status: 2,
      stderr: expect.stringMatching(/expire at[^]*AWS_PROFILE/),
    });
    expect(trapped).toBe(0);
  });

  test('the AWS demo refuses to open the console unless a demo was left running', async () => {
    const result = await waitForResult(start(['--console']));
    expect(result).toMatchObject({ status: 2, stderr: expect.stringContaining('-- --keep') });
  });
});

describeWithEmulator('ministack', 'npm run demo:aws --keep', () => {
  test('the AWS demo removes everything after Ctrl-C', async () => {
    const child = start(['--keep']);
    child.stdout.on('data', (text: Buffer) => text.includes('MiniStack on') && child.kill('SIGINT'));
    const { status, stdout, stderr } = await waitForResult(child);
    expect([status, stderr]).toEqual([130, 'Interrupted. Everything is removed.\n']);
    await expectNothingLeft(stdout);
  });

  describeWithPostgres('a finished demo', () => {
    let result: ProgramResult;
    let deployment: Deployment;
    let connection: Ministack['connection'];
    let s3: S3Client;

    beforeAll(async () => {
      result = await waitForResult(start(['--keep']));
      expect(result).toMatchObject({ status: 0, stderr: '' });
      const kept = await findKeptDemo(folder);
      if (kept === undefined) throw new Error('no demo is kept');
      kept.disconnect();
      const { cwd, env } = kept.deployment;
      const [, id] = /\/\/(\w+)\.execute-api/.exec(await readFile(join(cwd, 'outputs.json'), 'utf8')) ?? [];
      // The emulator serves an API under a path, not under a host name of its own.
      const api = `${env['AWS_ENDPOINT_URL']}/_aws/execute-api/${id}/v1`;
      deployment = { ...kept.deployment, env: { ...env, LEDGERHOLD_API: api, LEDGERHOLD_MEMBER: 'bank-a' } };
      const { AWS_ENDPOINT_URL = '', AWS_SECRET_ACCESS_KEY = '', AWS_CA_BUNDLE = '' } = deployment.env;
      connection = {
        endpoint: AWS_ENDPOINT_URL,
        region: REGION,
        credentials: { accessKeyId: ACCOUNT, secretAccessKey: AWS_SECRET_ACCESS_KEY },
        requestHandler: { httpsAgent: new Agent({ ca: await readFile(AWS_CA_BUNDLE) }) },
      };
      s3 = new S3Client({ ...connection, forcePathStyle: true });
    }, 1_800_000);

    const run = (...args: string[]) => {
      const { cwd, env } = deployment;
      return waitForResult(spawn(process.execPath, [PROGRAM, ...args, '--json'], { cwd, env }));
    };
    async function readTemplate() {
      const file = join(deployment.cwd, 'cdk.out', `${TRIAL_STACK}.template.json`);
      const { Parameters, Rules, Resources, Outputs } = JSON.parse(await readFile(file, 'utf8'));
      return { Parameters, Rules, Outputs, Resources: Object.values<Resource>(Resources) };
    }
    const runOnVault = (...args: string[]) =>
      run(...args, '--vault', deployment.vault, '--public-key', deployment.publicKey);

    test('the AWS demo’s output shows its progress and its steps, in 80 columns', () => {
      const screen = result.stdout.replaceAll(/^ +[…│] .*\n/gm, '');
      expect(result.stdout).toMatch(/It takes \d+ to \d+ minutes[^]*^  … 20 s/m);
      expect(result.stdout).toMatch(/synthesizing[^]*\d+ resources[^]*cdk deploy/);
      const lines = screen.trimEnd().split('\n');
      expect(lines.length).toBeLessThanOrEqual(24);
      expect(lines.filter((line) => line.length > 80)).toEqual([]);
      expect(screen).toMatch(
        /cdk deploy[^]*invitation[^]*blocks 0 to 100[^]*validator-app, then participant[^]*Secrets Manager[^]*is verified[^]*verified its copy[^]*restore test +both snapshots[^]*tables at ledger offset (\d+)\n +recovery +the workflow restored offset \1 from the log[^]*no alarm pages[^]*saw 2 nodes; IAM denied no call[^]*does not show[^]*--console[^]*--stop/,
      );
    });

    test.each([
      ['the snapshots', /│ \d{4}-\S+ +validator-app, available\n.*ledgerhold-\S+\n.*│ \d{4}-\S+ +participant/],
      ['the secret', /│ secret +ledgerhold\/toy-trial\/validator-1\/identities[^]*│ node +PAR::toy-validator::/],
      ['the member’s files', /│ .*B +manifests\/00000001\.json/],
      ['the recovery’s report', /│ RECOVERED: [^]*│ outcome: observed/],
      ['an alarm with its runbook', /KEY_ENDANGERED is in the state ALARM[^]*aws kms enable-key[^]*0 keys in danger/],
    ])('the AWS demo shows %s', (_, evidence) => {
      expect(result.stdout).toMatch(evidence);
    });

    test('the AWS demo’s recovery leaves four tasks and the way to undo it, and nothing about wallets', () => {
      expect(result.stdout.match(/(?<=│ - )\w+ \w+/g)).toEqual([
        'Let no',
        'Never start',
        'If an',
        'When you',
        'To return',
      ]);
    });

    test('the AWS demo leaves a healthy vault, which the console can open', async () => {
      expect(await runOnVault('status', '--check')).toMatchObject({ status: 0 });
      const child = start(['--console']);
      child.stdout.once('data', () => child.kill('SIGINT'));
      expect(await waitForResult(child)).toMatchObject({ status: 0, stdout: expect.stringContaining('is running') });
    });

    test('by the watchdog’s metrics, the trial raises no alarm that pages', async () => {
      const { env, cwd: home } = deployment;
      const ministack = { connection, endpoint: connection.endpoint, env, home } as Ministack;
      const raised = await (await watchStack(ministack, TRIAL_STACK)).raised();
      const { Resources, Outputs } = await readTemplate();
      const paging = Resources.filter(({ Properties }) =>
        JSON.stringify(Properties?.AlarmActions ?? '').includes(Outputs.PagerTopic.Value.Ref),
      ).map(({ Properties }) => Properties?.AlarmName);
      expect(paging.length).toBeGreaterThan(5);
      expect(raised.filter((name) => paging.includes(name))).toEqual([]);
    });

    test('the trial needs the cost accepted, and keeps only its buckets when its stack is deleted', async () => {
      const { Parameters, Rules, Resources } = await readTemplate();
      expect(Parameters.AcceptCost).toEqual({ Type: 'String', Description: expect.stringContaining('US dollars') });
      expect(Rules.Accepted.Assertions).toMatchObject([
        { Assert: { 'Fn::Equals': [{ Ref: 'AcceptCost' }, 'yes'] } },
        { Assert: { 'Fn::Equals': [{ Ref: 'AWS::AccountId' }, ACCOUNT] } },
      ]);
      const kept = Resources.filter(({ DeletionPolicy = 'Delete' }) => DeletionPolicy !== 'Delete');
      expect(kept.map(({ Type }) => Type)).toEqual(['AWS::S3::Bucket', 'AWS::S3::Bucket']);
    });

    test('only one AWS demo can be left running at a time', async () => {
      const second = await waitForResult(start(['--keep']));
      expect(second).toMatchObject({ status: 2, stderr: expect.stringContaining('-- --stop') });
    });

    test('the AWS demo’s scheduled Lambda stores an audit report that finds the backups intact', async () => {
      const schedule = (await listSchedules({ connection })).find(({ Target }) => Target.Input === '{"last":"day"}');
      const answer = await new LambdaClient(connection).send(
        new InvokeCommand({ FunctionName: schedule?.Target.Arn, Payload: schedule?.Target.Input ?? '' }),
      );
      const output = JSON.parse(answer.Payload?.transformToString() ?? '');
      expect(output).toMatchObject({ key: expect.stringMatching(/^reports\/.*\.html$/) });
      const Key = `${TRIAL_NETWORK}/${output.key.replace(/html$/, 'json')}`;
      const { Body } = await s3.send(new GetObjectCommand({ Bucket: new URL(deployment.vault).host, Key }));
      const { controls } = JSON.parse((await Body?.transformToString()) ?? '');
      expect(controls[0]).toMatchObject({ id: 'integrity', result: 'met' });
      expect((await runOnVault('verify')).json).toMatchObject({ code: 'PROVEN', findings: [] });
    });

    test('in the AWS demo, a consortium member lists its files and detects a deleted one', async () => {
      expect((await run('member', 'files')).json).toMatchObject({ chains: [{ files: [{ lastBlock: 100 }] }] });
      const Key = `ledgerhold/${TRIAL_NETWORK}/bank-a/chain/consortium/manifests/00000001.json`;
      await s3.send(new DeleteObjectCommand({ Bucket: deployment.memberBucket, Key }));
      const verified = await run('member', 'verify', '--public-key', deployment.publicKey);
      expect(verified).toMatchObject({ status: 1, stdout: expect.stringMatching(/DELIVERY_MISSING/) });
    });

    describeWithChromium('in a member’s console', (getBrowser) => {
      const readStatus = async () => (await run('member', 'status')).json['status'];
      async function countManifests(): Promise<number> {
        const { Contents = [] } = await s3.send(new ListObjectsV2Command({ Bucket: 'bank-b-chain' }));
        return Contents.filter(({ Key = '' }) => /chain\/consortium\/manifests\/\d+\.json$/.test(Key)).length;
      }

      test('a consortium member that has left registers another bucket in the web console and receives past backups', async () => {
        await run('member', 'leave');
        const args = ['--member', 'bank-a', '--public-key', deployment.publicKey, '--allow-actions'];
        await using program = await startConsoleProgram(args, deployment);
        await using view = await openConsolePage(getBrowser(), program);
        const { page, panel } = view;
        const press = async (name: string, result: string) => {
          await page.getByRole('button', { name, exact: true }).last().click();
          await view.waitForResult(result);
        };
        await page.getByLabel('Bucket name').fill('bank-b-chain');
        await page.getByLabel('Template for').selectOption('json');
        const Policy = (await view.download('Download template')).text;
        await s3.send(new CreateBucketCommand({ Bucket: 'bank-b-chain' }));
        await s3.send(new PutBucketPolicyCommand({ Bucket: 'bank-b-chain', Policy }));
        expect(await findAccessibilityViolations(page)).toEqual([]);
        await page.getByRole('textbox', { name: 'Region' }).fill(REGION);
        await press('Register', 'The bucket passed the check');
        expect(await countManifests()).toBe(0);

        await press('Start deliveries', 'bank-a receives the backups');
        await panel('Deliveries').getByText('All delivered').waitFor();
        await panel('Files').getByText('Delivered', { exact: true }).waitFor();
        expect(await countManifests()).toBe(1);
        await press('Verify my copy', 'Verified 1 chain');
        await panel('Verification').getByText('Verified 1 chain').waitFor();
        expect(await findAccessibilityViolations(page)).toEqual([]);

        await press('Pause deliveries', 'deliveries are off');
        expect(await readStatus()).toMatchObject({ environmentBackupTarget: false });
        await panel('Deliveries').getByRole('button', { name: 'Leave' }).click();
        await page.getByRole('dialog').getByRole('button', { name: 'Leave' }).click();
        await view.waitForResult('bank-a has left the network');
        expect([await readStatus(), await countManifests()]).toMatchObject([{ state: 'left' }, 1]);
        await page.setViewportSize({ width: 360, height: 800 });
        expect([await findAccessibilityViolations(page), view.faults]).toEqual([[], []]);
        const { secretAccessKey } = connection.credentials;
        expect(view.answers.filter((answer) => answer.includes(secretAccessKey))).toEqual([]);
      });
    });

    describe('with --account, for which the emulator stands in', () => {
      function startAndAccept(...args: string[]) {
        const env = { ...deployment.env, PATH: process.env['PATH'], TMPDIR: deployment.cwd };
        const child = spawn(process.execPath, [SCRIPT, ...args], { cwd: folder, env });
        child.stdin.end('yes\n');
        return child;
      }
      const runInAccount = (...args: string[]) => waitForResult(startAndAccept(...REAL_ACCOUNT, ...args));

      async function listAccount() {
        const rds = new RDSClient(connection);
        const { Stacks = [] } = await new CloudFormationClient(connection).send(new DescribeStacksCommand());
        const { DBInstances = [] } = await rds.send(new DescribeDBInstancesCommand());
        const { DBSnapshots = [] } = await rds.send(new DescribeDBSnapshotsCommand());
        const { Buckets = [] } = await s3.send(new ListBucketsCommand());
        return [
          ...Stacks.map(({ StackName }) => StackName),
          ...DBInstances.map(({ DBInstanceIdentifier }) => DBInstanceIdentifier),
          ...DBSnapshots.map(({ DBSnapshotIdentifier }) => DBSnapshotIdentifier),
          ...Buckets.map(({ Name }) => Name).filter((name) => !/^(cdk-|bank-b-chain)/.test(`${name}`)),
        ];
      }

      test('the demo states the cost, and leaves alone another account and a trial that it has not made', async () => {
        const before = await listAccount();
        const other = await waitForResult(startAndAccept('--account', '222222222222', '--region', REGION));
        expect(other).toMatchObject({ status: 2, stderr: expect.stringContaining(`for the account ${ACCOUNT}`) });
        expect(await runInAccount()).toMatchObject({
          status: 2,
          stdout: expect.stringMatching(/US dollars a day[^]*Free plan[^]*Type yes/),
          stderr: expect.stringMatching(/already exists[^]*--remove/),
        });
        expect(await listAccount()).toEqual(before);
      });

      test('the stack’s events and the functions’ logs can be saved before the removal', async () => {
        const file = join(deployment.cwd, 'saved/trial.log');
        expect(await saveLogs({ account: ACCOUNT, connection }, file)).toContain(`are in ${file}`);
        expect(await readFile(file, 'utf8')).toMatch(/CREATE_COMPLETE[^]*seal-manifest/);
      });

      test('--remove lists what it cannot remove, removes that the next time, and spares all else', async () => {
        const rds = new RDSClient(connection);
        const { DBInstances: [toy] = [] } = await rds.send(new DescribeDBInstancesCommand());
        // As an interrupted restore test leaves it.
        const { DBSnapshots: [snapshot] = [] } = await rds.send(new DescribeDBSnapshotsCommand());
        await rds.send(
          new RestoreDBInstanceFromDBSnapshotCommand({
            DBInstanceIdentifier: 'restored',
            Tags: [{ Key: DRILL_TAG.network, Value: TRIAL_NETWORK }],
            DBSnapshotIdentifier: snapshot?.DBSnapshotIdentifier,
            DBSubnetGroupName: toy?.DBSubnetGroup?.DBSubnetGroupName,
          }),
        );
        await createDatabase(rds, 'real');
        const waiting = { client: rds, maxWaitTime: 600, minDelay: 1, maxDelay: 1 };
        for (const DBInstanceIdentifier of ['restored', 'real'])
          await waitUntilDBInstanceAvailable(waiting, { DBInstanceIdentifier });
        const DBSnapshotIdentifier = `${getSnapshotPrefix(TRIAL_NETWORK)}real`;
        await rds.send(new CreateDBSnapshotCommand({ DBInstanceIdentifier: 'real', DBSnapshotIdentifier }));
        const object = { Bucket: new URL(deployment.vault).host, Key: `${TRIAL_NETWORK}/format.json` };
        const hold = (Status: 'ON' | 'OFF') =>
          s3.send(new PutObjectLegalHoldCommand({ ...object, LegalHold: { Status } }));
        const others = ['CDKToolkit', 'real', DBSnapshotIdentifier];

        await hold('ON');
        const stderr = expect.stringContaining(`- the bucket ${object.Bucket}`);
        expect(await runInAccount('--remove')).toMatchObject({ status: 4, stderr });
        expect(await listAccount()).toEqual([...others, object.Bucket]);
        await hold('OFF');
        expect(await runInAccount('--remove')).toMatchObject({ status: 0, stderr: '' });
        expect(await listAccount()).toEqual(others);
      });

      test('after Ctrl-C the demo goes on to remove the trial', async () => {
        const child = startAndAccept(...REAL_ACCOUNT);
        child.stdout.on('data', (text: Buffer) => /is killed|Removing/.test(text.toString()) && child.kill('SIGINT'));
        const stdout = expect.stringContaining('The trial is removed');
        expect(await waitForResult(child)).toMatchObject({ status: 130, stdout, stderr: 'Interrupted.\n' });
      });

      test('--remove spares somebody’s own stack that has the trial’s name', async () => {
        const TemplateBody = JSON.stringify({ Resources: { Own: { Type: 'AWS::S3::Bucket' } } });
        const client = new CloudFormationClient(connection);
        await client.send(new CreateStackCommand({ StackName: TRIAL_STACK, TemplateBody }));
        await waitUntilStackCreateComplete(
          { client, maxWaitTime: 600, minDelay: 1, maxDelay: 2 },
          { StackName: TRIAL_STACK },
        );
        const before = await listAccount();
        expect(await runInAccount('--remove')).toMatchObject({
          status: 2,
          stderr: expect.stringContaining('not the trial'),
        });
        expect(await listAccount()).toEqual(before);
      });
    });

    test('the AWS demo is removed by --stop', async () => {
      expect(await waitForResult(start(['--stop']))).toMatchObject({ status: 0, stdout: 'Everything is removed.\n' });
      await expectNothingLeft(result.stdout);
    });
  });
});
