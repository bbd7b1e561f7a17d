import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from '@jest/globals';
import { App, Duration, Stack } from 'aws-cdk-lib';
import { Annotations, Match, Template } from 'aws-cdk-lib/assertions';
import {
  GatewayVpcEndpointAwsService,
  InterfaceVpcEndpointAwsService,
  type IVpc,
  SubnetType,
  Vpc,
} from 'aws-cdk-lib/aws-ec2';
import { Key } from 'aws-cdk-lib/aws-kms';
import { DatabaseInstance, DatabaseInstanceEngine } from 'aws-cdk-lib/aws-rds';
import { Ledgerhold, type LedgerholdProps } from '#lib/cdk.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';

const outdir = mkdtempSync(join(tmpdir(), 'ledgerhold-vpc-'));
afterAll(() => rmSync(outdir, { recursive: true }));

const ISOLATED = { subnetType: SubnetType.PRIVATE_ISOLATED };
const subnetConfiguration = [SubnetType.PUBLIC, SubnetType.PRIVATE_WITH_EGRESS, SubnetType.PRIVATE_ISOLATED].map(
  (subnetType) => ({ name: subnetType, subnetType }),
);

function createBackup(getProps: (vpc: IVpc) => Partial<LedgerholdProps>) {
  const env = { account: '111111111111', region: 'eu-central-1' };
  const stack = new Stack(new App({ outdir, context: { [UNBUNDLED]: true } }), 'Mine', { env });
  const vpc = new Vpc(stack, 'Vpc', { subnetConfiguration, restrictDefaultSecurityGroup: true }) as IVpc;
  const participant = new DatabaseInstance(stack, 'Database', {
    engine: DatabaseInstanceEngine.POSTGRES,
    vpc,
    storageEncryptionKey: new Key(stack, 'Key'),
  });
  const nodes = [{ name: 'one', protocol: 'canton', components: { participant } }];
  const backup = new Ledgerhold(stack, 'Backup', { network: 'acme', nodes, ...getProps(vpc) });
  return { stack, backup };
}

describe('with `vpc` and `testRestoreVpc`', () => {
  const ids = { id: 'vpc-0a1b2c3d', subnets: ['subnet-0a1b2c3d', 'subnet-0a1b2c3e'] };
  const { stack, backup } = createBackup((vpc) => ({
    vpc,
    testRestoreEvery: Duration.days(30),
    testRestoreVpc: vpc,
    secondVault: {
      bucket: 'acme-second',
      account: '222222222222',
      region: 'eu-west-1',
      vpc: { ...ids, securityGroups: ['sg-0a1b2c3d'] },
    },
  }));
  const template = Template.fromStack(stack);
  // The other tests write into the same folder.
  const secondTemplate = Template.fromStack(backup.secondVaultStack as Stack);
  const listOutside = (of: Template) =>
    Object.keys(of.findResources('AWS::Lambda::Function', { Properties: { VpcConfig: Match.absent() } }));

  test('only the function that CDK adds for the app’s VPC is outside, and synthesis names it', () => {
    expect(listOutside(template)).toEqual([expect.stringMatching(/^CustomVpcRestrictDefaultSG/)]);
    expect(listOutside(secondTemplate)).toEqual([]);
    Annotations.fromStack(stack).hasWarning(
      '*',
      Match.stringLikeRegexp('outside a VPC.*: Mine/Custom::VpcRestrict[^,]+\\. See'),
    );
  });

  test('restore tests use the isolated subnets, and create no VPC', () => {
    template.resourceCountIs('AWS::EC2::VPC', 1);
    const isolated = { Ref: Match.stringLikeRegexp('VpcIsolatedSubnet') };
    template.hasResourceProperties('AWS::RDS::DBSubnetGroup', {
      DBSubnetGroupDescription: Match.stringLikeRegexp('^Ledgerhold'),
      SubnetIds: [isolated, isolated, isolated],
    });
  });

  test('the reader of a restore test can reach only the restored databases', () => {
    template.hasResourceProperties('AWS::EC2::SecurityGroup', {
      GroupDescription: 'Ledgerhold: reads restored databases',
      SecurityGroupEgress: [Match.objectLike({ CidrIp: '127.0.0.1/32' })],
    });
    expect(Object.values(template.findResources('AWS::EC2::SecurityGroupEgress'))).toMatchObject([
      { Properties: { DestinationSecurityGroupId: { 'Fn::GetAtt': [expect.stringMatching(/Databases/), 'GroupId'] } } },
    ]);
  });

  test('the functions do not get the access that nodes give to `connections`', () => {
    const groups = backup.connections.securityGroups.map(({ node }) => node.path);
    expect(groups).toEqual([expect.stringContaining('/Networks/Group-')]);
  });
});

test('isolated subnets fail the synthesis, which names the missing endpoints', () => {
  const { stack } = createBackup((vpc) => {
    vpc.addGatewayEndpoint('S3', { service: GatewayVpcEndpointAwsService.S3 });
    return { vpc, vpcSubnets: ISOLATED };
  });
  Annotations.fromStack(stack).hasError(
    '*',
    Match.stringLikeRegexp('for kms, secretsmanager, states, rds, ec2, or choose'),
  );
});

test('one synthesis names the endpoints that the functions, the messages and a chain lack', () => {
  const rpc = 'http://10.0.0.1:8545';
  const chain = { name: 'chain', protocol: 'ethereum', client: 'besu', monitor: rpc, validators: { a: rpc } } as const;
  const { stack } = createBackup((vpc) => {
    const place = { vpc, vpcSubnets: ISOLATED };
    return { ...place, notify: { emails: ['ops@example.com'] }, nodes: [{ ...chain, ...place }] };
  });

  const annotations = Annotations.fromStack(stack);
  annotations.hasError('*', Match.stringLikeRegexp('each function would run in isolated subnets.*, states, or choose'));
  annotations.hasWarning('*', Match.stringLikeRegexp('endpoint for sns'));
  annotations.hasError('*', Match.stringLikeRegexp('chain runs in subnets without a route out'));
});

test('isolated subnets without an endpoint for SNS are not refused, because only messages need it', () => {
  const { stack } = createBackup((vpc) => {
    vpc.addGatewayEndpoint('S3', { service: GatewayVpcEndpointAwsService.S3 });
    for (const name of ['kms', 'secretsmanager', 'states', 'rds', 'ec2'])
      vpc.addInterfaceEndpoint(name, { service: new InterfaceVpcEndpointAwsService(name) });
    return { vpc, vpcSubnets: ISOLATED, notify: { emails: ['ops@example.com'] } };
  });

  const annotations = Annotations.fromStack(stack);
  annotations.hasNoError('*', Match.stringLikeRegexp('isolated subnets'));
  annotations.hasWarning('*', Match.stringLikeRegexp('get alarms, but no messages.*endpoint for sns'));
});

test('no tag of `cdk deploy --tags` can differ only by case from a role’s, which IAM would refuse', () => {
  const template = Template.fromStack(createBackup(() => ({})).stack);

  const roles = Object.values(template.findResources('AWS::IAM::Role'));
  const keys = roles.flatMap(({ Properties }) => Properties.Tags ?? []).map(({ Key }) => Key);
  expect([...new Set(keys)]).toEqual(['ledgerhold:network']);
  template.hasResourceProperties('AWS::S3::Bucket', { Tags: Match.arrayWith([{ Key: 'network', Value: 'acme' }]) });
});

test('an invalid prop is named as a prop, and not by its key in a config file', () => {
  expect(() => createBackup(() => ({ recipients: ['nobody'], snapshotQuota: -1 }))).toThrow(
    /^(?=.*\n {2}recipients\[0\]: )(?=.*\n {2}snapshotQuota)/s,
  );
});

test('every resource that can have tags has those of the network, and no resource of the app has them', () => {
  const { stack } = createBackup(() => ({ testRestoreEvery: Duration.days(30), recoveryWorkflow: true }));
  const resources = Object.entries<{ Type: string }>(Template.fromStack(stack).toJSON()['Resources']);
  const isTagged = (resource: object) =>
    /"managed-by".{1,12}"ledgerhold"|"Key":"ledgerhold:network"/.test(JSON.stringify(resource));

  const ours = resources.filter(([id]) => id.startsWith('Backup'));
  const untagged = new Set(ours.filter(([, each]) => !isTagged(each)).map(([, { Type }]) => Type));
  expect(
    [...untagged].filter(
      (type) => !/Policy$|Permission|Alias|Schedule$|Dashboard|InvokeConfig|Association|gress$/.test(type),
    ),
  ).toEqual([]);
  expect(ours.length).toBeGreaterThan(100);
  expect(resources.filter(([id, each]) => !id.startsWith('Backup') && isTagged(each))).toEqual([]);
});

describe('a second vault in another Region', () => {
  const secondVault = { bucket: 'acme-second', account: '222222222222', region: 'eu-west-1' };
  const refusal = Match.stringLikeRegexp('copies to eu-west-1 .* NAT gateway .* com.amazonaws.eu-west-1.s3');
  const addEndpoint = (vpc: IVpc, name: string) =>
    vpc.addInterfaceEndpoint(name, { service: { name: `com.amazonaws.${name}`, port: 443, privateDnsDefault: true } });

  test('is refused in subnets that have only endpoints', () => {
    const { stack } = createBackup((vpc) => {
      for (const name of ['s3', 'kms', 'secretsmanager', 'states', 'rds', 'ec2', 'sts'])
        addEndpoint(vpc, `eu-central-1.${name}`);
      return { vpc, vpcSubnets: ISOLATED, secondVault };
    });

    Annotations.fromStack(stack).hasError('*', refusal);
  });

  test.each([0, 1])('with a NAT gateway, is refused for each endpoint for its S3 (%i)', (count) => {
    const { stack } = createBackup((vpc) => {
      if (count > 0) addEndpoint(vpc, 'eu-west-1.s3');
      return { vpc, secondVault };
    });

    expect(Annotations.fromStack(stack).findError('*', refusal)).toHaveLength(count);
  });
});

const PUBLIC = { subnetType: SubnetType.PUBLIC };
const testRestoreEvery = Duration.days(30);

test.each<[string, (vpc: IVpc) => Partial<LedgerholdProps>]>([
  ['functions would run in public subnets', (vpc) => ({ vpc, vpcSubnets: PUBLIC })],
  ['`vpc` is not an `ec2.IVpc`', () => ({ vpcSubnets: ISOLATED })],
  ['`testRestoreVpc` has no schedule', (vpc) => ({ testRestoreEvery: false, testRestoreVpc: vpc })],
  ['keys into public subnets', (vpc) => ({ testRestoreEvery, testRestoreVpc: vpc, testRestoreSubnets: PUBLIC })],
])('props are refused if: %s', (message, getProps) => {
  expect(() => createBackup(getProps)).toThrow(message);
});
