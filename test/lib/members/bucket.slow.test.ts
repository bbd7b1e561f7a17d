import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from '@jest/globals';
import { App, Stack, Validations } from 'aws-cdk-lib';
import { Template } from 'aws-cdk-lib/assertions';
import { Bucket } from 'aws-cdk-lib/aws-s3';
import { AwsSolutionsChecks } from 'cdk-nag';
import { buildMemberCloudFormation, MemberBucketSpec } from '#core/members/template.ts';
import { MemberBucket } from '#lib/members/bucket.ts';
import type { MemberBucketProps } from '#lib/members/bucket-props.ts';
import { BUCKET, KEY, OPERATOR } from '../../support/members/iam.ts';
import { indexResourcesByType } from '../../support/members/templates.ts';

const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-member-'));
afterAll(() => rmSync(folder, { recursive: true }));

const plain: MemberBucketProps = { network: 'acme', member: 'bank-c', operatorAccount: OPERATOR };
const VARIANTS: readonly (readonly [string, MemberBucketProps])[] = [
  ['default options', plain],
  ['a new key, a lock and reads', { ...plain, key: 'new', lock: { mode: 'COMPLIANCE', days: 365 }, reads: true }],
  ['an existing key', { ...plain, key: KEY, lock: { mode: 'GOVERNANCE', days: 1 } }],
  ['an alarm by email', { ...plain, alarm: { notify: 'ops@example.com' } }],
  ['an alarm to a topic', { ...plain, alarm: { notify: 'arn:aws:sns:eu-west-1:222222222222:ops', hours: 9 } }],
  ['a custom name', { ...plain, bucket: 'bank-c-ledger' }],
  ['a custom account-regional name', { ...plain, bucket: BUCKET.replace('ledgerhold', 'mine') }],
];

/** Principals, actions and resources may stand alone or in a list, and statements in any order of their parts. */
function plainly(value: unknown): unknown {
  if (Array.isArray(value)) return value.length === 1 ? plainly(value[0]) : value.map(plainly);
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, plainly(each)]));
}
const resources = (template: unknown) =>
  plainly(indexResourcesByType(template as Parameters<typeof indexResourcesByType>[0]));

describe('a member’s bucket', () => {
  test.each(VARIANTS)(
    'the CDK construct and CloudFormation template for a consortium member’s bucket match, with %s',
    (_what, props) => {
      const stack = new Stack(new App(), 'Member');
      new MemberBucket(stack, 'Destination', props);
      const printed = resources(buildMemberCloudFormation(MemberBucketSpec.parse(props)));
      expect(resources(Template.fromStack(stack).toJSON())).toEqual(printed);
    },
  );

  test('a consortium member’s bucket is private and versioned, and outlives its stack', () => {
    expect(resources(buildMemberCloudFormation(MemberBucketSpec.parse(plain)))).toMatchObject({
      'AWS::S3::Bucket': {
        DeletionPolicy: 'RetainExceptOnCreate',
        UpdateReplacePolicy: 'Retain',
        Properties: {
          BucketNamePrefix: 'ledgerhold-acme-bank-c',
          VersioningConfiguration: { Status: 'Enabled' },
          OwnershipControls: { Rules: { ObjectOwnership: 'BucketOwnerEnforced' } },
        },
      },
    });
  });

  test('a member’s bucket name fits S3’s limit for any network and member name', () => {
    const long = { ...plain, network: 'n'.repeat(40), member: 'm'.repeat(40) };
    const [, prefix] =
      /"BucketNamePrefix":"(.*?)"/.exec(JSON.stringify(buildMemberCloudFormation(MemberBucketSpec.parse(long)))) ?? [];
    expect(prefix).toHaveLength(32);
    expect(`${prefix}-111111111111-ap-northeast-1-an`.length).toBeLessThanOrEqual(63);
    // A cut right behind a hyphen would leave two.
    const cut = MemberBucketSpec.parse({ ...plain, network: 'n'.repeat(20), member: 'bank' });
    expect(JSON.stringify(buildMemberCloudFormation(cut))).toContain(`"ledgerhold-${'n'.repeat(20)}"`);
  });

  test('a consortium member’s bucket construct exposes a policy statement for its KMS key', () => {
    const { keyStatement } = new MemberBucket(new Stack(), 'Destination', { ...plain, key: KEY });
    expect(keyStatement.toStatementJson()).toMatchObject({ Action: ['kms:GenerateDataKey', 'kms:Decrypt'] });
  });

  test('the member bucket construct refuses malformed props', () => {
    expect(() => new MemberBucket(new Stack(), 'A', { ...plain, operatorAccount: '1111' })).toThrow('12 digits');
    expect(() => new MemberBucket(new Stack(), 'B', { ...plain, member: 'bank*' })).toThrow();
    expect(() => new MemberBucket(new Stack(), 'C', { ...plain, key: 'alias/mine' })).toThrow('full ARN');
  });

  test.each(VARIANTS)(
    'a consortium member’s bucket with %s passes the AWS security linter (cdk-nag)',
    (_what, props) => {
      expect(synth((stack) => new MemberBucket(stack, 'Destination', props))).not.toThrow();
    },
  );

  test('the security linter used on members’ buckets (cdk-nag) does reject an insecure S3 bucket', () => {
    expect(synth((stack) => new Bucket(stack, 'Destination'))).toThrow('AwsSolutions-S10');
  });
});

function synth(fill: (stack: Stack) => void): () => void {
  const app = new App({ outdir: mkdtempSync(join(folder, 'nag-')) });
  fill(new Stack(app, 'Member'));
  Validations.of(app).addPlugins(new AwsSolutionsChecks(app));
  return () => app.synth();
}
