import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from '@jest/globals';
import { App, Stack } from 'aws-cdk-lib';
import { backupsOf, createSecondStack, createStacks, Drills, drillsOf, LedgerBackup } from '#lib/cdk.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';
import { BASE_CONFIG, flattenIntrinsics, ISOLATED_NODE, NODE, S3 } from '../../support/second-vault-stacks.ts';
import { readStepSettings } from '../../support/step-settings.ts';

const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-own-app-'));
afterAll(() => rmSync(folder, { recursive: true }));

const chain = {
  name: 'chain',
  protocol: 'ethereum',
  client: 'besu',
  monitor: { rpc: 'https://a.example.com' },
  validators: [{ name: 'b', rpc: 'https://b.example.com' }],
};
const file = join(folder, 'ledgerhold.yaml');
writeFileSync(
  file,
  JSON.stringify({
    ...BASE_CONFIG,
    aws: { ...BASE_CONFIG.aws, drills: { every: '30 days' } },
    secondVault: { s3: S3, retention: { keepLast: 6, daily: 7 } },
    notify: { emails: ['ops@example.com'], slack: { url: 'https://chat.example.com/a' } },
    members: [{ id: 'bank-a', account: '333333333333' }],
    nodes: [NODE, ISOLATED_NODE, chain],
  }),
);
const createApp = () => new App({ outdir: mkdtempSync(join(folder, 'out-')), context: { [UNBUNDLED]: true } });

interface Resource {
  readonly Type: string;
  readonly Properties: Readonly<Record<string, unknown>>;
}

const listProperties = (template: { Resources: Record<string, Resource> }, type: string) =>
  Object.values(template.Resources).flatMap(({ Type, Properties }) => (Type === type ? [Properties] : []));

test('a `LedgerBackup` warns if it has no `document`, and so stores no config', () => {
  const [first] = backupsOf(file);
  const listRemarks = (document: typeof first.document) =>
    new LedgerBackup(new Stack(createApp(), 'Mine'), 'Backup', { ...first, document }).node.metadata.filter(
      ({ data }) => String(data).includes('stores no config'),
    );
  expect(listRemarks(first.document)).toEqual([]);
  expect(listRemarks(undefined)).toMatchObject([{ type: 'aws:cdk:warning' }]);
});

test('a hand-assembled CDK app is refused without the parts that take backups, and warned of the others', () => {
  const app = createApp();
  const stack = new Stack(app, 'Mine', { env: BASE_CONFIG.aws });
  const { storage, watch } = new LedgerBackup(stack, 'Backup', backupsOf(file)[0]);
  const drills = drillsOf(file);
  if (drills) new Drills(new Stack(app, 'Drills', { env: BASE_CONFIG.aws }), 'Drills', { ...drills, storage, watch });
  const assembly = app.synth();
  const warnings = assembly.getStackByName('Mine').messages.map(({ entry }) => JSON.stringify(entry.data));
  expect(warnings.flatMap((text) => /ledgerhold:missing-([\w-]+)/.exec(text)?.[1] ?? [])).toEqual([
    'group-2',
    'chain-chain',
    'delivery',
    'member-api',
  ]);
  const errors = assembly.getStackByName('Mine').messages.filter(({ level }) => level === 'error');
  expect(JSON.stringify(errors.map(({ entry }) => entry.data)).match(/(?<=missing-)[\w-]+/g)).toEqual([
    'group-2',
    'chain-chain',
  ]);
  expect(warnings.filter((text) => text.includes('does not use'))).toEqual([
    expect.stringContaining('does not use vault.folder, signing.kms;'),
    expect.stringContaining('does not use notify.slack;'),
  ]);
  const { template } = assembly.getStackByName('Mine');
  expect(JSON.parse(flattenIntrinsics(template.Outputs.LedgerholdConfig.Value) as string).nodes).toHaveLength(3);
  const alarms = listProperties(template, 'AWS::CloudWatch::Alarm');
  expect(alarms.find(({ AlarmName }) => AlarmName === 'ledgerhold-acme_CONFIG_NOT_STORED')).toMatchObject({
    MetricName: 'Errors',
    Dimensions: [{ Value: { Ref: expect.stringContaining('ConfigStore') } }],
  });
  const schedules = listProperties(assembly.getStackByName('Drills').template, 'AWS::Scheduler::Schedule');
  expect(schedules.map((each) => each['ScheduleExpression'])).toEqual(['cron(0 1 * * ? *)', 'cron(0 13 * * ? *)']);
});

test('`createStacks` adds all configured stacks to a user’s CDK app', () => {
  const names = createStacks(createApp(), file).map(({ stackName }) => stackName.replace('Ledgerhold-acme', ''));
  const expected = ['', '-Group2', '-Chain-chain', '-Delivery', '-Drills', '-MemberApi', '-Second'];
  expect(names).toEqual(expect.arrayContaining(expected));
});

test('creating the CDK stacks is refused if the config still has placeholders to fill in', () => {
  const unedited = join(folder, 'unedited.yaml');
  const node = { ...NODE, components: { participant: { rds: 'put-your-database-here' } } };
  writeFileSync(unedited, JSON.stringify({ ...BASE_CONFIG, nodes: [node] }));
  expect(() => createStacks(createApp(), unedited)).toThrow(/put-your-database-here is a placeholder/);
});

test('the off-site account runs its own hourly retention, and may delete no RDS snapshots but its copies', () => {
  const app = createApp();
  createSecondStack(app, file);
  const { template } = app.synth().getStackByName('Ledgerhold-acme-Second');
  expect(readStepSettings(app, 'prune-copies')).toEqual({ keep: { keepLast: 6, daily: 7 }, timeZone: 'UTC' });
  expect(listProperties(template, 'AWS::Lambda::Function')).toMatchObject([
    { Environment: { Variables: { ALARM_SITE: expect.anything() } } },
    { Environment: { Variables: { VAULT_BUCKET: expect.anything() } } },
    { Environment: { Variables: { VAULT_LOCK: expect.anything() } } },
    { Environment: { Variables: { NETWORK: 'acme' } } },
  ]);
  expect(listProperties(template, 'AWS::Scheduler::Schedule')).toMatchObject(
    Array(3).fill({ ScheduleExpression: 'rate(1 hour)' }),
  );
  const statements = listProperties(template, 'AWS::IAM::Policy').flatMap(
    (policy) => (flattenIntrinsics(policy['PolicyDocument']) as { Statement: object[] }).Statement,
  );
  expect(statements.filter((each) => JSON.stringify(each).includes('rds:Delete'))).toMatchObject([
    {
      Resource: ['snapshot', 'cluster-snapshot'].map(
        (kind) => `arn:aws:rds:eu-west-1:222222222222:${kind}:second-acme-${'?'.repeat(14)}`,
      ),
    },
  ]);
});
