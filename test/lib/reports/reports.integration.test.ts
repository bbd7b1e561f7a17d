import { expect, test } from '@jest/globals';
import { App, Stack } from 'aws-cdk-lib';
import { Match, Template } from 'aws-cdk-lib/assertions';
import { Config } from '#config/schema.ts';
import { Ledgerhold } from '#lib/cdk.ts';
import { createSecondVaultStack } from '#lib/copies/second-vault-stack.ts';
import { createParts } from '#lib/stacks/parts.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';
import { listResources } from '../../support/deployment/resources.ts';
import { ACCOUNT, createIamSimulator, REGION } from '../../support/iam.ts';

function createStacks(reports?: object) {
  const app = new App({ context: { [UNBUNDLED]: true } });
  const config = Config.parse({
    network: 'acme',
    vault: { folder: 'v' },
    secondVault: { s3: { bucket: 'second', account: '222222222222', region: 'eu-west-1' } },
    encryption: 'none',
    signing: { kms: 'k' },
    timeZone: 'Europe/Zurich',
    aws: { account: ACCOUNT, region: REGION, reports },
    nodes: [
      {
        name: 'consortium',
        protocol: 'ethereum',
        client: 'besu',
        monitor: { rpc: 'https://monitor.invalid' },
        validators: [{ name: 'bank-a', rpc: 'https://bank-a.invalid' }],
      },
    ],
  });
  // In the vault's own stack, because the simulator does not resolve the exports of another.
  const main = new Stack(app, 'Main', { env: { account: ACCOUNT, region: REGION } });
  createParts(config, { place: ({ id }) => [main, id] });
  const stack = main.node.tryFindChild('Reports') && main;
  const second = createSecondVaultStack(app, config);
  return { app, stack, secondPolicies: JSON.stringify(second && Template.fromStack(second).toJSON()) };
}

test('without `aws.reports`, no compliance report stack or off-site access for reports is created', () => {
  const { stack, secondPolicies } = createStacks();
  expect([stack, secondPolicies.includes('_Report')]).toEqual([undefined, false]);
});

test('the construct takes `aws.reports` in `settings`, and gives the Lambda 15 minutes', () => {
  const app = new App({ context: { [UNBUNDLED]: true } });
  new Ledgerhold(new Stack(app, 'Mine', { env: { account: ACCOUNT, region: REGION } }), 'Backup', {
    network: 'acme',
    nodes: [{ name: 'one', protocol: 'canton', settings: { components: { participant: { rds: 'one' } } } }],
    settings: { aws: { reports: { every: 'month' } } },
  });
  const resources = listResources(app).filter(({ path }) => path.includes('/Reports/'));
  const find = (kind: string) => resources.find(({ type }) => type.endsWith(kind))?.properties;
  expect(find('::Schedule')).toMatchObject({ ScheduleExpression: 'cron(0 7 1 * ? *)' });
  expect(find('::Function')).toMatchObject({ Timeout: 900 });
});

test('the report Lambda may only write reports and read backup metadata', async () => {
  const { app, stack, secondPolicies } = createStacks({ every: 'quarter' });
  if (stack === undefined) throw new Error('there is no stack');
  Template.fromStack(stack).hasResourceProperties('AWS::Scheduler::Schedule', {
    ScheduleExpression: 'cron(0 7 1 1,4,7,10 ? *)',
    ScheduleExpressionTimezone: 'Europe/Zurich',
    Target: Match.objectLike({ Input: '{"last":"quarter"}' }),
  });
  const iam = createIamSimulator(app);
  const first = 'arn:aws:s3:::Storage-Vault/acme';
  const second = 'arn:aws:s3:::second';
  const context = { 's3:if-none-match': '*', 's3:ObjectCreationOperation': 'true' };
  for (const [action, resource, isAllowed] of [
    ['s3:PutObject', `${first}/reports/report-1.html`, true],
    ['s3:PutObjectRetention', `${first}/reports/report-1.html`, true],
    ['s3:GetObject', `${first}/sets/a/manifests/00000001.json`, true],
    ['s3:GetObject', `${second}/sets/a/manifests/00000001.json`, true],
    ['s3:PutObject', `${first}/sets/a/manifests/00000001.json`, false],
    ['s3:DeleteObject', `${first}/reports/report-1.html`, false],
    ['s3:GetObject', `${first}/sets/a/runs/s/1/identities.json.kms`, false],
    ['s3:GetObject', `${second}/chain/a/s-block-0-9.rlp`, false],
    ['s3:PutObject', `${second}/reports/report-1.html`, false],
    ['rds:DescribeDBSnapshots', `arn:aws:rds:${REGION}:${ACCOUNT}:snapshot:any`, true],
    ['rds:DescribeDBClusterSnapshots', `arn:aws:rds:${REGION}:${ACCOUNT}:cluster-snapshot:any`, true],
    ['kms:Decrypt', `arn:aws:kms:${REGION}:${ACCOUNT}:key/Storage-EnvelopeKey`, false],
  ] as const) {
    const account = resource.startsWith(second) ? '222222222222' : ACCOUNT;
    const call = {
      role: 'Reports/WriteReport',
      action,
      resource,
      account,
      ...(action === 's3:PutObject' && { context }),
    };
    expect([action, resource, await iam(call)]).toEqual([action, resource, isAllowed]);
  }
  expect(secondPolicies).toContain(':role/ledgerhold-acme_Report');
});

test('an alarm notifies when all three attempts at a report have failed', () => {
  const { stack } = createStacks({ every: 'month' });
  if (stack === undefined) throw new Error('there is no stack');
  const template = Template.fromStack(stack);

  template.hasResourceProperties('AWS::CloudWatch::Alarm', {
    AlarmName: 'ledgerhold-acme_REPORT_FAILED',
    Namespace: 'AWS/Lambda',
    MetricName: 'Errors',
    Dimensions: [{ Name: 'FunctionName', Value: { Ref: Match.stringLikeRegexp('WriteReport') } }],
    Statistic: 'Sum',
    Threshold: 2,
    ComparisonOperator: 'GreaterThanThreshold',
    AlarmActions: [Match.anyValue()],
  });
  // The threshold relies on Lambda's default of two retries.
  expect(JSON.stringify(template.findResources('AWS::Lambda::EventInvokeConfig'))).not.toContain('WriteReport');
});
