import { CfnDeletionPolicy, type CfnResource } from 'aws-cdk-lib';
import type { Construct } from 'constructs';

const REMEDY =
  "Keep its removal policy. Give `RemovalPolicies.of(…).destroy()` the option `excludeResourceTypes: ['AWS::KMS::Key', 'AWS::S3::Bucket', 'AWS::SecretsManager::Secret']`, or apply it only to your own constructs.";

/** Fails the synthesis if the app, or an aspect of it, lets CloudFormation delete this resource. */
export function requireRetention({ node }: Construct): void {
  node.addValidation({
    validate: () => {
      const { deletionPolicy, updateReplacePolicy } = (node.defaultChild as CfnResource).cfnOptions;
      if (![deletionPolicy, updateReplacePolicy].includes(CfnDeletionPolicy.DELETE)) return [];
      return [`${node.path} would be deleted with its stack, but it must stay with the backups. ${REMEDY}`];
    },
  });
}
