import { describe, expect, test } from '@jest/globals';
import { App, Stack, Validations } from 'aws-cdk-lib';
import { Match, Template } from 'aws-cdk-lib/assertions';
import { DEFAULT_CROSS_STACK_REFERENCES } from 'aws-cdk-lib/cx-api';
import { AwsSolutionsChecks } from 'cdk-nag';
import { Config } from '#config/schema.ts';
import { normalizeRunRequest, RunRequest } from '#core/sets/run.ts';
import { LedgerBackup } from '#lib/sets/ledger-backup.ts';
import { buildBackupProps } from '#lib/stacks/backup-props.ts';
import { createBackupStacks } from '#lib/stacks/backup-stacks.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';

const aws = { account: '111111111111', region: 'eu-central-1', tags: { team: 'ledger' } };
const place = { id: 'vpc-0a1b2c3d', subnets: ['subnet-0a1b2c3d'], securityGroups: ['sg-0a1b2c3d'] };
const DATABASE_SECRET = 'arn:aws:secretsmanager:eu-central-1:111111111111:secret:bank-AbCdEf';
const components = { participant: { rds: 'p' }, mediator: { rds: 'm' } };
const canton = (name: string, more: object = {}) => ({ name, protocol: 'canton', components, ...more });

function configOf(nodes: readonly object[], more: object = {}): Config {
  const parts = { network: 'acme', vault: { folder: 'v' }, encryption: 'none', signing: { kms: 'k' } };
  return Config.parse({ ...parts, timeZone: 'Europe/Zurich', nodes, aws, ...more });
}
const stacksOf = (...given: Parameters<typeof configOf>) =>
  createBackupStacks(new App({ context: { [UNBUNDLED]: true } }), configOf(...given));
const templatesOf = (...given: Parameters<typeof stacksOf>) =>
  stacksOf(...given).map((stack) => Template.fromStack(stack));

interface ScheduleProperties {
  readonly ScheduleExpression: string;
  readonly State: string;
  readonly Target: { readonly Input: string };
}
/** Of runs; the watchdog, retention, the read-back and the locks have their own. */
const schedulesOf = (template: Template): ScheduleProperties[] =>
  Object.entries(template.findResources('AWS::Scheduler::Schedule'))
    .filter(([id]) => !/Watchdog|Retention|ReadBack|RenewLocks|StartMissing/.test(id))
    .map(([, { Properties }]) => Properties);

describe('a network’s stacks', () => {
  const [small] = templatesOf([canton('one'), canton('two', { enabled: false, every: '1 day' })]);

  test('a small deployment is one termination-protected, tagged stack in the configured account and Region', () => {
    const [stack, ...more] = stacksOf([canton('one')]);
    expect(more).toEqual([]);
    expect(stack).toMatchObject({ stackName: 'Ledgerhold-acme', terminationProtection: true });
    expect(stack).toMatchObject({ account: '111111111111', region: 'eu-central-1' });
    const tags = ['managed-by', 'network', 'team'].map((Key) => Match.objectLike({ Key }));
    small?.hasResourceProperties('AWS::S3::Bucket', { Tags: Match.arrayWith(tags) });
  });

  test('a stack sets fixed resource names only for its state machine and KMS aliases', () => {
    small?.hasResourceProperties('AWS::StepFunctions::StateMachine', { StateMachineName: 'ledgerhold-acme_Backup' });
    const named = Object.values<{ Type: string; Properties?: object }>(small?.toJSON().Resources ?? {}).filter(
      ({ Type, Properties = {} }) =>
        // The first two name a function by reference. The alias is deleted with the stack.
        !['AWS::Lambda::EventInvokeConfig', 'AWS::Lambda::Permission', 'AWS::KMS::Alias'].includes(Type) &&
        ['RoleName', 'BucketName', 'FunctionName', 'QueueName', 'AliasName', 'Name'].some((key) => key in Properties),
    );
    expect(named).toEqual([]);
  });

  test('backups and KMS keys are kept when the stack is deleted', () => {
    for (const type of ['AWS::S3::Bucket', 'AWS::KMS::Key']) {
      for (const resource of Object.values(small?.findResources(type) ?? {})) {
        expect(resource).toMatchObject({ DeletionPolicy: 'RetainExceptOnCreate', UpdateReplacePolicy: 'Retain' });
      }
    }
  });
});

describe('a node’s backup schedule on AWS', () => {
  const [template] = templatesOf([canton('one'), canton('two', { enabled: false, every: '1 day' })]);
  const schedules = () => (template === undefined ? [] : schedulesOf(template));

  test('each node gets a backup schedule on AWS, by default every 4 hours in the configured time zone', () => {
    expect(schedules()).toMatchObject([
      { ScheduleExpression: 'cron(0 0,4,8,12,16,20 * * ? *)', State: 'ENABLED' },
      { ScheduleExpression: 'cron(0 0 * * ? *)', State: 'DISABLED' },
    ]);
    for (const each of schedules()) expect(each).toMatchObject({ ScheduleExpressionTimezone: 'Europe/Zurich' });
  });

  test('the backup schedule starts on time, is retried for an hour, and sends failures to an encrypted queue', () => {
    for (const each of schedules()) {
      expect(each).toMatchObject({
        FlexibleTimeWindow: { Mode: 'OFF' },
        Target: {
          RetryPolicy: { MaximumEventAgeInSeconds: 3600, MaximumRetryAttempts: 185 },
          DeadLetterConfig: { Arn: expect.anything() },
        },
      });
    }
    template?.hasResourceProperties('AWS::SQS::Queue', { SqsManagedSseEnabled: true });
  });

  test('the schedule’s input is valid for the backup workflow once EventBridge has filled in the time', () => {
    const [first] = schedules();
    const { run } = JSON.parse(String(first?.Target.Input)) as { run: unknown };
    const asked = RunRequest.parse(run);
    expect(() => normalizeRunRequest(asked)).toThrow(expect.objectContaining({ name: 'NotASlot' }));
    expect(normalizeRunRequest({ ...asked, slot: '2026-11-21T08:00:00Z' })).toMatchObject({
      node: 'one',
      slot: '2026-11-21T08:00:00Z',
      reason: 'schedule',
      maxSpreadSeconds: 21_600,
      components: Object.keys(components).map((component) => ({ component, role: component })),
    });
  });

  test('the backup schedule’s IAM role may start this deployment’s backups and nothing else', () => {
    template?.hasResourceProperties('AWS::IAM::Policy', {
      PolicyDocument: Match.objectLike({
        Statement: [
          Match.objectLike({ Action: 'states:StartExecution' }),
          Match.objectLike({ Action: 'sqs:SendMessage' }),
          Match.objectLike({
            Action: 'lambda:InvokeFunction',
            Resource: { 'Fn::GetAtt': [Match.stringLikeRegexp('StartMissing'), 'Arn'] },
          }),
        ],
      }),
      Roles: [{ Ref: Match.stringLikeRegexp('SchedulesRole') }],
    });
  });

  test('a schedule that EventBridge cannot express is refused before deployment', () => {
    expect(() => stacksOf([canton('one', { every: '90 minutes' })])).toThrow(
      expect.objectContaining({ name: 'NotACron' }),
    );
  });
});

describe('a node in a private network', () => {
  const [main, own] = templatesOf([canton('public'), canton('private', { vpc: place })]);

  test('a node in a private network gets its own CloudFormation stack and backup workflow, but no new bucket', () => {
    own?.hasResourceProperties('AWS::StepFunctions::StateMachine', {
      StateMachineName: 'ledgerhold-acme_Group2_Backup',
    });
    own?.resourceCountIs('AWS::S3::Bucket', 0);
    expect(main && schedulesOf(main)).toHaveLength(1);
    expect(own && schedulesOf(own)).toHaveLength(1);
  });

  test('for a node in a private network, only the Lambda that starts its backup runs inside the VPC', () => {
    const inside = Object.entries(own?.findResources('AWS::Lambda::Function') ?? {}).filter(
      ([, { Properties }]) => Properties.VpcConfig !== undefined,
    );
    expect(inside).toEqual([[expect.stringContaining('StartCapture'), expect.anything()]]);
    expect(inside[0]?.[1]).toMatchObject({
      Properties: { VpcConfig: { SubnetIds: place.subnets, SecurityGroupIds: place.securityGroups } },
    });
    for (const each of Object.values(main?.findResources('AWS::Lambda::Function') ?? {})) {
      expect(each).not.toHaveProperty('Properties.VpcConfig');
    }
  });

  test('on AWS, a second stack adds no KMS key, and only the first monitors the key that encrypts node keys', () => {
    const auth = { tokenUrl: 'https://a.example.com', clientId: 'c', audience: 'b' };
    const clientSecret = { secretsManager: 'arn:aws:secretsmanager:eu-central-1:111111111111:secret:c-AbCdEf' };
    const identities = { url: 'https://v.example.com', auth: { ...auth, clientSecret } };
    const components = { 'validator-app': { rds: 'v' }, participant: { rds: 'p' } };
    const splice = { name: 'private', protocol: 'splice', vpc: place, identities, components };
    const [first, second] = templatesOf([canton('public'), splice]);
    second?.resourceCountIs('AWS::KMS::Key', 0);
    const turns = Object.values(first?.findResources('AWS::Scheduler::Schedule') ?? {}).map(({ Properties }) =>
      JSON.stringify(Properties.Target.Input),
    );
    // Keys are measured once in a network, by the turn of the first group.
    expect(turns.filter((turn) => turn.includes('IdentitiesKey'))).toEqual([
      expect.stringMatching(/ofNetwork.{3}true/),
    ]);
  });

  test('the watchdog compares each group with the sequencers of the others, also if only those are in RDS', () => {
    const sync = canton('sync', { enabled: false, components: { sequencer: { rds: 's' } } });
    const participant = { postgres: { url: { secretsManager: DATABASE_SECRET } } };
    const bank = canton('bank', { vpc: place, fargate: { cpu: 1024, memory: 2048 }, components: { participant } });
    const [first] = templatesOf([sync, bank]);

    const inputs = Object.values(first?.findResources('AWS::Scheduler::Schedule') ?? {}).map(({ Properties }) =>
      JSON.stringify(Properties.Target.Input).replaceAll('\\', ''),
    );
    const ofBank = inputs.find((input) => input.includes('"ofNetwork":false'));
    expect(ofBank).toContain('"sources":[{"node":"sync","roles":["sequencer"],"isRetired":true}]');
    expect(ofBank).toContain('"snapshots":true');
  });

  test('a node in a private network lists the VPC endpoints that its backups need', () => {
    expect(JSON.stringify(own?.findOutputs('*'))).toContain('com.amazonaws.eu-central-1.secretsmanager');
  });
});

test.each(['strong', 'both', 'weak'])(
  'all stacks pass the AWS security linter (cdk-nag) with %s references between stacks',
  (strength) => {
    const context = { [UNBUNDLED]: true, [DEFAULT_CROSS_STACK_REFERENCES]: strength };
    const app = new App({ context });
    createBackupStacks(app, configOf([canton('public'), canton('private', { vpc: place })]));
    Validations.of(app).addPlugins(new AwsSolutionsChecks(app));
    expect(() => app.synth()).not.toThrow();
  },
);

test('each KMS key’s description and tags say what it is for, and what deleting it would lose', () => {
  const [main] = templatesOf([canton('one')]);
  const keys = Object.entries(main?.findResources('AWS::KMS::Key') ?? {});
  const aliases = Object.values(main?.findResources('AWS::KMS::Alias') ?? {});
  expect(keys).toHaveLength(4);
  const purposes = keys.map(([id, { Properties }]) => {
    expect(Properties.Description).toMatch(/^Ledgerhold, network acme: .*if it is deleted/i);
    const { Value } = Properties.Tags.find(({ Key }: { Key: string }) => Key === 'purpose');
    const alias = { AliasName: `alias/ledgerhold-acme_${Value}`, TargetKeyId: { 'Fn::GetAtt': [id, 'Arn'] } };
    expect(aliases).toContainEqual(expect.objectContaining({ Properties: alias }));
    return Value;
  });
  expect(new Set(purposes).size).toBe(4);
  // Otherwise the network could not be deployed again.
  for (const alias of aliases) expect(alias).not.toHaveProperty('DeletionPolicy', 'Retain');
});

test('state machine log groups are under /aws/vendedlogs, with names unique to the stack', () => {
  const [main] = templatesOf([canton('one')]);
  const names = Object.values(main?.findResources('AWS::Logs::LogGroup') ?? {}).flatMap(
    ({ Properties: { LogGroupName: name } }) => (name === undefined ? [] : [name]),
  );
  expect(names).toHaveLength(2);
  for (const name of names) {
    const [, [start, id]] = name['Fn::Join'];
    expect(start).toMatch(/^\/aws\/vendedlogs\/states\/Ledgerhold-acme-.{1,100}-$/);
    expect(JSON.stringify(id)).toContain('AWS::StackId');
  }
});

describe('the quota of snapshots', () => {
  const synthesize = (nodes: readonly object[], more: object = {}) => {
    const [{ backup }] = stacksOf(nodes, { notify: { emails: ['ops@example.com'] }, ...more });
    backup.node.validate();
    return backup.node.metadata.map(({ type, data }) => `${type} ${data}`).filter((text) => text.includes('quota'));
  };
  const many = Array.from({ length: 5 }, (_, n) => canton(`node-${n}`));

  test('a config without `retention` is told its default, and the snapshots that it needs', () => {
    expect(synthesize([canton('one')])).toEqual([
      expect.stringMatching(
        /^aws:cdk:info at most 54 manual snapshots .* quota is 100.*keepLast: 12, daily: 14, weekly: 4/,
      ),
    ]);
  });

  test('synthesis fails if backups would exceed the RDS snapshot quota, saying when and how to fix it', () => {
    expect(synthesize(many, { retention: { keepLast: 60 } })).toEqual([
      expect.stringMatching(/^aws:cdk:error from day 2 on every run fails.*retention: { keepLast: 3, daily: 2 }/),
    ]);
  });
});

test('a user’s own CDK app gets the same Object Lock, retention and notifications as our stacks', () => {
  const objectLock = { mode: 'governance', records: '30 days', artifacts: '7 days' };
  const parts = { network: 'acme', vault: { folder: 'v' }, encryption: 'none', signing: { kms: 'k' } };
  const asked = { retention: { keepLast: 3 }, notify: { emails: ['a@example.com'] }, timeZone: 'Europe/Zurich' };
  const config = Config.parse({ ...parts, ...asked, nodes: [canton('one')], aws: { ...aws, objectLock } });
  const [props] = buildBackupProps(config);
  const stack = new Stack(new App({ context: { [UNBUNDLED]: true } }), 'Own', { env: aws });
  new LedgerBackup(stack, 'LedgerBackup', props);
  const [ours] = createBackupStacks(new App({ context: { [UNBUNDLED]: true } }), config);
  const types = (template: Template) =>
    Object.values<{ Type: string }>(template.toJSON()['Resources'])
      .map(({ Type }) => Type)
      .toSorted();
  expect(props).toMatchObject({ retention: { keepLast: 3 }, listeners: { emails: ['a@example.com'] }, group: 1 });
  expect(props.lock).toMatchObject({ mode: 'GOVERNANCE', recordDays: 30, artifactDays: 7, renew: true });
  expect(ours && types(Template.fromStack(ours))).toEqual(types(Template.fromStack(stack)));
});
