import { expect, test } from '@jest/globals';
import { App } from 'aws-cdk-lib';
import { Template } from 'aws-cdk-lib/assertions';
import { countDeployedResources } from '#config/aws/deployed.ts';
import { parseConfigForCdkDeploy } from '#config/for-deployment.ts';
import { createAllStacks } from '#lib/stacks/all-stacks.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';

const AWS = "aws: { account: '111111111111', region: eu-central-1 }";
const SECRET = "{ secretsManager: 'arn:aws:secretsmanager:eu-central-1:111111111111:secret:x-AbCdEf' }";
const AUTH = `auth: { tokenUrl: 'https://auth.example.com/token', clientId: backup, clientSecret: ${SECRET} }`;
const splice = (name: string) =>
  `{ name: ${name}, protocol: splice, identities: { url: 'https://wallet.example.com/api/validator', ${AUTH} }, components: { validator-app: { rds: ${name}-app }, participant: { rds: ${name}-participant } } }`;
const canton = (name: string, more = '') =>
  `{ name: ${name}, protocol: canton, components: { participant: { rds: ${name}-p }, mediator: { rds: ${name}-m } }${more} }`;
const dumped = `{ name: dumped, protocol: canton, components: { participant: { postgres: { url: 'postgres://db.example.com/p' } } } }`;
const replicated =
  '{ name: p-2, protocol: canton, components: { participant: { rds: p-2-p, replication: { mode: synchronous } } } }';
const chain = (name: string) =>
  `{ name: ${name}, protocol: ethereum, client: geth, monitor: { rpc: 'https://rpc.example.com' }, validators: [{ name: a, rpc: 'https://a.example.com' }] }`;
const multichain = `{ name: keys, protocol: multichain, blockchain: c, rpc: 'https://node.example.com', auth: { user: u, password: ${SECRET} } }`;
const vpc = (id: string) => `, vpc: { id: vpc-${id}, subnets: [subnet-0a1b2c3d], securityGroups: [sg-0a1b2c3d] }`;
const SECOND = "secondVault: { s3: { bucket: acme-second, region: eu-west-1, account: '222222222222' } }";
const MEMBERS = "members: [{ id: bank-a, account: '333333333333' }]";
const DRILLS = [AWS, SECOND]
  .map((line) => line.replace(/ }$/, ', drills: { every: 30 days, fargate: {} } }'))
  .join('\n');
const REPORTS = AWS.replace(/ }$/, ', reports: { every: month } }');
const tested = chain('c-1').replace(/ }$/, ", restore: { genesis: genesis.json, image: 'geth:1' } }");
const many = (count: number) => Array.from({ length: count }, (_, n) => canton(`p-${n}`));

test.each([
  ['one validator', [splice('v-1')], ''],
  ['a database that is not in RDS', [dumped], ''],
  ['a participant that a task dumps', [dumped.replace(/ }$/, `${vpc('0a1b2c3d')}, fargate: {} }`)], ''],
  ['two nodes, of which one declares its replication', [canton('p-1'), replicated], ''],
  ['three kinds of nodes, one switched off', [splice('v-1'), multichain, canton('p-1', ', enabled: false')], ''],
  [
    'restore tests of two nodes in RDS and a chain, in both accounts',
    [canton('p-1'), canton('p-2'), dumped, tested],
    DRILLS,
  ],
  ['a chain alone, with members', [chain('c-1')], MEMBERS],
  [
    'two private networks, two chains, a second vault',
    [canton('p-1', vpc('0a1b2c3d')), canton('p-2', vpc('0b1b2c3d')), chain('c-1'), chain('c-2')],
    `${MEMBERS}\n${SECOND}`,
  ],
  ['a second vault with its own retention', [canton('p-1')], SECOND.replace(/ }$/, ', retention: { keepLast: 6 } }')],
  ['scheduled reports', [canton('p-1')], REPORTS],
  ['more urgent alarms than fit into one rule', many(16), ''],
])('`plan` prints as many AWS resources as the CloudFormation template has, for %s', (_, nodes, more) => {
  const text = `network: acme\n${[DRILLS, REPORTS].includes(more) ? '' : AWS}\n${more}\nnodes:\n${nodes.map((node) => `  - ${node}\n`).join('')}`;
  const config = parseConfigForCdkDeploy('ledgerhold.yaml', text);
  const app = new App({ context: { [UNBUNDLED]: true } });
  const templates = createAllStacks(app, config, {}).map((stack) => Template.fromStack(stack));
  const ofType = (type: string) => templates.flatMap((template) => Object.values(template.findResources(type)));
  const { metrics, ...counted } = countDeployedResources(config);
  expect(counted).toEqual({
    alarms: ofType('AWS::CloudWatch::Alarm').length,
    keys: ofType('AWS::KMS::Key').length,
    secrets: ofType('AWS::SecretsManager::Secret').length,
  });
  const watched = ofType('AWS::CloudWatch::Alarm').filter(({ Properties }) => Properties?.Namespace === 'Ledgerhold');
  expect(metrics).toBeGreaterThanOrEqual(watched.length);
});
