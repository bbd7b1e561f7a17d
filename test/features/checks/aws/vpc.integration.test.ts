import { expect, test } from '@jest/globals';
import { parseConfigForCdkDeploy } from '#config/for-deployment.ts';
import { vpcCheck } from '#features/checks/aws/vpc.ts';
import { FAKE_VPC, type FakeVpc, serveFakeVpc } from '#test/fakes/aws/vpc.ts';

const aws = { account: '111111111111', region: 'eu-central-1' };
const inRds = { name: 'one', protocol: 'canton', components: { participant: { rds: 'one' } } };
const rpc = 'https://node.example.com';
const chain = {
  name: 'chain',
  protocol: 'ethereum',
  client: 'besu',
  monitor: { rpc },
  validators: [{ name: 'a', rpc }],
};

async function check(keys: object, vpc: FakeVpc): Promise<string> {
  await using server = await serveFakeVpc(aws.account, vpc);
  Object.assign(process.env, {
    AWS_ENDPOINT_URL: server.origin,
    AWS_ACCESS_KEY_ID: 'key',
    AWS_SECRET_ACCESS_KEY: 'dummy',
  });
  const config = parseConfigForCdkDeploy(
    'ledgerhold.yaml',
    JSON.stringify({ network: 'acme', nodes: [inRds], ...keys }),
  );
  const findings = await vpcCheck.run({ config, setNodes: [], clock: { now: () => new Date(0) } });
  return findings.map(({ level, problem = '', text }) => `${level} ${problem} ${text}`).join('\n');
}

const ALL = { destinationCidrBlock: '0.0.0.0/0' };
const NAT = { ...ALL, natGatewayId: 'nat-1' };
const INTERNET = { ...ALL, gatewayId: 'igw-1' };
const endpoints = ['s3', 'kms', 'secretsmanager', 'states', 'rds', 'ec2'].map(
  (each) => `com.amazonaws.eu-central-1.${each}`,
);
const ofFunctions = { aws: { ...aws, vpc: FAKE_VPC } };

test.each<[string, FakeVpc, RegExp]>([
  ['a NAT gateway', { routes: [NAT] }, /^ok[^\n]*$/],
  ['all endpoints', { endpoints }, /^ok[^\n]*$/],
  ['no endpoint for S3', { endpoints: endpoints.slice(1) }, /^fail VPC_NO_ROUTE .*0a, .*0b cannot reach [\w.-]+\.s3$/],
  ['only an internet gateway', { routes: [INTERNET] }, /^fail VPC_NO_ROUTE/],
  ['a deleted NAT gateway', { routes: [{ ...NAT, state: 'blackhole' }] }, /^fail VPC_NO_ROUTE/],
  [
    'a route to other VPCs',
    { routes: [{ destinationCidrBlock: '10.0.0.0/8', transitGatewayId: 't' }] },
    /^warn VPC_ROUTE_UNKNOWN/,
  ],
  ['the route tables of another account', { routes: null }, /^warn VPC_ROUTE_UNKNOWN/],
  ['the endpoints of another account', { owner: '999999999999' }, /^warn VPC_ROUTE_UNKNOWN/],
  ['a missing subnet', { zones: { 'subnet-0000000a': 'a' } }, /^fail VPC_PART_MISSING .* subnet-0000000b$/],
  ['no outbound HTTPS', { routes: [NAT], port: 5432 }, /^fail VPC_NO_HTTPS/],
  ['no permission', { isDenied: true }, /^warn VPC_UNREAD .*not authorized/],
])('`aws.vpc` with %s', async (_, vpc, expected) => {
  expect(await check(ofFunctions, vpc)).toMatch(expected);
});

test('a missing endpoint for SNS or the logs is a warning, because only messages need it', async () => {
  const keys = { ...ofFunctions, notify: { emails: ['ops@example.com'] } };

  expect(await check(keys, { endpoints })).toMatch(
    /^warn VPC_NO_MESSAGES .*0a, .*0b cannot reach \S+sns, \S+logs, so[^\n]*$/,
  );
  expect(
    await check(keys, {
      endpoints: [...endpoints, 'com.amazonaws.eu-central-1.sns', 'com.amazonaws.eu-central-1.logs'],
    }),
  ).toMatch(/^ok[^\n]*$/);
  expect(await check(keys, { routes: [NAT] })).toMatch(/^ok[^\n]*$/);
});

test('endpoints reach neither a node’s public address nor another Region', async () => {
  expect(await check({ ...ofFunctions, nodes: [inRds, chain] }, { endpoints })).toMatch(/cannot reach chain$/);

  const secondVault = { s3: { bucket: 'second', account: '222222222222', region: 'eu-west-1' }, vpc: FAKE_VPC };
  expect(await check({ ...ofFunctions, secondVault }, { endpoints })).toMatch(
    /cannot reach eu-west-1, .*sts\nwarn VPC_UNREAD .*secondVault.vpc .*not credentials of 222222222222/,
  );
});

test('the Region of a member that registers its bucket is not checked, unless there is a default route', async () => {
  const keys = { ...ofFunctions, members: [{ id: 'bank-b', account: '444444444444' }] };
  const forMembers = ['lambda', 'sts'].map((service) => `com.amazonaws.eu-central-1.${service}`);

  expect(await check(keys, { endpoints: [...endpoints, ...forMembers] })).toMatch(/^warn VPC_ROUTE_UNKNOWN .*bank-b/);
  expect(await check(keys, { routes: [NAT] })).toMatch(/^ok/);
});

const OTHER_S3 = 'com.amazonaws.eu-west-1.s3';

test.each<[string, FakeVpc, RegExp]>([
  ['a NAT gateway', { routes: [NAT], endpoints }, /^ok[^\n]*$/],
  [
    'only endpoints, also for S3 in that Region',
    { endpoints: [...endpoints, OTHER_S3] },
    /^fail VPC_NO_ROUTE .*cannot reach eu-west-1.*\nfail VPC_ENDPOINT_BLOCKS_COPIES .*eu-west-1\.s3$/,
  ],
  [
    'a NAT gateway, and the endpoints of another account',
    { routes: [NAT], owner: '999999999999' },
    /^warn VPC_ROUTE_UNKNOWN not checked: .*eu-west-1\.s3/,
  ],
  ['a NAT gateway and that endpoint', { routes: [NAT], endpoints: [OTHER_S3] }, /^fail VPC_ENDPOINT_BLOCKS_COPIES/],
  [
    'no route, and the endpoints of another account',
    { owner: '999999999999' },
    /^fail VPC_NO_ROUTE .*reach eu-west-1$/,
  ],
])('copies to another Region from a VPC with %s', async (_, vpc, expected) => {
  const secondVault = { s3: { bucket: 'second', account: '222222222222', region: 'eu-west-1' } };
  expect(await check({ ...ofFunctions, secondVault }, vpc)).toMatch(expected);
});

test.each<[string, FakeVpc, RegExp]>([
  ['only the local route', {}, /^ok[^\n]*$/],
  ['a NAT gateway', { routes: [NAT] }, /^warn TEST_SUBNETS_OPEN/],
  ['an internet gateway', { routes: [INTERNET] }, /^warn TEST_SUBNETS_OPEN/],
  ['one zone', { zones: { 'subnet-0000000a': 'a', 'subnet-0000000b': 'a' } }, /^fail VPC_ONE_ZONE/],
])('`aws.drills.vpc` with %s', async (_, vpc, expected) => {
  const drills = { every: '30 days', vpc: { id: FAKE_VPC.id, subnets: FAKE_VPC.subnets } };
  expect(await check({ aws: { ...aws, drills } }, vpc)).toMatch(expected);
});
