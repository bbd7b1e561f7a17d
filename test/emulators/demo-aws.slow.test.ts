import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, mkdtemp, readdir, readFile, rm } from 'node:fs/promises';
import { Agent } from 'node:https';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { InvokeCommand, LambdaClient } from '@aws-sdk/client-lambda';
import {
  CreateBucketCommand,
  DeleteObjectCommand,
  GetObjectCommand,
  ListObjectsV2Command,
  PutBucketPolicyCommand,
  S3Client,
} from '@aws-sdk/client-s3';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { findKeptDemo } from '../../scripts/demo-aws/kept.ts';
import type { Deployment } from '../../scripts/demo-aws/pipeline.ts';
import { listSchedules } from '../../scripts/emulator/scheduler.ts';
import { PROGRAM, type ProgramResult, waitForResult } from '../support/cli/fixture.ts';
import { findAccessibilityViolations, openConsolePage } from '../support/console/browser.ts';
import { describeWithChromium } from '../support/console/describe.ts';
import { startConsoleProgram } from '../support/console/program.ts';
import { describeWithEmulator } from '../support/emulators/emulator.ts';
import { ACCOUNT, type Ministack, REGION } from '../support/emulators/ministack.ts';
import { serve } from '../support/loopback.ts';
import { pollUntilDefined } from '../support/processes.ts';

const SCRIPT = join(import.meta.dirname, '../../scripts/demo-aws/main.ts');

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

  describe('a finished demo', () => {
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
      deployment = kept.deployment;
      const { AWS_ENDPOINT_URL = '', AWS_SECRET_ACCESS_KEY = '', AWS_CA_BUNDLE = '' } = deployment.env;
      connection = {
        endpoint: AWS_ENDPOINT_URL,
        region: REGION,
        credentials: { accessKeyId: ACCOUNT, secretAccessKey: AWS_SECRET_ACCESS_KEY },
        requestHandler: { httpsAgent: new Agent({ ca: await readFile(AWS_CA_BUNDLE) }) },
      };
      s3 = new S3Client({ ...connection, forcePathStyle: true });
    });

    const run = (...args: string[]) => {
      const { cwd, env } = deployment;
      return waitForResult(spawn(process.execPath, [PROGRAM, ...args, '--json'], { cwd, env }));
    };
    const runOnVault = (...args: string[]) =>
      run(...args, '--vault', deployment.vault, '--public-key', deployment.publicKey);

    test('the AWS demo’s output fits on one screen, including npm’s 4 lines', () => {
      const lines = result.stdout.trimEnd().split('\n');
      expect(lines.length).toBeLessThanOrEqual(20);
      expect(lines.filter((line) => line.length > 80)).toEqual([]);
      expect(result.stdout).toMatch(
        /cdk deploy +\d stacks[^]*received blocks 0 to 28[^]*started by the schedule[^]*validator-app, then participant[^]*Secrets Manager[^]*saw 2 nodes; IAM denied no call[^]*is verified[^]*does not show[^]*--console[^]*--stop/,
      );
    });

    test('the AWS demo leaves a healthy vault, which the console can open', async () => {
      // Backups are due every minute, so one slow run makes the node overdue for a moment.
      const isHealthy = async () => (await runOnVault('status', '--check')).status === 0 || undefined;
      await pollUntilDefined(isHealthy, 'a healthy status');
      const child = start(['--console']);
      child.stdout.once('data', () => child.kill('SIGINT'));
      expect(await waitForResult(child)).toMatchObject({ status: 0, stdout: expect.stringContaining('is running') });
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
      const Key = `demo/${output.key.replace(/html$/, 'json')}`;
      const { Body } = await s3.send(new GetObjectCommand({ Bucket: new URL(deployment.vault).host, Key }));
      const { controls } = JSON.parse((await Body?.transformToString()) ?? '');
      expect(controls[0]).toMatchObject({ id: 'integrity', result: 'met' });
      expect((await runOnVault('verify')).json).toMatchObject({ code: 'PROVEN', findings: [] });
    });

    test('in the AWS demo, a consortium member lists its files and detects a deleted one', async () => {
      expect((await run('member', 'files')).json).toMatchObject({ chains: [{ files: [{ lastBlock: 28 }] }] });
      const Key = 'ledgerhold/demo/bank-a/chain/consortium/manifests/00000001.json';
      await s3.send(new DeleteObjectCommand({ Bucket: 'bank-a-chain', Key }));
      const verified = await run('member', 'verify', '--public-key', deployment.publicKey);
      expect(verified).toMatchObject({ status: 1, stdout: expect.stringMatching(/DELIVERY_MISSING/) });
    });

    describeWithChromium('in a member’s console', (getBrowser) => {
      const readStatus = async () => (await run('member', 'status', '--member', 'bank-b')).json['status'];
      async function countManifests(): Promise<number> {
        const { Contents = [] } = await s3.send(new ListObjectsV2Command({ Bucket: 'bank-b-chain' }));
        return Contents.filter(({ Key = '' }) => /chain\/consortium\/manifests\/\d+\.json$/.test(Key)).length;
      }

      test('a new consortium member registers in the web console and receives past backups', async () => {
        const args = ['--member', 'bank-b', '--public-key', deployment.publicKey, '--allow-actions'];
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

        await press('Start deliveries', 'You receive all missing files');
        await panel('Deliveries').getByText('Has everything').waitFor();
        await panel('Files').getByText('Delivered', { exact: true }).waitFor();
        expect(await countManifests()).toBe(1);
        await press('Verify my copy', 'Verified 1 chain');
        await panel('Verification').getByText('Verified 1 chain').waitFor();
        expect(await findAccessibilityViolations(page)).toEqual([]);

        await press('Pause deliveries', 'Deliveries are paused');
        expect(await readStatus()).toMatchObject({ environmentBackupTarget: false });
        await panel('Deliveries').getByRole('button', { name: 'Leave' }).click();
        await page.getByRole('dialog').getByRole('button', { name: 'Leave' }).click();
        await view.waitForResult('You keep your files');
        expect([await readStatus(), await countManifests()]).toMatchObject([{ state: 'left' }, 1]);
        await page.setViewportSize({ width: 360, height: 800 });
        expect([await findAccessibilityViolations(page), view.faults]).toEqual([[], []]);
        const { secretAccessKey } = connection.credentials;
        expect(view.answers.filter((answer) => answer.includes(secretAccessKey))).toEqual([]);
      });
    });

    test('the AWS demo is removed by --stop', async () => {
      expect(await waitForResult(start(['--stop']))).toMatchObject({ status: 0, stdout: 'Everything is removed.\n' });
      await expectNothingLeft(result.stdout);
    });
  });
});
