import { expect, test } from '@jest/globals';
import { App, Stack } from 'aws-cdk-lib';
import { Template } from 'aws-cdk-lib/assertions';
import { Config } from '#config/schema.ts';
import { createParts } from '#lib/stacks/parts.ts';
import { UNBUNDLED } from '#lib/steps/step-lambda.ts';
import { ACCOUNT, REGION } from '../../support/iam.ts';

function synthesize(retention: object, objectLock?: object) {
  const config = Config.parse({
    network: 'acme',
    vault: { folder: 'v' },
    encryption: 'none',
    signing: { kms: 'k' },
    aws: { account: ACCOUNT, region: REGION, reports: { every: 'month' }, objectLock },
    retention,
    nodes: [{ name: 'bank', protocol: 'canton', retention: { daily: 7 }, components: { participant: { rds: 'db' } } }],
  });
  const env = { account: ACCOUNT, region: REGION };
  const stack = new Stack(new App({ context: { [UNBUNDLED]: true } }), 'Main', { env });
  createParts(config, { place: ({ id }) => [stack, id] });
  const template = Template.fromStack(stack);
  const policies = Object.entries(template.findResources('AWS::IAM::Policy'));
  return {
    alarms: Object.keys(
      template.findResources('AWS::CloudWatch::Alarm', { Properties: { MetricName: 'HistoryGaps' } }),
    ),
    reportPolicy: JSON.stringify(policies.filter(([id]) => id.includes('WriteReport'))),
  };
}

test('only a policy with history gets the alarm for gaps, and only renewed locks let the report ask for them', () => {
  expect(synthesize({ daily: 7 }, { renew: false })).toEqual({
    alarms: [],
    reportPolicy: expect.not.stringContaining('GetObjectRetention'),
  });
  expect(synthesize({ daily: 7, history: 'forever' }, { renew: true })).toEqual({
    alarms: [expect.any(String)],
    reportPolicy: expect.stringContaining('s3:GetObjectRetention'),
  });
});
