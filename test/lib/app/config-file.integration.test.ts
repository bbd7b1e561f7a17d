/** What a stack gets whose nodes come from a config file. */

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from '@jest/globals';
import { App, Stack } from 'aws-cdk-lib';
import { backupsOf, createStacks, LedgerBackup, Ledgerhold } from '#lib/cdk.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';
import { listResources } from '#test/support/deployment/resources.ts';

const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-config-file-'));
afterAll(() => rmSync(folder, { recursive: true }));

const env = { account: '111111111111', region: 'eu-central-1' };
const SECRET = 'arn:aws:secretsmanager:eu-central-1:111111111111:secret:login-AbCdEf';

const WAYS = {
  createStacks,
  fromConfigFile: (app: App, file: string) => Ledgerhold.fromConfigFile(new Stack(app, 'Own', { env }), 'Backup', file),
  backupsOf: (app: App, file: string) => new LedgerBackup(new Stack(app, 'Own', { env }), 'Backup', backupsOf(file)[0]),
};

function defineApp(way: keyof typeof WAYS, node: object, aws: object = {}): App {
  const outdir = mkdtempSync(join(folder, 'out-'));
  const file = join(outdir, 'ledgerhold.yaml');
  writeFileSync(file, JSON.stringify({ network: 'acme', aws: { ...env, ...aws }, nodes: [{ name: 'bank', ...node }] }));

  const app = new App({ outdir, context: { [UNBUNDLED]: true } });
  WAYS[way](app, file);
  return app;
}

const listErrors = (app: App): unknown[] =>
  app
    .synth()
    .stacks.flatMap(({ messages }) => messages.flatMap(({ level, entry }) => (level === 'error' ? [entry.data] : [])));

const IN_RDS = { protocol: 'canton', components: { participant: { rds: 'ledger' } } };

test.each(['createStacks', 'fromConfigFile', 'backupsOf'] as const)(
  'with %s, a node in RDS without a probe and a test gets one refusal, with both choices for each',
  (way) => {
    expect(listErrors(defineApp(way, IN_RDS))).toEqual([
      expect.stringMatching(
        /of bank.*`probe: { subnets.*`probe: false`.*`drills: { every: 30 days }`.*`drills: false`/s,
      ),
    ]);
  },
);

test('each printed choice ends the refusal', () => {
  expect(listErrors(defineApp('createStacks', { ...IN_RDS, probe: false }, { drills: false }))).toEqual([]);

  const participant = { rds: 'ledger', positions: { url: { secretsManager: SECRET } } };
  const probe = { subnets: ['subnet-0a1b2c3d4e5f67890'], securityGroups: ['sg-0a1b2c3d4e5f67890'] };
  const probed = { ...IN_RDS, components: { participant }, probe };
  expect(listErrors(defineApp('fromConfigFile', probed, { drills: { every: '30 days' } }))).toEqual([]);
});

const ON_MACHINE = {
  protocol: 'splice',
  machine: { role: 'bank-machine' },
  identities: {
    url: 'https://127.0.0.1:9',
    auth: { tokenUrl: 'https://127.0.0.1:9', clientId: 'a', clientSecret: { secretsManager: SECRET }, audience: 'b' },
  },
  components: {
    'validator-app': { postgres: { url: 'postgres://node@127.0.0.1:9/app' } },
    participant: { postgres: { url: 'postgres://node@127.0.0.1:9/participant' } },
  },
};

test.each(['createStacks', 'fromConfigFile'] as const)(
  'with %s, the role of a Splice node’s machine gets its permissions, and the node its alarms',
  (way) => {
    const resources = listResources(defineApp(way, ON_MACHINE));

    const policies = resources.filter(({ properties }) => properties['Roles']?.includes('bank-machine'));
    const statements = JSON.stringify(policies.map(({ properties }) => properties['PolicyDocument']));
    for (const granted of ['/acme/sets/bank/manifests/*', 'kms:Sign', 'Ledgerhold/acme/bank', SECRET])
      expect(statements).toContain(granted);
    expect(statements).not.toMatch(/s3:DeleteObject|tombstones/);

    const alarms = resources.flatMap(({ properties }) => /_bank_([A-Z_]+)$/.exec(properties['AlarmName'])?.[1] ?? []);
    expect(alarms).toEqual(expect.arrayContaining(['IDENTITIES_MISSING', 'MACHINE_SILENT', 'MACHINE_ALARM']));

    const ofNode = resources.filter(({ properties }) => String(properties['AlarmName']).includes('_bank_'));
    expect(ofNode.length + policies.length).toBeLessThanOrEqual(15);
  },
);
