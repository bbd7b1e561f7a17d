import { Annotations, Aws, Stack } from 'aws-cdk-lib';
import type { PolicyStatement } from 'aws-cdk-lib/aws-iam';
import type { IKey } from 'aws-cdk-lib/aws-kms';
import type { IBucket } from 'aws-cdk-lib/aws-s3';
import type { Construct } from 'constructs';
import { getRegionPartition } from '#core/aws/partitions.ts';

/** CDK drops a statement for an imported resource in silence. This prints it, with a word for each unknown value. */
export function addToPolicyOrWarn(scope: Construct, id: string, to: IBucket | IKey, statement: PolicyStatement): void {
  if (to.addToResourcePolicy(statement).statementAdded) return;
  const written = statement.toStatementJson();
  const json = JSON.stringify({ ...written, Principal: Stack.of(scope).resolve(written.Principal) })
    .replaceAll(Aws.PARTITION, getRegionPartition(Stack.of(scope).region))
    .replaceAll(Aws.ACCOUNT_ID, 'ACCOUNT')
    .replaceAll(/\$\{Token\[.*?]}/g, 'YOUR-VALUE');
  Annotations.of(scope).addWarningV2(id, `${to.node.path} is imported, so add this to its policy yourself: ${json}`);
}
