import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from '@jest/globals';
import { App, CfnOutput, type Stack } from 'aws-cdk-lib';
import { Template } from 'aws-cdk-lib/assertions';
import type { PolicyStatement } from 'aws-cdk-lib/aws-iam';
import { NIST80053R5Checks } from 'cdk-nag';
import { moveToSecondAccount } from '#config/aws/second-account.ts';
import { parseConfigForCdkDeploy } from '#config/for-deployment.ts';
import { ApiEvent } from '#lambdas/member-api/contract.ts';
import { createAllStacks } from '#lib/stacks/all-stacks.ts';
import { StepLambda, UNBUNDLED } from '#lib/steps/step-lambda.ts';
import { S3 } from '../../support/second-vault-stacks.ts';

const outdir = mkdtempSync(join(tmpdir(), 'ledgerhold-function-vpc-'));
afterAll(() => rmSync(outdir, { recursive: true }));

const createSubnets = (digit: string) => ({
  id: `vpc-${digit.repeat(8)}`,
  subnets: ['a', 'b'].map((zone) => `subnet-${digit.repeat(7)}${zone}`),
});
const createVpc = (digit: string) => ({ ...createSubnets(digit), securityGroups: [`sg-${digit.repeat(8)}`] });

const aws = { account: '111111111111', region: 'eu-central-1' };
const rpc = 'https://node.example.com';
const inRds = { name: 'one', protocol: 'canton', components: { participant: { rds: 'one' } } };
const everyPart = {
  aws: {
    ...aws,
    vpc: createVpc('1'),
    drills: { every: '30 days', vpc: createSubnets('2') },
    recoveryWorkflow: true,
    reports: { every: 'month' },
    objectLock: { records: '365 days', artifacts: '14 days', renew: true },
  },
  secondVault: { s3: S3, vpc: createVpc('3'), retention: { daily: 30 } },
  members: [{ id: 'bank-a', account: '333333333333' }],
  nodes: [
    inRds,
    { name: 'chain', protocol: 'ethereum', client: 'besu', monitor: { rpc }, validators: [{ name: 'bank-a', rpc }] },
  ],
};

function createApp(keys: object) {
  const app = new App({ outdir, context: { [UNBUNDLED]: true } });
  const document = { network: 'acme', ...keys };
  const config = parseConfigForCdkDeploy('ledgerhold.yaml', JSON.stringify(document));
  const stacks = createAllStacks(app, config, document);
  return { app, config, stacks };
}

const full = createApp(everyPart);
const readEndpoints = (stack: Stack | undefined, name = 'Endpoints'): string[] => {
  const output = stack?.node.tryFindChild(name);
  return output instanceof CfnOutput ? String(output.value).split(', ') : [];
};

test('with `aws.vpc` and `secondVault.vpc`, cdk-nag finds no function outside a VPC', () => {
  const listOutside = ({ app }: { readonly app: App }) =>
    new NIST80053R5Checks().validateScope(app).violations.filter(({ ruleName }) => /LambdaInsideVPC/.test(ruleName));

  expect(listOutside(full)).toEqual([]);
  expect(listOutside(createApp({ aws, nodes: [inRds] }))).not.toEqual([]);
});

/** Lambda itself makes these calls, outside the VPC. */
const BY_LAMBDA = /^(logs:|xray:|ec2:.*(NetworkInterface|Subnets|PrivateIp))/;

function listCalledServices({ role }: Pick<StepLambda<never>, 'role'>): string[] {
  const statements = role.node.findAll().flatMap((each): PolicyStatement[] => Object(each).document?.statements ?? []);
  return statements
    .filter(({ conditions }) => !JSON.stringify(conditions).includes('kms:ViaService'))
    .flatMap(({ actions }) => actions.filter((action) => !BY_LAMBDA.test(action)))
    .map((action) => action.split(':', 1).join());
}

test.each([
  ['every part', full],
  ['only snapshots', createApp({ aws: { ...aws, vpc: createVpc('1') }, nodes: [inRds] })],
])('for %s, `Endpoints` has each service that the role of a function may call', (_, { stacks }) => {
  for (const ofAccount of Map.groupBy(stacks, ({ account }) => account).values()) {
    const listed = readEndpoints(ofAccount[0]).map((name) => name.split('.').at(-1));
    const steps = ofAccount.flatMap(({ node }) => node.findAll()).filter((each) => each instanceof StepLambda);
    const called = new Set(steps.flatMap(listCalledServices));

    expect(called).toContain('s3');
    expect([...called].filter((service) => !listed.includes(service))).toEqual([]);
  }
});

test('`Endpoints` also names the global services, and none in another Region', () => {
  const remote = readEndpoints(full.stacks[0]).filter((name) => !name.includes(aws.region));
  expect(remote).toEqual(['com.amazonaws.iam']);
});

test('a schedule calls the function of the members’ API before it becomes inactive', () => {
  const stack = full.stacks.find(({ stackName }) => stackName.endsWith('-MemberApi')) as Stack;
  const [schedule] = Object.values(Template.fromStack(stack).findResources('AWS::Scheduler::Schedule'));
  const { ScheduleExpression, Target } = schedule?.['Properties'] ?? {};

  expect(ScheduleExpression).toBe('rate(3 days)');
  expect(ApiEvent.parse(JSON.parse(Target.Input))).toMatchObject({ httpMethod: 'GET', path: '/' });
});

test('a node keeps its own VPC, and tests in existing subnets get no VPC, gateway or public address', () => {
  const { stacks } = createApp({
    aws: { ...aws, vpc: createVpc('1') },
    secondVault: { s3: S3, drills: { every: '30 days', vpc: createSubnets('4') } },
    nodes: [{ ...inRds, vpc: createVpc('5') }],
  });
  const steps = stacks[0]?.node.findAll().filter((each) => each instanceof StepLambda) ?? [];
  const inNodeVpc = steps.filter(
    ({ lambda }) => lambda.connections.securityGroups[0]?.securityGroupId === 'sg-55555555',
  );
  expect(inNodeVpc.map(({ step }) => step.name)).toEqual(['start-capture']);
  expect(readEndpoints(stacks[0], 'NodeEndpoints')).toContain('com.amazonaws.eu-central-1.rds');

  const second = JSON.stringify(Template.fromStack(stacks.at(-1) as Stack));
  expect(second).not.toMatch(/AWS::EC2::(VPC|InternetGateway)|AssignPublicIp\W+ENABLED/);
  expect(second).toMatch(/subnet-4444444a.*AssignPublicIp\W+DISABLED/);
  expect(readEndpoints(stacks.at(-1), 'TestEndpoints')).toContain('com.amazonaws.eu-west-1.ecr.dkr');
});

test('`oldestEvery` adds a schedule half a day after the usual one, and an alarm that does not page', () => {
  const list = (drills: object) => {
    const template = Template.fromStack(createApp({ aws: { ...aws, drills }, nodes: [inRds] }).stacks[1] as Stack);
    return new Map(Object.entries<{ Properties: Record<string, unknown> }>(template.toJSON()['Resources']));
  };
  const usual = list({ every: '30 days' });
  const added = [...list({ every: '30 days', oldestEvery: '90 days' })].filter(([id]) => !usual.has(id));

  expect(added.map(([, { Properties }]) => Properties)).toMatchObject([
    { ScheduleExpression: 'cron(0 13 * * ? *)', Target: { Input: '{"asked":{"node":"one","by":"oldest"}}' } },
    { AlarmName: 'ledgerhold-acme_one_OLDER_TEST_FAILED', AlarmActions: [expect.anything()] },
  ]);
});

test('after a take-over, the functions run in the second account’s VPC, and tests leave the lost one', () => {
  const moved = moveToSecondAccount(full.config)?.aws;
  expect(moved?.vpc).toEqual(createVpc('3'));
  expect(moved?.drills).toEqual({ every: 30 });
});
