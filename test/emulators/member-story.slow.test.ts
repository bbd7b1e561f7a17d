import { spawn } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { InvokeCommand, LambdaClient } from '@aws-sdk/client-lambda';
import { CreateBucketCommand, PutBucketPolicyCommand, PutObjectCommand, S3Client } from '@aws-sdk/client-s3';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { PROGRAM, waitForResult } from '../support/cli/world.ts';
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

  /** The built program, with the emulator's credentials and without a config. */
  const start = (...args: string[]) =>
    spawn(process.execPath, [PROGRAM, ...args], {
      cwd: join(world.ministack.home, 'cdk.out'),
      env: { ...world.ministack.env, AWS_EC2_METADATA_DISABLED: 'true' },
    });
  const run = (...args: string[]) => waitForResult(start(...args, '--json'));

  async function createBucket(Bucket: string, Policy: string): Promise<void> {
    await s3.send(new CreateBucketCommand({ Bucket }));
    await s3.send(new PutBucketPolicyCommand({ Bucket, Policy }));
  }

  const waitForFiles = (member: string) =>
    pollUntilDefined(async () => (await world.lacking(member)).length === 0 || undefined, 'the earlier files', 200);

  test('with commands, a member registers, gets the earlier files, verifies them and leaves', async () => {
    const member = (...args: string[]) => run('member', ...args, '--api', api, '--member', 'bank-a');
    const bucket = ['--bucket', 'bank-a-files'];
    await createBucket('bank-a-files', String((await member('template', '--for', 'json', ...bucket)).json['template']));
    expect((await member('register', ...bucket, '--region', REGION)).json).toMatchObject({ code: 'CHECKED' });
    expect((await member('resume')).json).toMatchObject({ code: 'ACTIVE' });
    await waitForFiles('bank-a');
    const verify = () => member('verify', '--public-key', publicKey);
    expect((await verify()).json).toMatchObject({ code: 'PROVEN', chains: [{ head: { number: 13 } }] });
    expect((await member('files')).json).toMatchObject({ chains: [{ files: [{ lastBlock: 13 }] }] });
    expect((await member('leave')).json).toMatchObject({ code: 'LEFT' });
    const Key = `ledgerhold/acme/bank-a/keys/${'0'.repeat(64)}.pem`;
    await s3.send(new PutObjectCommand({ Bucket: 'bank-a-files', Key, Body: 'no key', IfNoneMatch: '*' }));
    expect((await verify()).status).toBe(1);
  });

  test('the schedule’s call stores a report, which verifies', async () => {
    const schedule = (await listSchedules(world.ministack)).find(({ Target }) => Target.Input === '{"last":"day"}');
    const lambda = new LambdaClient(world.ministack.connection);
    const answer = await lambda.send(
      new InvokeCommand({ FunctionName: schedule?.Target.Arn, Payload: schedule?.Target.Input }),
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
