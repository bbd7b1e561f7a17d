import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { findAwsProblems } from '#config/aws/problems.ts';
import { parseConfigForCdkDeploy } from '#config/for-deployment.ts';
import { computeRdsSnapshotBudgets } from '#features/backup/snapshot-budget.ts';
import { writeAwsProject } from '#features/setup/create-aws-config.ts';

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'ledgerhold-init-aws-'));
});
afterEach(() => rmSync(folder, { recursive: true }));

const childEnv = { AWS_ACCOUNT_ID: '123456789012', AWS_REGION: 'us-east-2' };
const init = (protocol: string) =>
  writeAwsProject({ resolvePath: (path) => join(folder, path), childEnv }, { configFile: 'c.yaml', protocol });
const read = (name: string) => readFileSync(join(folder, name), 'utf8');

test.each(['splice', 'splice-sv', 'canton', 'ethereum', 'multichain'])(
  'the generated AWS config for %s passes pre-deployment validation',
  async (protocol) => {
    await init(protocol);
    const config = parseConfigForCdkDeploy('c.yaml', read('c.yaml').replaceAll(/put-your-([\w-]+)-here/g, '$1'));
    const archives = protocol === 'splice-sv' ? [{ archiveOf: 'sv-1', retention: { history: 'forever' } }] : [];
    expect(config).toMatchObject({
      aws: { account: '123456789012', region: 'us-east-2' },
      nodes: [{ protocol, enabled: true }, ...archives],
    });
    expect(findAwsProblems(config, { isDeploying: true })).toMatchObject([{ id: 'notifies-nobody' }]);
    // Neither a refusal nor the quota's alarm.
    expect(computeRdsSnapshotBudgets(config).filter(({ request }) => request !== undefined)).toEqual([]);
    expect(read('c.yaml')).not.toMatch(/111111111111|eu-central-1/);
    expect(JSON.parse(read('cdk.json'))).toMatchObject({
      app: 'node ledgerhold-app.cjs',
      context: { config: 'c.yaml' },
    });
  },
);

test('init accepts the client name `geth` and writes an Ethereum config', async () => {
  expect(await init('geth')).toMatchObject({ protocol: 'ethereum' });
  expect(read('c.yaml')).toContain('client: geth');
});

test('`init --aws` leaves an existing CDK app and an existing config unchanged', async () => {
  writeFileSync(join(folder, 'cdk.json'), '{}');
  expect(await init('canton')).toMatchObject({ cdkFiles: [] });
  await expect(init('splice')).rejects.toMatchObject({ name: 'FileExists' });
  expect([read('cdk.json'), read('c.yaml')]).toEqual(['{}', expect.stringContaining('protocol: canton')]);
});

test('`init --aws` refuses a ledger that AWS cannot back up', async () => {
  await expect(init('lightning')).rejects.toMatchObject({ name: 'UsageError' });
});
