import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from '@jest/globals';
import { App, Aspects, PermissionsBoundary as NamedBoundary, Stack, type StackProps } from 'aws-cdk-lib';
import { Annotations, Match, Template } from 'aws-cdk-lib/assertions';
import { CfnRole, ManagedPolicy, PermissionsBoundary, PolicyStatement } from 'aws-cdk-lib/aws-iam';
import { Ledgerhold, type LedgerholdProps, MemberBucket } from '#lib/cdk.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';
import { flattenIntrinsics } from '../../support/second-vault-stacks.ts';

const env = { account: '111111111111', region: 'eu-central-1' };
const rpc = 'https://a.example.com';
const CHAIN = { name: 'chain', protocol: 'ethereum', client: 'besu', monitor: rpc, validators: { a: rpc } } as const;
const PROPS = {
  network: 'acme',
  nodes: [CHAIN],
  members: [{ id: 'bank', account: '333333333333' }],
  secondVault: { bucket: 'acme-second', account: '222222222222', region: 'eu-west-1' },
} satisfies LedgerholdProps;

const outdir = mkdtempSync(join(tmpdir(), 'ledgerhold-company-'));
afterAll(() => rmSync(outdir, { recursive: true }));

function define(props: Partial<LedgerholdProps> = {}, stackProps: StackProps = {}) {
  const app = new App({ outdir, context: { [UNBUNDLED]: true } });
  const stack = new Stack(app, 'Ledger', { env, ...stackProps });
  const { secondVaultStack } = new Ledgerhold(stack, 'Backup', { ...PROPS, ...props });
  return { app, stack, second: secondVaultStack as Stack };
}

const listProperties = (stack: Stack, type: string): Record<string, unknown>[] =>
  Object.values(Template.fromStack(stack).findResources(`AWS::${type}`)).map(
    ({ Properties }) => flattenIntrinsics(Properties) as Record<string, unknown>,
  );
const listOfRoles = (stack: Stack, name: string): unknown[] => [
  ...new Set(listProperties(stack, 'IAM::Role').map((role) => role[name])),
];

describe('with a role path and a permissions boundary', () => {
  const permissionsBoundary = NamedBoundary.fromName('Edge');
  const settings = { aws: { reports: { every: 'month' } } };
  const { app, stack, second } = define({ rolePath: '/company/', settings }, { permissionsBoundary });
  const member = new Stack(app, 'Member');
  const parties = { network: 'acme', member: 'bank', operatorAccount: env.account };
  new MemberBucket(member, 'Bucket', { ...parties, operatorRolePath: '/company/', key: 'new' });

  test('each role has the path, and each ARN of a role names one that is deployed', () => {
    const deployed = [stack, second].flatMap((each) =>
      listProperties(each, 'IAM::Role').map(
        ({ Path, RoleName }) => `${each.account}:role${String(Path)}${String(RoleName)}`,
      ),
    );
    const text = JSON.stringify([stack, second, member].map((each) => Template.fromStack(each).toJSON()));
    const named = new Set(text.match(/\d{12}:role[\w/]*\/ledgerhold-\w+/g));
    expect([stack, second].map((each) => listOfRoles(each, 'Path'))).toEqual([['/company/'], ['/company/']]);
    expect(named.size).toBe(6);
    expect(deployed).toEqual(expect.arrayContaining([...named]));
  });

  test('the second stack has the boundary of that name in its own account, and warns of that', () => {
    Annotations.fromStack(second).hasWarning('*', Match.stringLikeRegexp('222222222222 needs a policy.*clear'));
    expect(listOfRoles(second, 'PermissionsBoundary')).toEqual(['arn:aws:iam::222222222222:policy/Edge']);
  });
});

test('a boundary that the app gives to the second stack wins over the inherited one', () => {
  const { second } = define({}, { permissionsBoundary: NamedBoundary.fromName('Edge') });
  PermissionsBoundary.of(second).clear();
  expect(listOfRoles(second, 'PermissionsBoundary')).toEqual([undefined]);
  Annotations.fromStack(second).hasNoWarning('*', Match.stringLikeRegexp('boundary'));
});

test('synthesis warns of a boundary that the second stack cannot inherit', () => {
  const { stack, second } = define();
  const statements = [new PolicyStatement({ actions: ['s3:*'], resources: ['*'] })];
  PermissionsBoundary.of(stack).apply(new ManagedPolicy(stack, 'Edge', { statements }));
  Annotations.fromStack(second).hasWarning('*', Match.stringLikeRegexp('cannot inherit the permissions boundary'));
});

test.each<[string, (role: CfnRole) => void, RegExp]>([
  ['path', (role) => role.addPropertyOverride('Path', '/company/'), /_Delivery, but .* "\/company\/"\. .*`rolePath`/],
  [
    'name',
    (role) => Object.assign(role, { roleName: role.roleName && `x-${role.stack.resolve(role.roleName)}` }),
    /another name/,
  ],
])('synthesis fails if an aspect changes the %s of a role that other accounts name', (_, change, message) => {
  const { app, stack } = define();
  Aspects.of(app).add({ visit: (each) => void (each instanceof CfnRole && change(each)) });
  Annotations.fromStack(stack).hasError('*', Match.stringLikeRegexp(message.source));
});

describe('a network of one chain, which has a stack of its own', () => {
  const app = new App({ outdir, context: { [UNBUNDLED]: true } });
  const stack = new Stack(app, 'Ledger', { env });
  const other = new Stack(app, 'Chain', { env });
  const backup = new Ledgerhold(stack, 'Backup', { ...PROPS, nodes: [{ ...CHAIN, stack: other }] });
  new Ledgerhold(new Stack(app, 'Test', { env }), 'Backup', { network: 'acme-test', nodes: [CHAIN] });
  const listNames = (type: string, name: string) =>
    [stack, other].flatMap((each) => listProperties(each, type).map((properties) => properties[name]));

  test('deploys no workflow for the backups of databases', () => {
    const named = listNames('StepFunctions::StateMachine', 'StateMachineName').filter(Boolean);
    expect(named.toSorted()).toEqual(['Deliveries', 'Delivery', 'chain'].map((each) => `ledgerhold-acme_${each}`));
    expect(Object.keys(Template.fromStack(stack).findResources('AWS::Lambda::Function')).join()).not.toContain(
      'Capture',
    );
  });

  test('has the chain’s workflow as the output BackupArn', () => {
    const outputs = Object.entries(Template.fromStack(stack).findOutputs('*'));
    expect(flattenIntrinsics(outputs.filter(([id]) => id.includes('BackupArn')))).toEqual([
      [expect.any(String), { Value: expect.stringMatching(/:stateMachine:ledgerhold-acme_chain$/) }],
    ]);
  });

  test('exposes the alarms and state machines of both stacks', () => {
    const actions = listNames('CloudWatch::Alarm', 'AlarmActions').map((each) => JSON.stringify(each));
    expect(backup.alarms).toHaveLength(actions.length);
    expect(backup.pagingAlarms).toHaveLength(actions.filter((each) => each.includes('Pages')).length);
    expect(backup.pagingAlarms.map(({ node }) => node.id)).toContain('WATCHDOG_SILENT_chain');
    expect(backup.stateMachines).toHaveLength(listNames('StepFunctions::StateMachine', 'RoleArn').length);
  });

  test('has a dashboard with the present findings, and with just its own alarms and workflows', () => {
    const body = String(listProperties(stack, 'CloudWatch::Dashboard')[0]?.['DashboardBody']);
    const shown = [...body.matchAll(/:alarm:([\w-]+)/g)].map(([, name]) => name);
    expect(shown.toSorted()).toEqual(listNames('CloudWatch::Alarm', 'AlarmName').toSorted());
    const workflows = [...body.matchAll(/"(\w+): Failed"/g)].map(([, name]) => name);
    expect(workflows.toSorted()).toEqual(['Deliveries', 'Delivery', 'Retention', 'SecondVault', 'chain']);
    expect(JSON.parse(body).widgets[0].properties).toMatchObject({
      title: 'Present findings',
      query: expect.stringMatching(/WatchdogLogs.*message = 'found'/s),
    });
  });
});
