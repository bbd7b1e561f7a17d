import { generateKeyPairSync } from 'node:crypto';
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { runCli } from '../../support/cli/cli.ts';

let cwd: string;
beforeEach(() => {
  cwd = mkdtempSync(join(tmpdir(), 'ledgerhold-aws-config-'));
});
afterEach(() => rmSync(cwd, { recursive: true }));

const run = (...args: string[]) => runCli(args, { cwd, env: {} });
const writeConfig = (config: object) => writeFileSync(join(cwd, 'ledgerhold.yaml'), JSON.stringify(config));
const inRds = { name: 'good', protocol: 'canton', components: { participant: { rds: 'a' } } };

test('`plan` exits with 2 for a node whose config cannot be backed up on AWS, and with 0 otherwise', async () => {
  const components = { participant: { rds: 'b' }, mediator: { postgres: { url: 'postgres://u@db.invalid/m' } } };
  const aws = { account: '111111111111', region: 'eu-central-1' };
  writeConfig({ network: 'acme', aws, nodes: [inRds, { ...inRds, name: 'bad', components }] });
  expect(await run('plan')).toMatchObject({ exit: 2, stdout: expect.stringMatching(/no Lambda can back up mediator/) });
  expect((await run('plan', '--json')).stdout).toMatch(/"subject":"bad","severity":"fail"/);
  expect(await run('plan', '--node', 'good')).toMatchObject({ exit: 0 });
});

test('adding a consortium member’s bucket is refused if the config lacks our own AWS account id', async () => {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  writeFileSync(join(cwd, 'key.pem'), privateKey.export({ type: 'pkcs8', format: 'pem' }), { mode: 0o600 });
  const signing = { keyFile: 'key.pem' };
  writeConfig({ network: 'acme', vault: { folder: 'vault' }, encryption: 'none', signing, nodes: [inRds] });
  const bucket = ['--bucket', 'bank-a', '--region', 'eu-west-1', '--account', '333333333333'];
  const added = await run('members', 'add', 'bank-a', ...bucket, '--json');
  expect(added).toMatchObject({ exit: 2, stdout: expect.stringContaining('OperatorAccountMissing') });
  expect(existsSync(join(cwd, 'vault/members/bank-a'))).toBe(false);
});

test('`init --aws` writes a CDK app and prints the next steps, but creates no signing key', async () => {
  expect(await run('init', '--aws')).toMatchObject({ exit: 0, stdout: expect.stringContaining('npx cdk deploy') });
  expect(['ledgerhold-app.cjs', 'signing-key.pem'].map((name) => existsSync(join(cwd, name)))).toEqual([true, false]);
});
