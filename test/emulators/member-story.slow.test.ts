import { spawn } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { InvokeCommand, LambdaClient } from '@aws-sdk/client-lambda';
import { CreateBucketCommand, DeleteObjectCommand, PutBucketPolicyCommand, S3Client } from '@aws-sdk/client-s3';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { PROGRAM, waitForResult } from '../support/cli/world.ts';
import { findAccessibilityViolations, openConsolePage } from '../support/console/browser.ts';
import { describeWithChromium } from '../support/console/describe.ts';
import { startConsoleProgram } from '../support/console/program.ts';
import { type DeployedMembers, deployMembers } from '../support/emulators/deployed-members.ts';
import { describeWithEmulator } from '../support/emulators/emulator.ts';
import { REGION } from '../support/emulators/ministack.ts';
import { listSchedules } from '../support/emulators/scheduler.ts';
import { pollUntilDefined } from '../support/processes.ts';

describeWithEmulator('ministack', 'a deployed network, as its members and auditors use it', (python) => {
  let world: DeployedMembers;
  let s3: S3Client;
  let api: string;
  let publicKey: string;

  beforeAll(async () => {
    world = await deployMembers(python, { reports: true });
    const { endpoint, home, connection } = world.ministack;
    s3 = new S3Client({ ...connection, forcePathStyle: true });
    await world.setHourly('DISABLED');
    expect(await world.seal('2026-11-10T00:00:00Z')).toEqual({ status: 'SUCCEEDED' });
    const [, id] = /\/\/(\w+)\./.exec(await world.app.output('Url')) ?? [];
    api = `${endpoint}/_aws/execute-api/${id}/v1`;
    publicKey = join(home, 'operator.pem');
    for await (const { key } of world.vault.list('keys/'))
      if (key.endsWith('.pem')) await writeFile(publicKey, (await world.vault.get(key)) ?? '');
  });
  afterAll(async () => {
    s3?.destroy();
    await world?.[Symbol.asyncDispose]();
  });

  /** The emulator's credentials, in a folder without a config. */
  const getProcessOptions = () => ({
    cwd: join(world.ministack.home, 'cdk.out'),
    env: { ...world.ministack.env, AWS_EC2_METADATA_DISABLED: 'true' },
  });
  const run = (...args: string[]) =>
    waitForResult(spawn(process.execPath, [PROGRAM, ...args, '--json'], getProcessOptions()));

  async function createBucket(Bucket: string, Policy: string): Promise<void> {
    await s3.send(new CreateBucketCommand({ Bucket }));
    await s3.send(new PutBucketPolicyCommand({ Bucket, Policy }));
  }

  test('with commands, a member registers, gets the earlier files, verifies them and notices a loss', async () => {
    const member = (...args: string[]) => run('member', ...args, '--api', api, '--member', 'bank-a');
    const bucket = ['--bucket', 'bank-a-files'];
    await createBucket('bank-a-files', String((await member('template', '--for', 'json', ...bucket)).json['template']));
    expect((await member('register', ...bucket, '--region', REGION)).json).toMatchObject({ code: 'CHECKED' });
    expect((await member('resume')).json).toMatchObject({ code: 'ACTIVE' });
    const hasFiles = async () => /"delivered":true/.test((await member('files')).stdout) || undefined;
    await pollUntilDefined(hasFiles, 'the earlier files', 1000);
    const verify = () => member('verify', '--public-key', publicKey);
    expect((await verify()).json).toMatchObject({ code: 'PROVEN', chains: [{ head: { number: 13 } }] });
    const Key = 'ledgerhold/acme/bank-a/chain/consortium/manifests/00000001.json';
    await s3.send(new DeleteObjectCommand({ Bucket: 'bank-a-files', Key }));
    expect(await verify()).toMatchObject({ status: 1, stdout: expect.stringMatching(/DELIVERY_MISSING/) });
  });

  describeWithChromium('in the console', (getBrowser) => {
    test('a member registers, gets the earlier files, verifies them and stops', async () => {
      const args = ['--api', api, '--member', 'bank-b', '--public-key', publicKey, '--allow-actions'];
      await using program = await startConsoleProgram(args, getProcessOptions());
      await using view = await openConsolePage(getBrowser(), program);
      const { page, panel } = view;
      const press = async (name: string, result: string) => {
        await page.getByRole('button', { name, exact: true }).last().click();
        await view.waitForResult(result);
      };
      await page.getByLabel('Bucket name').fill('bank-b-files');
      await page.getByLabel('Template for').selectOption('json');
      await createBucket('bank-b-files', (await view.download('Download template')).text);
      expect(await findAccessibilityViolations(page)).toEqual([]);
      await page.getByRole('textbox', { name: 'Region' }).fill(REGION);
      await press('Register', 'The bucket passed the check');
      expect(await world.lacking('bank-b')).not.toEqual([]);

      await press('Start deliveries', 'You receive all missing files');
      await panel('Deliveries').getByText('Has everything').waitFor();
      await panel('Files').getByText('Delivered', { exact: true }).waitFor();
      expect(await world.lacking('bank-b')).toEqual([]);
      await press('Verify my copy', 'Verified 1 chain');
      await panel('Verification').getByText('Verified 1 chain').waitFor();
      expect(await findAccessibilityViolations(page)).toEqual([]);

      await press('Pause deliveries', 'Deliveries are paused');
      expect(await world.member('bank-b')).toMatchObject({ environmentBackupTarget: false });
      await panel('Deliveries').getByRole('button', { name: 'Leave' }).click();
      await page.getByRole('dialog').getByRole('button', { name: 'Leave' }).click();
      await view.waitForResult('You keep your files');
      expect([(await world.member('bank-b'))?.state, await world.lacking('bank-b')]).toEqual(['left', []]);
      await page.setViewportSize({ width: 360, height: 800 });
      expect([await findAccessibilityViolations(page), view.faults]).toEqual([[], []]);
      const { secretAccessKey } = world.ministack.connection.credentials;
      expect(view.answers.filter((answer) => answer.includes(secretAccessKey))).toEqual([]);
    });
  });

  test('the schedule’s call stores a report, which verifies', async () => {
    const schedule = (await listSchedules(world.ministack)).find(({ Target }) => Target.Input === '{"last":"day"}');
    const lambda = new LambdaClient(world.ministack.connection);
    const answer = await lambda.send(
      new InvokeCommand({ FunctionName: schedule?.Target.Arn, Payload: schedule?.Target.Input ?? '' }),
    );
    lambda.destroy();
    const output = JSON.parse(answer.Payload?.transformToString() ?? '');
    expect(output).toMatchObject({ key: expect.stringMatching(/^reports\/.*\.html$/) });
    const json = Buffer.from((await world.vault.get(output.key.replace(/html$/, 'json'))) ?? []).toString();
    expect(JSON.parse(json).controls[0]).toMatchObject({ id: 'integrity', result: 'met' });
    const verified = await run('verify', '--vault', await world.app.output('Vault'), '--public-key', publicKey);
    expect(verified.json).toMatchObject({ code: 'PROVEN', findings: [] });
  });
});
