import { type ChildProcess, execFile } from 'node:child_process';
import { join } from 'node:path';
import { CloudFormationClient, ListStacksCommand } from '@aws-sdk/client-cloudformation';
import { CreateDBSnapshotCommand, DescribeDBSnapshotsCommand, RDSClient } from '@aws-sdk/client-rds';
import { ListBucketsCommand } from '@aws-sdk/client-s3';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { createS3Client } from '#aws/s3/client.ts';
import { getSnapshotPrefix } from '#core/aws/deployed-names.ts';
import { createDatabase } from '#scripts/emulator/rds.ts';
import { describeWithEmulator } from '../support/emulators/emulator.ts';
import { ACCOUNT, type Ministack, REGION, startMinistack } from '../support/emulators/ministack.ts';

const HERE = ['--account', ACCOUNT, '--region', REGION];
const SCRIPT = join(import.meta.dirname, '../../scripts/try-on-aws.ts');

describeWithEmulator('ministack', 'the script that tests our assumptions about AWS', (python) => {
  let ministack: Ministack;
  beforeAll(async () => {
    ministack = await startMinistack(python);
  });
  afterAll(() => ministack?.stop());

  /** It finds this emulator, and has credentials for nothing else. */
  const run = (args: string[], onFirstLine: (child: ChildProcess) => void = () => {}) =>
    new Promise<{ code: unknown; stdout: string; stderr: string }>((resolve) => {
      const env = { ...ministack.env, AWS_EC2_METADATA_DISABLED: 'true' };
      const child = execFile(process.execPath, [SCRIPT, ...args], { env }, (error, stdout, stderr) =>
        resolve({ code: error?.code ?? 0, stdout, stderr }),
      );
      child.stdout?.once('data', () => onFirstLine(child));
    });

  const left = async () => {
    const cloudFormation = new CloudFormationClient(ministack.connection);
    const s3 = createS3Client(ministack.connection);
    const { StackSummaries = [] } = await cloudFormation.send(new ListStacksCommand({}));
    const { Buckets = [] } = await s3.send(new ListBucketsCommand({}));
    for (const client of [cloudFormation, s3]) client.destroy();
    return [...StackSummaries.filter(({ StackStatus }) => StackStatus !== 'DELETE_COMPLETE'), ...Buckets];
  };

  test('the AWS trial script reports which assumptions about AWS hold, and leaves nothing behind', async () => {
    const rds = new RDSClient(ministack.connection);
    await createDatabase(rds, 'one');
    const DBSnapshotIdentifier = `${getSnapshotPrefix('acme')}one`;
    await rds.send(new CreateDBSnapshotCommand({ DBInstanceIdentifier: 'one', DBSnapshotIdentifier }));
    const { stdout, stderr } = await run([...HERE, '--network', 'acme']);
    expect((await rds.send(new DescribeDBSnapshotsCommand({}))).DBSnapshots).toHaveLength(1);
    expect(stdout.match(/^not tried /gm)).toHaveLength(6);
    expect(stderr).toBe('');
    expect(stdout).toContain('as assumed  a repeated delivery of a file finds it there');
    expect(stdout.match(/^(as assumed|DIFFERS) /gm)).toHaveLength(12);
    expect(stdout).toContain('as assumed  a stack output has room');
    expect(stdout).toContain('Removed all of it');
    expect(await left()).toEqual([]);
  });

  test('the AWS trial script leaves nothing behind when it is interrupted', async () => {
    const { code, stdout } = await run(HERE, (child) => child.kill('SIGINT'));
    expect([code, stdout.includes('Removed all of it')]).toEqual([1, true]);
    expect(await left()).toEqual([]);
  });

  test('try-on-aws.ts creates nothing if --account is missing or does not match the credentials', async () => {
    expect(await run([])).toMatchObject({ code: 2, stderr: expect.stringContaining('--account') });
    const other = await run(['--account', '222222222222', '--region', REGION]);
    expect(other).toMatchObject({ code: 2, stderr: expect.stringContaining(`for account ${ACCOUNT}`) });
    expect(await left()).toEqual([]);
  });
});
