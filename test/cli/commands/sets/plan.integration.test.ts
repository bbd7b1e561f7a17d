import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { runCli } from '#test/support/cli/cli.ts';

const AWS = "aws: { account: '111111111111', region: eu-central-1 }\n";
const NODES = 'nodes: [{ name: p-1, protocol: canton, components: { participant: { rds: a } } }]\n';

let cwd = '';
beforeAll(async () => {
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-plan-'));
});
afterAll(() => rm(cwd, { recursive: true, force: true }));

async function run(verb: string, text: string) {
  await writeFile(join(cwd, 'ledgerhold.yaml'), `network: acme\n${text}${NODES}`);
  return runCli([verb], { cwd });
}

test('`plan` works before the first `cdk deploy` has created the vault', async () => {
  const { exit, stdout, stderr } = await run('plan', AWS);
  expect(stderr).toBe('');
  expect(exit).toBe(0);
  expect(stdout).toMatch(/vault +the one that `cdk deploy` makes\n/);
  expect(stdout).toMatch(/signed with +a key that `cdk deploy` makes\n/);
  expect(stdout).toContain('snapshot');
  expect(stdout).toMatch(/^This is a preview.* After `cdk deploy`, its schedule takes this backup\.\n/);
});

test('`backup` says how to add the vault to the config after `cdk deploy` if it is still missing', async () => {
  const { exit, stderr } = await run('backup', AWS);
  expect(exit).toBe(2);
  for (const part of ['vault', 'signing', 'encryption']) {
    expect(stderr).toContain(`${part}: is missing: after \`cdk deploy\`, \`ledgerhold init --outputs FILE\` writes it`);
  }
});

test('a config with neither an `aws` nor a `vault` section is refused', async () => {
  for (const verb of ['plan', 'backup']) {
    const { exit, stderr } = await run(verb, '');
    expect(exit).toBe(2);
    expect(stderr).toMatch(/vault: is missing\n/);
  }
});
