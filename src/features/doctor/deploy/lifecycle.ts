import { toFailFinding, toWarnFinding } from '#core/checks/results.ts';
import { inspectBucketLifecycle } from '../../checks/aws/bucket.ts';
import type { DeployCheck } from './check.ts';

/** A stack leaves the rules of an adopted bucket as they are. */
export const lifecycleCheck: DeployCheck = {
  id: 'lifecycle',
  title: 'earlier vault’s lifecycle rules',
  run: async ({ config: { aws, network } }) => {
    if (aws?.retained?.bucket === undefined) return [];
    const { bucket } = aws.retained;
    const found = await inspectBucketLifecycle({ bucket, prefix: network, account: aws.account, region: aws.region });
    if (found !== undefined)
      return found.harms.map(({ text, remedy }) => toFailFinding('LIFECYCLE_RULE_HARMFUL', text, remedy));
    return [
      toWarnFinding(
        'LIFECYCLE_UNREAD',
        `not checked: the lifecycle rules of ${bucket}`,
        'It needs `s3:GetLifecycleConfiguration`.',
      ),
    ];
  },
};
