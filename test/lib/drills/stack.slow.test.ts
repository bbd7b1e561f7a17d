import { beforeAll, describe, expect, test } from '@jest/globals';
import { App, Validations } from 'aws-cdk-lib';
import { Template } from 'aws-cdk-lib/assertions';
import { AwsSolutionsChecks } from 'cdk-nag';
import { Config } from '#config/schema.ts';
import { createBackupStacks } from '#lib/stacks/backup-stacks.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';
import { listRolePermissions } from '#scripts/role-permissions.ts';
import { type AlarmProperties, type Datapoint, evaluateAlarm } from '../../support/alarms/cloudwatch.ts';
import { backUpWithFiles, createBackupKmsMock } from '../../support/drills/files.ts';
import { createDrillFixture } from '../../support/drills/fixture.ts';
import { ACCOUNT, type Call, createIamSimulator, type Iam, REGION } from '../../support/iam.ts';
import { whole } from '../../support/sets/toy-sets.ts';

const rds = (name: string, more: object = {}) => ({
  name,
  protocol: 'canton',
  components: { participant: { rds: `${name}-p` }, mediator: { rds: `${name}-m` } },
  ...more,
});
const dumped = {
  name: 'dumped',
  protocol: 'canton',
  components: { participant: { postgres: { url: 'postgres://db.example.com/p' } } },
};

function appOf(drills: object | undefined, nodes: readonly object[] = [rds('one'), dumped]) {
  const app = new App({ context: { [UNBUNDLED]: true } });
  const parts = { network: 'acme', vault: { folder: 'v' }, encryption: 'none', signing: { kms: 'k' } };
  const aws = { account: ACCOUNT, region: REGION, ...(drills && { drills }) };
  const stacks = createBackupStacks(app, Config.parse({ ...parts, aws, nodes }));
  return { app, stacks, own: stacks.find(({ stackName }) => stackName.endsWith('-Drills')) };
}

const { stacks, own } = appOf({ every: '30 days' });
if (own === undefined) throw new Error('there is no stack of drills');
const template = Template.fromStack(own);

describe('restore tests on AWS', () => {
  test('restore tests get their own termination-protected stack, only if configured and a node uses RDS', () => {
    expect(own).toMatchObject({ stackName: 'Ledgerhold-acme-Drills', terminationProtection: true });
    expect(appOf(undefined).own).toBeUndefined();
    expect(appOf({ every: '30 days' }, [dumped]).own).toBeUndefined();
    expect(appOf({ every: '30 days' }, [rds('off', { enabled: false })]).own).toBeUndefined();
  });

  test('turning on restore tests changes only the dashboard in the main stack', () => {
    const [before, after] = [appOf(undefined).stacks[0], stacks[0]].map((stack) => {
      const template = Template.fromStack(stack);
      const [dashboard = ''] = Object.keys(template.findResources('AWS::CloudWatch::Dashboard'));
      return { ...template.toJSON()['Resources'], [dashboard]: 'the dashboard' };
    });
    expect(after).toEqual(before);
  });

  test('turning decryption in restore tests on or off does not change the CloudFormation exports', () => {
    const [off, on] = [{}, { open: true }].map((more) => {
      const { app, stacks: all } = appOf({ every: '30 days', ...more });
      // References between stacks are made when the app is synthesized.
      app.synth();
      return all[0] && Object.keys(Template.fromStack(all[0]).findOutputs('*')).toSorted();
    });
    expect(off).toEqual(on);
  });

  test('each node with snapshots gets a daily schedule that starts a restore test if one is due', () => {
    const schedules = Object.values(template.findResources('AWS::Scheduler::Schedule'));
    expect(
      schedules.map(({ Properties }) => [Properties.ScheduleExpression, JSON.parse(Properties.Target.Input)]),
    ).toEqual([['cron(0 1 * * ? *)', { asked: { node: 'one', by: 'schedule' } }]]);
  });

  test('restore tests on AWS have alarms for a restore test that failed, is overdue or was not finished', () => {
    const alarms = Object.values(template.findResources('AWS::CloudWatch::Alarm')).map(({ Properties }) => Properties);
    expect(alarms.map(({ AlarmName, Threshold }) => [AlarmName, Threshold]).sort()).toEqual([
      ['ledgerhold-acme_DRILL_UNFINISHED_ExecutionsAborted', 0],
      ['ledgerhold-acme_DRILL_UNFINISHED_ExecutionsFailed', 0],
      ['ledgerhold-acme_DRILL_UNFINISHED_ExecutionsTimedOut', 0],
      ['ledgerhold-acme_one_DRILL_FAILED', 0],
      ['ledgerhold-acme_one_DRILL_OVERDUE', 30 * 86_400],
    ]);
  });
});

describe('the alarms of restore tests', () => {
  const alarmNamed = (name: string) =>
    Object.values(template.findResources('AWS::CloudWatch::Alarm'))
      .map(({ Properties }) => Properties as AlarmProperties)
      .find(({ AlarmName }) => AlarmName === `ledgerhold-acme_one_${name}`);
  /** Its state after a day with this value in every period; undefined: without any value. */
  const after = (name: string, gauge: string, value: number | undefined): string => {
    const alarm = alarmNamed(name);
    if (alarm === undefined) throw new Error(`there is no alarm ${name}`);
    const dimensions = { network: 'acme', node: 'one' };
    const point: Datapoint[] = value === undefined ? [] : [{ namespace: 'Ledgerhold', name: gauge, dimensions, value }];
    return evaluateAlarm(alarm, Array(alarm.EvaluationPeriods).fill(point));
  };

  test('an alarm is raised by a restore test that did not pass', () => {
    expect([0, 1].map((value) => after('DRILL_FAILED', 'DrillFailed', value))).toEqual(['OK', 'ALARM']);
  });

  test('an alarm is raised if the last restore test is too old, or there is none', () => {
    const days = [29, 31, undefined].map((count) => count && count * 86_400);
    expect(days.map((value) => after('DRILL_OVERDUE', 'DrillAge', value))).toEqual(['OK', 'ALARM', 'ALARM']);
  });
});

describe('the isolated VPC of restore tests', () => {
  const typesOf = () =>
    new Set(Object.values(template.toJSON()['Resources']).map((each) => (each as { Type: string }).Type));

  test('the restore tests’ VPC has no route out: no gateway, peering, endpoint or route, and no public address', () => {
    const network = [...typesOf()].filter((type) => type.startsWith('AWS::EC2::'));
    expect(network.toSorted()).toEqual(['AWS::EC2::SecurityGroup', 'AWS::EC2::Subnet', 'AWS::EC2::VPC']);
    for (const { Properties } of Object.values(template.findResources('AWS::EC2::Subnet'))) {
      expect(Properties.MapPublicIpOnLaunch).toBeUndefined();
    }
  });

  test('restore tests’ security groups allow only PostgreSQL traffic from one Lambda', () => {
    const groups = Object.entries(template.findResources('AWS::EC2::SecurityGroup'));
    expect(groups).toHaveLength(2);
    const [id, reader] = groups.find(([, { Properties }]) => Properties.SecurityGroupIngress === undefined) ?? [];
    const databases = groups.find(([other]) => other !== id)?.[1];
    const port = { IpProtocol: 'tcp', FromPort: 5432, ToPort: 5432 };
    const [{ Properties: network } = {}] = Object.values(template.findResources('AWS::EC2::VPC'));
    const asks = expect.objectContaining({ CidrIp: network?.CidrBlock, ...port });
    expect(reader?.['Properties'].SecurityGroupEgress).toEqual([asks]);
    const answers = expect.objectContaining({ SourceSecurityGroupId: { 'Fn::GetAtt': [id, 'GroupId'] }, ...port });
    expect(databases?.['Properties'].SecurityGroupIngress).toEqual([answers]);
    expect(databases?.['Properties'].SecurityGroupEgress).toEqual([
      expect.objectContaining({ CidrIp: '127.0.0.1/32' }),
    ]);
    const inside = Object.values(template.findResources('AWS::Lambda::Function')).filter(
      ({ Properties }) => Properties.VpcConfig !== undefined,
    );
    expect(inside).toHaveLength(1);
  });

  test('the restore tests’ VPC has as many Availability Zones as RDS requires', () => {
    const zones = (nodes: readonly object[]) => {
      const stack = appOf({ every: '7 days' }, nodes).own;
      return stack && Object.keys(Template.fromStack(stack).findResources('AWS::EC2::Subnet')).length;
    };
    expect(zones([rds('one')])).toBe(2);
    expect(zones([rds('one'), rds('two', { components: { participant: { rdsCluster: 'c' } } })])).toBe(3);
  });
});

describe('the roles of a restore test', () => {
  let iam: Iam;
  beforeAll(() => {
    // An app that has not been synthesized yet: what is in another stack is then still named by its path.
    iam = createIamSimulator(appOf({ every: '30 days' }).app);
  });
  const arn = (kind: string, name: string) => `arn:aws:rds:${REGION}:${ACCOUNT}:${kind}:${name}`;
  const copy = arn('db', 'ledgerhold-drill-participant-0123456789ab');
  const production = arn('db', 'one-p');
  const tag = (network: string) => ({ 'aws:ResourceTag/ledgerhold:drill': network });
  const ask = (network: string) => ({ 'aws:RequestTag/ledgerhold:drill': network });
  const judge = (role: string, action: string, resource: string, context: Call['context'] = {}) =>
    iam({ role: `Drills/Steps/${role}`, action, resource, context });

  test('a restore test’s IAM roles may change and delete its temporary databases, but no others', async () => {
    for (const [role, action] of [
      ['DrillClean', 'rds:DeleteDBInstance'],
      ['DrillCheck', 'rds:ModifyDBInstance'],
    ] as const) {
      expect(await judge(role, action, copy, tag('acme'))).toBe(true);
      expect(await judge(role, action, copy, tag('other'))).toBe(false);
      expect(await judge(role, action, copy)).toBe(false);
      expect(await judge(role, action, production, tag('acme'))).toBe(false);
    }
    expect(await judge('DrillRestore', 'rds:DeleteDBInstance', copy, tag('acme'))).toBe(false);
    expect(await judge('DrillCheck', 'rds:DeleteDBInstance', copy, tag('acme'))).toBe(false);
  });

  test('a restore test’s IAM role may restore RDS snapshots only into the isolated VPC', async () => {
    const action = 'rds:RestoreDBInstanceFromDBSnapshot';
    expect(await judge('DrillRestore', action, copy, ask('acme'))).toBe(true);
    expect(await judge('DrillRestore', action, copy)).toBe(false);
    expect(await judge('DrillRestore', action, production, ask('acme'))).toBe(false);
    expect(await judge('DrillRestore', action, arn('subgrp', 'private'), ask('acme'))).toBe(false);
    // IAM may not give the request's tags to the resources that a restore only names.
    for (const named of [arn('snapshot', 'ledgerhold-4-acme-x'), arn('pg', 'default.postgres15')])
      expect(await judge('DrillRestore', action, named)).toBe(true);
  });

  test('a restore test’s IAM roles may read everything in the vault that a restore test needs', async () => {
    const fixture = createDrillFixture();
    await fixture.seal('2026-11-01T00:00:00Z');
    await fixture.drill();
    fixture.days(40);
    await fixture.drill();
    const kms = createBackupKmsMock();
    const files = createDrillFixture({ decrypt: kms.decrypt });
    await backUpWithFiles(files, whole, kms.encryption);
    await files.drill();
    const roles = {
      drillBegin: 'DrillBegin',
      drillRestore: 'DrillRestore',
      drillCheck: 'DrillCheck',
      drillOpen: 'DrillOpen',
    };
    for (const [step, role] of Object.entries(roles)) {
      const keys = [...(fixture.reads.get(step) ?? []), ...(files.reads.get(step) ?? [])];
      expect(keys.length).toBeGreaterThan(1);
      const denied: string[] = [];
      for (const key of keys) {
        if (!(await judge(role, 's3:GetObject', `arn:aws:s3:::Storage-Vault/acme/${key}`))) denied.push(key);
      }
      expect([role, denied]).toEqual([role, []]);
    }
  });

  /** Roles of drills with a right to the key of dumps and identities, and the condition of that right. */
  const decrypting = (drills: object) =>
    listRolePermissions(appOf(drills).app).flatMap(({ name, stack, statements }) =>
      statements
        .map(({ statement }) => JSON.parse(JSON.stringify(stack.resolve(statement))))
        .filter(({ Resource }) => name.startsWith('Drills/') && JSON.stringify(Resource).includes('EnvelopeKey'))
        .map(({ Action, Condition }) => [name, Action, Condition]),
    );

  test('only one of a restore test’s IAM roles may decrypt dumps and node keys, and only if configured', async () => {
    const StringEquals = { 'kms:EncryptionContext:network': 'acme' };
    expect(decrypting({ every: '30 days', open: true })).toEqual([
      ['Drills/Steps/DrillOpen', 'kms:Decrypt', { StringEquals }],
    ]);
    expect(decrypting({ every: '30 days' })).toEqual([]);
    expect(await judge('DrillOpen', 's3:PutObject', 'arn:aws:s3:::Storage-Vault/acme/drills/one/1.json')).toBe(false);
  });

  test('the IAM roles that restore-test RDS snapshots can read neither secrets nor dumps', async () => {
    const secret = `arn:aws:secretsmanager:${REGION}:${ACCOUNT}:secret:any-AbCdEf`;
    for (const role of ['DrillBegin', 'DrillClean', 'DrillRestore', 'DrillRead', 'DrillCheck']) {
      expect(await judge(role, 'secretsmanager:GetSecretValue', secret)).toBe(false);
      const dump = 'arn:aws:s3:::Storage-Vault/acme/sets/one/runs/2026-11-24T16:00:00Z/1/participant.dump.zst.kms';
      expect(await judge(role, 's3:GetObject', dump)).toBe(false);
    }
  });
});

test('the restore tests’ stack passes the AWS security linter (cdk-nag)', () => {
  const checked = appOf({ every: '30 days' });
  Validations.of(checked.app).addPlugins(new AwsSolutionsChecks(checked.app));
  expect(() => checked.app.synth()).not.toThrow();
});
