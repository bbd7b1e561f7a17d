import { Tags } from 'aws-cdk-lib';
import type { Construct } from 'constructs';

/** Lower than that of `aws.tags` and of an app's own tags, so that these keep their values. */
const PRIORITY = 80;

/** The tags by which a teardown finds what the stacks of a network have left. */
export const getNetworkTags = (network: string): Record<string, string> => ({ network, 'managed-by': 'ledgerhold' });

/** For our constructs in a stack of the user's app. */
export function addNetworkTags(scope: Construct, network: string): void {
  for (const [key, value] of Object.entries(getNetworkTags(network)))
    Tags.of(scope).add(key, value, { priority: PRIORITY });
}
