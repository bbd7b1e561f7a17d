import { AspectPriority, Aspects, Tags } from 'aws-cdk-lib';
import { CfnRole } from 'aws-cdk-lib/aws-iam';
import type { Construct } from 'constructs';

/** Lower than that of `aws.tags` and of an app's own tags, so that these keep their values. */
const PRIORITY = 80;

/** The tags by which a teardown finds what the stacks of a network have left. */
export const getNetworkTags = (network: string): Record<string, string> => ({ network, 'managed-by': 'ledgerhold' });

/** For our constructs in a stack of the user's app. */
export function addNetworkTags(scope: Construct, network: string): void {
  const tags = getNetworkTags(network);
  for (const [key, value] of Object.entries(tags)) Tags.of(scope).add(key, value, { priority: PRIORITY });

  // This priority runs after every aspect that adds a tag.
  const visit = (each: Construct) => each instanceof CfnRole && removeClashingTags(each, Object.keys(tags));
  Aspects.of(scope).add({ visit }, { priority: AspectPriority.READONLY });
}

/** IAM refuses a role with both `network` and `Network`. CloudFormation also gives a role the tags of its stack. */
function removeClashingTags(role: CfnRole, ownKeys: readonly string[]): void {
  for (const key of Object.keys({ ...role.stack.tags.tagValues(), ...role.tags.tagValues() })) {
    const own = key.toLowerCase();
    if (key !== own && ownKeys.includes(own)) role.tags.removeTag(own, PRIORITY);
  }
}
