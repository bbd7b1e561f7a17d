import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from '@jest/globals';
import { App, Duration, Stack } from 'aws-cdk-lib';
import { Annotations, Match, Template } from 'aws-cdk-lib/assertions';
import { InterfaceVpcEndpointAwsService, type IVpc, SubnetType, Vpc } from 'aws-cdk-lib/aws-ec2';
import { DatabaseInstance, DatabaseInstanceEngine } from 'aws-cdk-lib/aws-rds';
import { toRecoveryMark } from '#config/aws/recovery-mark.ts';
import { Ledgerhold, type LedgerholdProps, type NodeProps } from '#lib/cdk.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';
import { useRealTime } from '../../support/clock.ts';
import { flattenIntrinsics } from '../../support/second-vault-stacks.ts';

useRealTime();
const env = { account: '111111111111', region: 'eu-central-1' };
const outdir = mkdtempSync(join(tmpdir(), 'ledgerhold-defaults-'));
afterAll(() => rmSync(outdir, { recursive: true }));

type Network = 'nat' | 'isolated' | 'endpoints' | 'imported';

function createVpc(stack: Stack, network: Network): IVpc {
  if (network === 'nat') return new Vpc(stack, 'Vpc') as IVpc;
  if (network === 'imported')
    return Vpc.fromVpcAttributes(stack, 'Vpc', {
      vpcId: 'vpc-0123456789abcdef0',
      availabilityZones: ['eu-central-1a', 'eu-central-1b'],
      privateSubnetIds: ['subnet-0123456789abcdef0', 'subnet-0123456789abcdef1'],
      privateSubnetRouteTableIds: ['rtb-1', 'rtb-2'],
    });

  const vpc = new Vpc(stack, 'Vpc', { subnetConfiguration: [{ name: 'db', subnetType: SubnetType.PRIVATE_ISOLATED }] });
  if (network === 'endpoints') {
    vpc.addInterfaceEndpoint('Rds', { service: InterfaceVpcEndpointAwsService.RDS });
    vpc.addInterfaceEndpoint('Secrets', { service: InterfaceVpcEndpointAwsService.SECRETS_MANAGER });
  }
  return vpc as IVpc;
}

interface Estate {
  readonly stack: Stack;
  readonly vpc: IVpc;
  /** A node with two instances of 20 GB. */
  readonly createNode: (name?: string) => NodeProps;
}

function synthesize(network: Network, choose: (estate: Estate) => Partial<LedgerholdProps> = () => ({})) {
  const stack = new Stack(new App({ outdir, context: { [UNBUNDLED]: true } }), 'Ledger', { env });
  const vpc = createVpc(stack, network);
  const subnetType = vpc.privateSubnets.length > 0 ? SubnetType.PRIVATE_WITH_EGRESS : SubnetType.PRIVATE_ISOLATED;
  const createDatabase = (id: string) =>
    new DatabaseInstance(stack, id, {
      engine: DatabaseInstanceEngine.POSTGRES,
      vpc,
      vpcSubnets: { subnetType },
      allocatedStorage: 20,
      deleteAutomatedBackups: false,
    });
  const createNode = (name = 'bank'): NodeProps => ({
    name,
    protocol: 'canton',
    components: { participant: createDatabase(`${name}-ledger`), app: createDatabase(`${name}-app`) },
  });
  const { nodes = [createNode()], ...props } = choose({ stack, vpc, createNode });
  new Ledgerhold(stack, 'Backup', { network: 'acme', notify: { emails: ['ops@example.com'] }, nodes, ...props });

  const template = Template.fromStack(stack);
  const annotations = Annotations.fromStack(stack);
  const list = (find: 'findError' | 'findWarning' | 'findInfo') =>
    annotations[find]('*', Match.anyValue()).map(({ entry }) => entry.data as string);
  return {
    template,
    config: JSON.parse(flattenIntrinsics(template.toJSON()['Outputs'].LedgerholdConfig.Value) as string),
    errors: list('findError'),
    warnings: list('findWarning'),
    cost: list('findInfo').filter((text) => text.includes('the defaults cost')),
  };
}

const declineAll = ({ createNode }: Estate) => ({
  testRestoreEvery: false,
  nodes: [{ ...createNode(), probe: false }],
});

describe('the smallest app', () => {
  test.each(['nat', 'endpoints', 'imported'] as const)(
    'gets a probe and a monthly test, and no warning (%s)',
    (network) => {
      const { template, config, errors, warnings } = synthesize(network);
      template.hasResourceProperties('AWS::Lambda::Function', { FunctionName: 'ledgerhold-acme_Probe_bank' });
      template.resourcePropertiesCountIs(
        'AWS::EC2::SecurityGroupIngress',
        { Description: 'Ledgerhold probes bank' },
        2,
      );
      template.hasResourceProperties('AWS::Scheduler::Schedule', {
        Description: Match.stringLikeRegexp('drills of bank'),
      });
      expect(config).toMatchObject({
        aws: { drills: { every: '30 days' } },
        nodes: [{ probe: { automatic: true }, components: { participant: { positions: { findDatabase: true } } } }],
      });
      expect([...errors, ...warnings]).toEqual([]);
    },
  );

  test('is told in one line that the defaults cost at most $3 a month', () => {
    const { cost } = synthesize('nat');
    expect(cost).toEqual([expect.stringMatching(/^[^\n]*`probe: false`[^\n]*`testRestoreEvery: false`[^\n]*$/)]);
    const dollars = Number(/\$([\d.]+) a month/.exec(cost[0] ?? '')?.[1]);
    expect(dollars).toBeGreaterThan(1);
    expect(dollars).toBeLessThanOrEqual(3);
  });

  test('has the same databases with the defaults as without them', () => {
    const withDefaults = synthesize('nat');
    const without = synthesize('nat', declineAll);
    const readDatabases = ({ template }: typeof without) => template.findResources('AWS::RDS::DBInstance');
    expect(readDatabases(withDefaults)).toEqual(readDatabases(without));

    expect(JSON.stringify(without.template)).not.toMatch(/_Probe_|SecurityGroupIngress|drills of/);
    without.template.resourceCountIs('AWS::EC2::VPC', 1);
    expect([...without.errors, ...without.warnings, ...without.cost]).toEqual([]);
  });
});

describe('the default probe', () => {
  test('needs no names for components that share an instance', () => {
    const { template, errors } = synthesize('nat', ({ createNode }) => {
      const node = createNode();
      const { participant = [] as never } = node.components ?? {};
      return { nodes: [{ ...node, components: { participant, app: participant } }] };
    });
    const functions = JSON.stringify(template.findResources('AWS::Lambda::Function')).replaceAll('\\', '');
    for (const role of ['participant', 'app']) expect(functions).toContain(`"findDatabase":true,"role":"${role}"`);
    expect(errors).toEqual([]);
  });

  test('a probe that was asked for is not automatic', () => {
    const { config } = synthesize('nat', ({ createNode }) => ({ nodes: [{ ...createNode(), probe: true }] }));
    expect(Object.keys(config.nodes[0].probe)).toEqual(['subnets', 'securityGroups']);
  });

  test('does not move the function that stops a node on EKS into its subnets', () => {
    const deployment = { eks: { cluster: 'ledger', namespace: 'bank', deployments: ['participant'] } };
    const { template } = synthesize('endpoints', ({ createNode }) => ({ nodes: [{ ...createNode(), deployment }] }));
    template.hasResourceProperties('AWS::Lambda::Function', {
      FunctionName: 'ledgerhold-acme_Eks_bank',
      VpcConfig: Match.absent(),
    });
  });

  test('where none can work, one refusal names all nodes, what they lack, and both choices', () => {
    const { errors, template } = synthesize('isolated', ({ stack, createNode }) => {
      const participant = DatabaseInstance.fromDatabaseInstanceAttributes(stack, 'Imported', {
        instanceIdentifier: 'ledger',
        instanceEndpointAddress: 'db.example.com',
        port: 5432,
        securityGroups: [],
      });
      return {
        retention: { keepLast: 3 },
        nodes: [createNode('one'), createNode('two'), { name: 'old', protocol: 'canton', components: { participant } }],
      };
    });
    expect(errors).toEqual([expect.any(String)]);
    expect(errors[0]?.split('\n')).toEqual([
      expect.stringMatching(/of one, two,.*`probe: \{ vpc \}`.*endpoints for rds, secretsmanager.*`probe: false`/),
      expect.stringMatching(/of old,.*`probe: \{ vpc \}`.*`positions: \{ secret \}`.*`probe: false`/),
    ]);
    expect(JSON.stringify(template)).not.toContain('_Probe_');
  });
});

test('functions that cannot reach Lambda get one refusal for both defaults', () => {
  const { errors } = synthesize('endpoints', ({ vpc }) => {
    for (const name of ['s3', 'kms', 'states', 'ec2', 'sns', 'logs'])
      vpc.addInterfaceEndpoint(name, { service: new InterfaceVpcEndpointAwsService(name) });
    return { vpc };
  });
  expect(errors).toEqual([
    expect.stringMatching(/endpoints for lambda.*`probe: false`.*\n.*`testRestoreEvery: false`/),
  ]);
});

describe('the default restore test', () => {
  const adoptedVault = {
    bucket: 'acme-second',
    key: `arn:aws:kms:${env.region}:${env.account}:key/11111111-2222-3333-4444-555555555555`,
    earlierKeys: ['a'.repeat(64)],
  };

  test.each([
    ['has begun today', { recoveryStarted: toRecoveryMark(new Date()) }, undefined],
    ['has no date', {}, undefined],
    ['is long over', { recoveryStarted: '2020-01-01' }, { every: '30 days' }],
  ])('after a take-over that %s', (_, mark, drills) => {
    const { config, warnings } = synthesize('nat', () => ({ adoptedVault: { ...adoptedVault, ...mark } }));
    expect(config.aws?.drills).toEqual(drills);
    expect(warnings.some((text) => text.includes('during a take-over'))).toBe(drills === undefined);
  });

  test('an interval that is given also counts during a take-over', () => {
    const { config } = synthesize('nat', () => ({ adoptedVault, testRestoreEvery: Duration.days(7) }));
    expect(config.aws.drills).toEqual({ every: '7 days' });
  });

  test('the other props of tests need no interval, and contradict `false`', () => {
    const oldest = { testRestoreOldestEvery: Duration.days(90) };
    expect(synthesize('nat', () => oldest).config.aws.drills).toEqual({ every: '30 days', oldestEvery: '90 days' });
    expect(() => synthesize('nat', () => ({ ...oldest, testRestoreEvery: false }))).toThrow('has no schedule');
  });

  test('if only the tests exceed the quota of snapshots, the refusal says how to turn them off', () => {
    const tight = { retention: { keepLast: 49 }, snapshotQuota: 100 };
    expect(synthesize('nat', () => tight).errors).toEqual([expect.stringContaining('`testRestoreEvery: false`')]);
    expect(synthesize('nat', () => ({ ...tight, testRestoreEvery: false })).errors).toEqual([]);
  });
});
