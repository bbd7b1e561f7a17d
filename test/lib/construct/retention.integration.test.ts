import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from '@jest/globals';
import { App, Duration, Stack } from 'aws-cdk-lib';
import { Annotations, Match, Template } from 'aws-cdk-lib/assertions';
import { type IVpc, SubnetType, Vpc } from 'aws-cdk-lib/aws-ec2';
import { DatabaseCluster, DatabaseInstance, DatabaseInstanceEngine } from 'aws-cdk-lib/aws-rds';
import { RELEASE_RECEIVED } from '#core/sets/hold.ts';
import { HISTORY_GAP_FOUND } from '#core/sets/retention-state.ts';
import { CopyRetention } from '#lambdas/prune-copies/contract.ts';
import { RetainPolicy } from '#lambdas/retain-node/contract.ts';
import { Ledgerhold } from '#lib/cdk.ts';
import { StepLambda, UNBUNDLED } from '#lib/steps/step-lambda.ts';
import { readStepSettings } from '../../support/step-settings.ts';

const outdir = mkdtempSync(join(tmpdir(), 'ledgerhold-retention-'));
afterAll(() => rmSync(outdir, { recursive: true }));

test('every policy of the construct reaches its Lambda, and one beyond the quota is refused', () => {
  const env = { account: '111111111111', region: 'eu-central-1' };
  const stack = new Stack(new App({ outdir, context: { [UNBUNDLED]: true } }), 'Mine', { env });
  const participant = DatabaseCluster.fromDatabaseClusterAttributes(stack, 'Db', { clusterIdentifier: 'db' });
  const { secondVaultStack = stack } = new Ledgerhold(stack, 'Backup', {
    network: 'acme',
    testRestoreEvery: false,
    retention: { within: Duration.days(2) },
    secondVault: {
      bucket: 'acme-second',
      account: '222222222222',
      region: 'eu-west-1',
      retention: { yearly: 7, historyForever: true },
    },
    nodes: [{ name: 'one', protocol: 'canton', components: { participant }, retention: { monthly: 120 } }],
  });
  expect(RetainPolicy.parse(readStepSettings(stack, 'retain-node'))).toMatchObject({
    keep: { within: 172_800 },
    own: [{ nodes: ['one'], keep: { monthly: 120 } }],
    second: { url: 's3://acme-second/acme/', keep: { yearly: 7, history: 'forever' } },
  });
  expect(JSON.stringify(Template.fromStack(stack).toJSON())).toContain('/acme/evidence/*.copied/*');
  Annotations.fromStack(stack).hasError(
    '*',
    Match.stringLikeRegexp('from day 30\\d\\d on .* need 121 .* quota is 100'),
  );

  const second = Template.fromStack(secondVaultStack);
  expect(CopyRetention.parse(readStepSettings(secondVaultStack, 'prune-copies')).keep).toEqual({
    yearly: 7,
    history: 'forever',
  });
  second.hasResourceProperties('AWS::Logs::MetricFilter', { FilterPattern: `"${HISTORY_GAP_FOUND}"` });
  second.hasResourceProperties('AWS::Logs::MetricFilter', { FilterPattern: `"${RELEASE_RECEIVED}"` });
  second.hasResourceProperties('AWS::CloudWatch::Alarm', {
    AlarmName: Match.stringLikeRegexp('HOLD_RELEASED$'),
    AlarmActions: [Match.anyValue()],
  });
});

test('an archive in subnets without a NAT gateway is refused, with the endpoints of its tasks', () => {
  const env = { account: '111111111111', region: 'eu-central-1' };
  const stack = new Stack(new App({ outdir, context: { [UNBUNDLED]: true } }), 'Isolated', { env });
  const subnetType = SubnetType.PRIVATE_ISOLATED;
  const vpc = new Vpc(stack, 'Vpc', { subnetConfiguration: [{ name: 'databases', subnetType }] }) as IVpc;
  const engine = DatabaseInstanceEngine.POSTGRES;
  const database = new DatabaseInstance(stack, 'Db', { engine, vpc, vpcSubnets: { subnetType } });
  const components = { participant: { database, positions: { databaseName: 'participant' } } };
  const archive = { every: Duration.days(3) };
  new Ledgerhold(stack, 'Backup', {
    network: 'acme',
    testRestoreEvery: false,
    nodes: [{ name: 'one', protocol: 'canton', components, archive }],
  });
  Annotations.fromStack(stack).hasError(
    '*',
    Match.stringLikeRegexp('one-archive .* no VPC endpoint for s3, .* ecr.dkr'),
  );
});

test('`snapshotQuota` ends the refusal and reaches the watchdog, and nodes on one instance know of each other', () => {
  const env = { account: '111111111111', region: 'eu-central-1' };
  const stack = new Stack(new App({ outdir, context: { [UNBUNDLED]: true } }), 'Fleet', { env });
  const vpc = new Vpc(stack, 'Vpc') as IVpc;
  const participant = new DatabaseInstance(stack, 'Db', { engine: DatabaseInstanceEngine.POSTGRES, vpc });
  new Ledgerhold(stack, 'Backup', {
    network: 'acme',
    testRestoreEvery: false,
    retention: { keepLast: 60 },
    snapshotQuota: 150,
    nodes: ['one', 'two'].map((name) => ({ name, protocol: 'canton', components: { participant } })),
  });

  Annotations.fromStack(stack).hasNoError('*', Match.stringLikeRegexp('quota'));
  Annotations.fromStack(stack).hasInfo('*', Match.stringLikeRegexp('at most 122 .* is 150.* --desired-value 175'));
  expect(JSON.stringify(Template.fromStack(stack).toJSON())).toMatch(/snapshotQuotas\W+instance\W+150/);

  const lists = stack.node.findAll().flatMap((each) => (each instanceof StepLambda ? [each.settings] : []));
  const server = ['one', 'two'].map((node) => ({ node, component: 'participant' }));
  expect(lists).toContainEqual(expect.objectContaining({ sharedServers: [server] }));
});
