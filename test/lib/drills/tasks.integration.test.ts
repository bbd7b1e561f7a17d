import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { App, Duration, Stack } from 'aws-cdk-lib';
import { type IVpc, Vpc } from 'aws-cdk-lib/aws-ec2';
import { type ISecret, Secret } from 'aws-cdk-lib/aws-secretsmanager';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import { type ChainProps, Ledgerhold, type LedgerholdProps } from '#lib/cdk.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';
import { listDenials } from '../../support/deployment/policies.ts';
import { listResources, type Properties } from '../../support/deployment/resources.ts';

const env = { account: '111111111111', region: 'eu-central-1' };
const every = Duration.days(30);
const recipients = [(await generateAgeIdentity()).recipient];
const identitySecret = 'arn:aws:secretsmanager:eu-west-1:222222222222:secret:identity-AbCdEf';
const second = { bucket: 'acme-second', account: '222222222222', region: 'eu-west-1' };
const genesis = join(import.meta.dirname, '../../fixtures/besu/qbft/genesis.json');
const IMAGE = { genesis, clientImage: 'hyperledger/besu:26.2.0' };
const ON = { testRestoreEvery: every, testRestoreInFargate: {} };

function define(props: Partial<LedgerholdProps>, chain: Partial<ChainProps> = {}) {
  const app = new App({ context: { [UNBUNDLED]: true } });
  const stack = new Stack(app, 'Mine', { env });
  const rpc = 'https://rpc.example.com';
  const components = { participant: { database: new Secret(stack, 'Address') as ISecret } };
  const nodes = [
    { name: 'dumped', protocol: 'canton', vpc: new Vpc(stack, 'Vpc') as IVpc, components },
    { name: 'chain', protocol: 'ethereum', client: 'besu', monitor: rpc, validators: { a: rpc }, ...chain },
  ] as const;
  new Ledgerhold(stack, 'Backup', { network: 'acme', nodes, ...props });
  const printed = app.node.findAll().flatMap(({ node }) => node.metadata);
  const warnings = printed.flatMap(({ type, data }) => (type === 'aws:cdk:warning' ? data : [])).join('\n');
  const list = (kind: string) =>
    listResources(app).filter(({ type, path }) => type.endsWith(kind) && /Drill/.test(path));
  return { warnings, list };
}

test.each([{}, { testRestoreEvery: every }])('a released app gets no task, and a warning: %j', (props) => {
  const { warnings, list } = define({ ...props, secondVault: second });
  expect(list('')).toEqual([]);
  expect(warnings).toMatch(/no test on AWS restores dumped, chain.*`testRestoreInFargate: {}`.*`clientImage`/);
  expect(warnings).toMatch(/second vault’s copies of dumped, chain.*`secondVault.testRestore`/);
});

test('both accounts get a task and a schedule for each node, and only a task outside the node’s VPC a public address', () => {
  const secondVault = { ...second, testRestore: { every, identitySecret, fargate: { disk: 50 } } };
  const { warnings, list } = define({ ...ON, recipients, secondVault }, IMAGE);
  expect(warnings).not.toContain('docs/aws/test.md');
  expect(list('TaskDefinition').map(({ properties }) => properties['EphemeralStorage'].SizeInGiB)).toEqual([
    200, 200, 50, 50,
  ]);
  expect(list('Schedule')).toHaveLength(4);
  const definitions = list('StateMachine').map(({ properties }) => properties['DefinitionString']);
  expect(definitions.map((text) => text.match(/\w+ABLED/g))).toEqual([
    ['DISABLED', 'ENABLED'],
    ['ENABLED', 'ENABLED'],
  ]);
  expect(definitions[0]).not.toContain('ffffff');
});

test('a task decrypts only its own node’s backups, and signs only in the first account', () => {
  const { list } = define(
    { ...ON, secondVault: { ...second, testRestore: { every, identitySecret } }, recipients },
    IMAGE,
  );
  const listGrants = (account: string, action: string) =>
    list('::Policy')
      .filter((policy) => policy.account === account && policy.path.includes('/TaskRole/'))
      .flatMap(({ path, properties }) =>
        properties['PolicyDocument'].Statement.map((each: Properties) => ({ node: path.split('/').at(-4), ...each })),
      )
      .filter(
        ({ Action, Condition }) => [Action].flat().includes(action) && !/ViaService/.test(JSON.stringify(Condition)),
      );
  const StringEquals = { 'kms:EncryptionContext:network': 'acme', 'kms:EncryptionContext:node': 'dumped' };
  expect(listGrants(env.account, 'kms:Decrypt')).toMatchObject([{ node: 'dumped', Condition: { StringEquals } }]);
  expect(listGrants(env.account, 'kms:Sign')).toMatchObject([{ node: 'dumped' }, { node: 'chain' }]);
  for (const action of ['kms:Decrypt', 'kms:Sign']) expect(listGrants(second.account, action)).toEqual([]);
  expect(listGrants(second.account, 'secretsmanager:GetSecretValue')).toMatchObject([
    { node: 'dumped', Resource: identitySecret },
  ]);
});

test('the second account’s DRILL_OVERDUE needs two days on which its stack has existed', () => {
  const { list } = define({ recipients, secondVault: { ...second, testRestore: { every, identitySecret } } }, IMAGE);
  const daily = (Id: string, MetricName: string) => ({ Id, MetricStat: { Metric: { MetricName }, Period: 86_400 } });
  expect(list('Alarm').find(({ path }) => path.includes('DRILL_OVERDUE'))?.properties).toMatchObject({
    Metrics: [
      { Expression: 'IF(FILL(checks, 0) > 0, FILL(starts, 0), 2)' },
      daily('checks', 'Invocations'),
      daily('starts', 'ExecutionsStarted'),
    ],
    ComparisonOperator: 'LessThanThreshold',
    Threshold: 2,
    EvaluationPeriods: 2,
    TreatMissingData: 'notBreaching',
  });
});

test('a chain’s task may write and remove its own state, and remove nothing else', () => {
  const { list } = define(ON, { ...IMAGE, storeState: true });
  const statements = list('::Policy').flatMap(({ properties }) => properties['PolicyDocument'].Statement);
  const listPatterns = (action: string) =>
    statements.flatMap(({ Action, Resource }) => ([Action].flat().includes(action) ? Resource : []));
  const own = expect.stringMatching(/\/acme\/states\/chain\/\*$/);
  expect(listPatterns('s3:DeleteObject')).toEqual([own]);
  for (const action of ['s3:GetObject', 's3:PutObject']) expect(listPatterns(action)).toContainEqual(own);
  expect(JSON.stringify(list('TaskDefinition'))).toContain('maxSeconds');
});

test('the second account’s task may restore its copies of snapshots, only into its own network', async () => {
  const nodes = [{ name: 'in-rds', protocol: 'canton', settings: { components: { participant: { rds: 'one' } } } }];
  const resources = define({ nodes, testRestoreEvery: false, secondVault: { ...second, testRestore: { every } } }).list(
    '',
  );
  const getName = (id: string) => resources.find(({ path }) => path.includes(id))?.name ?? '';
  const used = ['snapshot:second-acme-0a', 'db:ledgerhold-drill-a', `subgrp:${getName('SubnetGroup')}`, 'subgrp:live'];
  const needs = used.map((each) => ({
    role: getName('TaskRole'),
    action: 'rds:RestoreDBInstanceFromDBSnapshot',
    resource: `arn:aws:rds:eu-west-1:222222222222:${each}`,
    context: { 'aws:RequestTag/ledgerhold:drill': 'acme' },
  }));
  expect(await listDenials(resources, needs)).toEqual([expect.stringContaining('subgrp:live')]);
});

test('the second account’s network has the three zones that a Multi-AZ cluster needs', () => {
  const nodes = [
    { name: 'in-rds', protocol: 'canton', settings: { components: { participant: { rdsCluster: 'one' } } } },
  ];
  expect(
    define({ nodes, testRestoreEvery: false, secondVault: { ...second, testRestore: { every } } }).list('::Subnet'),
  ).toHaveLength(3);
});

test.each<[string, Partial<LedgerholdProps>, Partial<ChainProps>]>([
  ['has no schedule', { testRestoreEvery: false, testRestoreInFargate: {} }, {}],
  ['of 16384 to 61440 MiB', { ...ON, testRestoreInFargate: { cpu: 8192 } }, {}],
  ['testRestoreInFargate.disk', { ...ON, testRestoreInFargate: { disk: 500 } }, {}],
  ['with its tag', ON, { genesis, clientImage: 'besu' }],
  ['needs the chain’s `genesis`', ON, { clientImage: IMAGE.clientImage }],
  ['no test uses it', { testRestoreEvery: every }, IMAGE],
  ['cannot decrypt the backups of dumped', { recipients, secondVault: { ...second, testRestore: { every } } }, {}],
  ['add an age key', { secondVault: { ...second, testRestore: { every, identitySecret } } }, {}],
  ['another account or Region', { secondVault: { ...second, ...env, testRestore: { every } } }, {}],
  ['name a secret in', { secondVault: { ...second, region: 'us-east-1', testRestore: { every, identitySecret } } }, {}],
])('tests that cannot work are refused: %s', (message, props, chain) => {
  expect(() => define(props, chain)).toThrow(message);
});
