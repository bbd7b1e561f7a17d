import { describe, expect, test } from '@jest/globals';
import { getRegionPartition, KEY_ARN, parseArnPartition } from '#core/aws/partitions.ts';
import { validateSubmittedBucket } from '#core/members/bucket-names.ts';
import { buildMemberBucketPolicy, buildMemberKeyPolicy } from '#core/members/policy.ts';
import { buildMemberCloudFormation } from '#core/members/template.ts';
import { NetworkName } from '#core/names.ts';

/** `regionRegex` of each partition in the AWS SDK, by an example. */
test.each([
  ['eu-central-1', 'aws'],
  ['ap-southeast-5', 'aws'],
  ['mx-central-1', 'aws'],
  ['il-central-1', 'aws'],
  ['cn-north-1', 'aws-cn'],
  ['us-gov-west-1', 'aws-us-gov'],
  ['eusc-de-east-1', 'aws-eusc'],
  ['us-iso-east-1', 'aws-iso'],
  ['us-isob-east-1', 'aws-iso-b'],
  ['eu-isoe-west-1', 'aws-iso-e'],
])('the Region %s is in the AWS partition %s', (region, partition) => {
  expect(getRegionPartition(region)).toBe(partition);
  expect(parseArnPartition(`arn:${partition}:s3:::a`)).toBe(partition);
  expect(KEY_ARN.exec(`arn:${partition}:kms:${region}:111111111111:key/1-a`)?.groups).toMatchObject({ region });
});

const spec = {
  network: NetworkName.parse('acme'),
  member: NetworkName.parse('bank-a'),
  operatorAccount: '999999999999',
};

describe('a member of a network in GovCloud', () => {
  const access = { ...spec, bucket: 'bank-a', partition: 'aws-us-gov' };

  test('a consortium member in GovCloud gets policies with no ARN of another AWS partition', () => {
    const place = { account: '111111111111', region: 'us-gov-west-1' };
    const text = JSON.stringify([buildMemberBucketPolicy(access), buildMemberKeyPolicy(access, place)]);
    expect(new Set(text.match(/arn:[a-z-]+/g))).toEqual(new Set(['arn:aws-us-gov']));
  });

  test('a consortium member in GovCloud may register buckets only in GovCloud', () => {
    const claim = { bucket: 'bank-a', account: '111111111111', partition: 'aws-us-gov' };
    expect(validateSubmittedBucket({ ...claim, region: 'us-gov-east-1' })).toEqual([]);
    expect(validateSubmittedBucket({ ...claim, region: 'us-east-1' })).toMatchObject([{ name: 'OUT_OF_REACH' }]);
  });
});

test('a CloudFormation template works in every AWS partition', () => {
  expect(JSON.stringify(buildMemberCloudFormation({ ...spec, key: 'new' }))).not.toContain('arn:aws:');
});
