import { beforeAll, describe, expect, test } from '@jest/globals';
import { Match } from 'aws-cdk-lib/assertions';
import { awsAlarms, countNodeAlarms, getCloudWatchAlarmRule, getRunbookPath } from '#core/alarms/alarms.ts';
import { type AlarmProperties, OTHER_STACK_SCOPES, parseAlarmKind } from '../../support/alarms/cloudwatch.ts';
import { createWatchedStack } from '../../support/alarms/watched-stack.ts';

const COMPONENTS = ['identities', 'validator-app', 'participant'];

let made: ReturnType<typeof createWatchedStack>;
beforeAll(() => {
  made = createWatchedStack('acme', { 'validator-1': COMPONENTS, 'validator-2': COMPONENTS });
});

describe('the alarms of a network', () => {
  test('the stack’s CloudWatch alarms match the alarm definitions, with the expected number per node', () => {
    const named = (part: string) => made.alarms.filter(({ AlarmName }) => AlarmName.includes(part));
    // Those of a chain and of members are in stacks of their own: test/lambdas/watchdog/chain.long.test.ts, delivery-stack.
    // These nodes declare no replication: test/lambdas/watchdog/replication.long.test.ts.
    const here = awsAlarms.filter(
      (name) => ![...OTHER_STACK_SCOPES, 'replicated node'].includes(getCloudWatchAlarmRule(name).each),
    );
    expect(new Set(made.alarms.map(({ AlarmName }) => parseAlarmKind(AlarmName)))).toEqual(
      new Set([...here, 'LOCKS_NOT_RENEWED']),
    );
    expect(named('_validator-1_')).toHaveLength(countNodeAlarms({ components: COMPONENTS }));
    expect(new Set(made.alarms.map(({ AlarmName }) => AlarmName)).size).toBe(made.alarms.length);
  });

  test('alarm names do not collide for node x with database y-z and node x-y with database z', () => {
    const { alarms } = createWatchedStack('acme', { x: ['y-z'], 'x-y': ['z'] });
    const names = alarms.map(({ AlarmName }) => AlarmName).filter((each) => parseAlarmKind(each) === 'RPO_EXCEEDED');
    expect(names.toSorted()).toEqual(['ledgerhold-acme_x-y_z_RPO_EXCEEDED', 'ledgerhold-acme_x_y-z_RPO_EXCEEDED']);
  });

  test('each CloudWatch alarm’s description has a first command, a link to the cause, and its runbook', () => {
    for (const { AlarmName, AlarmDescription } of made.alarms) {
      const text = JSON.stringify(AlarmDescription);
      const name = awsAlarms.find((each) => parseAlarmKind(AlarmName) === each);
      expect(text).toContain(name === undefined ? 'none' : getRunbookPath(name));
      expect(text).toMatch(/First run: AWS_REGION=.* ledgerhold status --stack \w/);
      expect(text).toContain('#dashboards/dashboard/ledgerhold-acme');
      expect(text).not.toMatch(/key-?download/i);
      expect(text.length).toBeLessThan(1024);
    }
  });

  test('alarms on AWS’s own metrics name the metric and the exact resource', () => {
    const { backup, idOf } = made;
    const { steps, retention } = backup;
    const of = (namespace: string) => made.alarms.filter(({ Namespace }) => Namespace === namespace);
    const subject = ({ Dimensions }: AlarmProperties) =>
      Dimensions.map(({ Name, Value }) => `${Name} ${JSON.stringify(Value)}`);
    const lambdas = [retention?.steps.retainNode.lambda, steps.failRun.lambda];
    const named = lambdas.map((lambda) => [`FunctionName ${idOf(lambda?.functionName ?? '')}`]);
    expect(of('AWS/Lambda').map(subject)).toEqual([[expect.stringMatching(/^FunctionName .*RenewLocks/)], ...named]);
    expect(of('AWS/SQS').map(({ MetricName }) => MetricName)).toEqual(['ApproximateNumberOfMessagesVisible']);
    for (const alarm of [...of('AWS/Lambda'), ...of('AWS/SQS')]) {
      expect([alarm.Threshold, alarm.TreatMissingData]).toEqual([0, 'notBreaching']);
    }
  });

  test('all alarms go to one encrypted, TLS-only topic that CloudWatch may publish to', () => {
    const topic = made.idOf(made.backup.watch.topics.all.topicArn);
    for (const { AlarmActions } of made.alarms) expect(JSON.stringify(AlarmActions[0])).toBe(topic);
    made.template.allResourcesProperties('AWS::SNS::Topic', { KmsMasterKeyId: Match.anyValue() });
    made.template.hasResourceProperties('AWS::SNS::TopicPolicy', {
      PolicyDocument: Match.objectLike({
        Statement: Match.arrayWith([
          Match.objectLike({ Effect: 'Deny', Condition: { Bool: { 'aws:SecureTransport': 'false' } } }),
          Match.objectLike({ Action: 'sns:Publish', Principal: { Service: 'cloudwatch.amazonaws.com' } }),
        ]),
      }),
    });
    made.template.hasResourceProperties('AWS::SNS::Subscription', { Protocol: 'email', Endpoint: 'ops@example.com' });
    made.template.hasResourceProperties('AWS::SNS::Subscription', { Protocol: 'https' });
  });
});

test('each urgent alarm notifies the pager topic directly, when it fires and when it clears', () => {
  const { template, alarms, idOf, backup } = made;
  const pager = idOf(backup.watch.topics.pages.topicArn);
  const paging = alarms.filter(({ AlarmName }) =>
    awsAlarms.some((name) => parseAlarmKind(AlarmName) === name && getCloudWatchAlarmRule(name).pages),
  );
  expect(paging.length).toBeGreaterThan(5);
  expect(alarms.filter(({ AlarmActions }) => JSON.stringify(AlarmActions).includes(pager))).toEqual(paging);
  expect(alarms.filter(({ OKActions }) => JSON.stringify(OKActions).includes(pager))).toEqual(paging);
  template.resourceCountIs('AWS::CloudWatch::CompositeAlarm', 0);
});

const ofWatchdog = { Properties: { ScheduleExpression: 'rate(5 minutes)' } };

/** What it hands over: what only the deployment knows stands as a function of CloudFormation’s, in JSON. */
function inputOf(schedule: Record<string, never> | undefined): unknown {
  const { Input } = schedule?.['Target'] ?? ({} as Record<string, never>);
  const parts: readonly unknown[] = Input?.['Fn::Join']?.[1] ?? [Input];
  const texts = parts.map((part) =>
    typeof part === 'string' ? part : JSON.stringify(JSON.stringify(part)).slice(1, -1),
  );
  return JSON.parse(texts.join(''));
}

describe('the watchdog', () => {
  test('the monitoring Lambda runs every 5 minutes with valid input, and ends before the next run', () => {
    const [{ Properties: schedule } = { Properties: {} }] = Object.values(
      made.template.findResources('AWS::Scheduler::Schedule', ofWatchdog),
    );
    const input = made.backup.watch.watchdog.step.input.parse(inputOf(schedule));
    expect(input.nodes.map((each) => each.node)).toEqual(['validator-1', 'validator-2']);
    made.template.hasResourceProperties('AWS::Lambda::Function', { Timeout: 280 });
  });

  test('the monitoring Lambda may describe the KMS key that encrypts the nodes’ secrets', () => {
    const [schedule] = Object.values(made.template.findResources('AWS::Scheduler::Schedule', ofWatchdog));
    const key = made.idOf(made.backup.storage.identitiesKey.keyArn);
    expect(made.backup.watch.watchdog.step.input.parse(inputOf(schedule?.['Properties'])).keys).toEqual([key]);
    // Nodes and snapshots have keys of their own, which no template knows.
    const anyKey = { 'Fn::Join': ['', Match.arrayWith([Match.stringLikeRegexp(':key/\\*$')])] };
    made.template.hasResourceProperties('AWS::IAM::Policy', {
      PolicyDocument: {
        Statement: Match.arrayWith([{ Effect: 'Allow', Action: 'kms:DescribeKey', Resource: anyKey }]),
      },
      Roles: [{ Ref: Match.stringLikeRegexp('WatchdogRole') }],
    });
  });

  test('the monitoring Lambda may read backup metadata, but may not read dumps or secrets, and writes only its messages', () => {
    const policies = made.template.findResources('AWS::IAM::Policy');
    const own = Object.entries(policies).filter(([id]) => id.includes('WatchdogRole'));
    const actions = own.flatMap(([, { Properties }]) =>
      (Properties.PolicyDocument.Statement as { Action: string | string[] }[]).flatMap(({ Action }) => Action),
    );
    expect([...new Set(actions)].toSorted()).toEqual([
      'ec2:DescribeSecurityGroups',
      'kms:Decrypt',
      'kms:DescribeKey',
      'kms:GenerateDataKey',
      'kms:GetPublicKey',
      'logs:CreateLogStream',
      'logs:PutLogEvents',
      'rds:DescribeAccountAttributes',
      'rds:DescribeDBClusterParameterGroups',
      'rds:DescribeDBClusterSnapshots',
      'rds:DescribeDBClusters',
      'rds:DescribeDBInstances',
      'rds:DescribeDBParameterGroups',
      'rds:DescribeDBSnapshots',
      'rds:DescribeDBSubnetGroups',
      'rds:DescribeOptionGroups',
      's3:AbortMultipartUpload',
      's3:GetLifecycleConfiguration',
      's3:GetObject',
      's3:GetObjectVersion',
      's3:ListBucket',
      's3:ListBucketVersions',
      's3:PutObject',
      'secretsmanager:DescribeSecret',
      'sns:ListSubscriptionsByTopic',
      'sns:Publish',
      'xray:PutTelemetryRecords',
      'xray:PutTraceSegments',
    ]);
    expect(JSON.stringify(own)).not.toContain('/runs/*');

    const statements: { Action: string | string[] }[] = own.flatMap(
      ([, each]) => each['Properties'].PolicyDocument.Statement,
    );
    const writes = statements.filter(({ Action }) => Action.includes('s3:PutObject'));
    expect(JSON.stringify(writes).match(/\/acme\/[^"]*/g)).toEqual(['/acme/canary/messages/*']);
  });

  test('it knows all three topics, and may list their subscriptions', () => {
    const topics = Object.keys(made.template.findResources('AWS::SNS::Topic')).map((Ref) => ({ Ref }));
    const toRef = (name: string) => topics.find(({ Ref }) => Ref.includes(name));
    const Variables = { ALARM_TOPIC: toRef('All'), PAGER_TOPIC: toRef('Pages'), MESSAGE_TOPIC: toRef('Messages') };
    made.template.hasResourceProperties('AWS::Lambda::Function', { Environment: { Variables } });

    const statements = Object.values(made.template.findResources('AWS::IAM::Policy')).flatMap(
      (each) => each['Properties'].PolicyDocument.Statement,
    );
    const listing = statements.filter(({ Action }) => Action.includes('sns:ListSubscriptionsByTopic'));
    expect(listing.flatMap(({ Resource }) => Resource)).toEqual(expect.arrayContaining(Object.values(Variables)));
  });

  test('the addresses of `notify.emails` are subscribed to its messages, which no alarm uses', () => {
    const Subscription = [{ Protocol: 'email', Endpoint: 'ops@example.com' }];
    const [topic = '', ...others] = Object.keys(
      made.template.findResources('AWS::SNS::Topic', { Properties: { Subscription } }),
    );

    expect([topic, others]).toEqual([expect.stringContaining('Messages'), []]);
    expect(JSON.stringify(made.template.findResources('AWS::CloudWatch::Alarm'))).not.toContain(topic);
  });
});

test('the CloudWatch dashboard graphs metrics per node, and has links to the alarms’ runbooks', () => {
  const [{ Properties: dashboard } = { Properties: {} }] = Object.values(
    made.template.findResources('AWS::CloudWatch::Dashboard'),
  );
  const body = JSON.stringify(dashboard['DashboardBody']);
  expect(dashboard['DashboardName']).toBe('ledgerhold-acme');
  expect(body).toContain('{Ledgerhold,network,node,component}');
  expect(body.replaceAll('\\', '')).toContain('MetricName="ConsensusStalls"');
  expect(awsAlarms.filter((name) => !body.includes(getRunbookPath(name)))).toEqual([]);
});
