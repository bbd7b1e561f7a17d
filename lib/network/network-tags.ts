import { Tags } from 'aws-cdk-lib';
import { CfnRole } from 'aws-cdk-lib/aws-iam';
import type { Construct } from 'constructs';

/** Lower than that of `aws.tags` and of an app's own tags, so that in a user's stack these keep their values. */
const LOW_PRIORITY = 80;

/**
 * Adds the tags by which a teardown finds what the stacks of a network have left.
 *
 * Roles get a key with our prefix instead. IAM refuses a role with both `network` and `Network`, and CloudFormation
 * gives a role the tags of `cdk deploy --tags`, which a synthesis cannot see.
 */
export function addNetworkTags(scope: Construct, network: string, priority = LOW_PRIORITY): void {
  const roles = [CfnRole.CFN_RESOURCE_TYPE_NAME];
  const tags = Tags.of(scope);

  tags.add('network', network, { priority, excludeResourceTypes: roles });
  tags.add('managed-by', 'ledgerhold', { priority, excludeResourceTypes: roles });
  tags.add('ledgerhold:network', network, { priority, includeResourceTypes: roles });
}
