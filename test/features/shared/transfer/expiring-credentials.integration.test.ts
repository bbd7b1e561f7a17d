import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { type FaultyS3, startFaultyS3 } from '#test/fakes/aws/faulty-s3.ts';
import { type ChainCli, startChainCli } from '#test/support/chain/cli.ts';

let s3: FaultyS3;
let fixture: ChainCli;

beforeEach(async () => {
  const session = { AWS_ACCESS_KEY_ID: 'dummy', AWS_SECRET_ACCESS_KEY: 'dummy', AWS_SESSION_TOKEN: 'dummy' };
  jest.replaceProperty(process, 'env', { ...process.env, ...session, AWS_PROFILE: '' });
  s3 = await startFaultyS3();
  fixture = await startChainCli(8);

  const file = join(fixture.cwd, 'ledgerhold.yaml');
  const bucket = `vault: { s3: { bucket: backups, region: us-east-1, endpoint: '${s3.endpoint}' } }`;
  await writeFile(file, (await readFile(file, 'utf8')).replace(/^vault:.*/m, bucket));
});

afterEach(async () => {
  jest.restoreAllMocks();
  await s3.stop();
  await fixture[Symbol.asyncDispose]();
});

test('a restore says once, and already in its dry run, that a session in the environment cannot be renewed', async () => {
  const countWarnings = async (...args: string[]): Promise<number> =>
    (await fixture.cli(...args)).stderr.split('AWS_PROFILE').length - 1;

  expect(await countWarnings('backup')).toBe(0);
  expect(await fixture.cli('restore', 'plan', '--out', 'plan.json')).toMatchObject({ exit: 0 });

  expect(await countWarnings('restore', 'apply', 'plan.json', '--to', 'data', '--dry-run')).toBe(1);
  expect(await countWarnings('restore', 'run', 'plan.json', '--dry-run')).toBe(1);
});
