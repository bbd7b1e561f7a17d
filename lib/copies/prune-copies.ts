import { Duration, Stack } from 'aws-cdk-lib';
import type { Role } from 'aws-cdk-lib/aws-iam';
import type { Construct } from 'constructs';
import { type CopyRetention, pruneCopies } from '../../lambdas/prune-copies/contract.ts';
import { getSnapshotCopyPattern } from '../../src/core/deployed-names.ts';
import { TAG } from '../../src/core/snapshots/snapshots.ts';
import { addRolePermission } from '../grants.ts';
import { scheduleHourlyCall } from '../schedule-starts.ts';
import { StepLambda } from '../step-lambda.ts';

/**
 * Deletes expired copies of snapshots every hour. It belongs to the second vault's stack, so the first account can
 * neither call it nor change its policy.
 */
export class PruneCopies extends StepLambda<typeof pruneCopies> {
  constructor(scope: Construct, network: string, policy: CopyRetention) {
    super(scope, 'PruneCopies', {
      step: pruneCopies,
      timeout: Duration.minutes(5),
      environment: { NETWORK: network, RETENTION: JSON.stringify(policy) },
      grant: (role) => allowDeletingCopies(role, network),
    });
    scheduleHourlyCall(this, 'lambda:InvokeFunction', this.lambda.functionArn, {
      description: `Ledgerhold: retention of the snapshot copies of ${network}`,
      because: 'The schedule starts the retention of copies.',
    });
  }
}

function allowDeletingCopies(role: Role, network: string): void {
  const { partition, region, account } = Stack.of(role);
  const buildArn = (kind: string, name: string) => `arn:${partition}:rds:${region}:${account}:${kind}:${name}`;
  addRolePermission(role, {
    because: 'It finds the network’s copies among all manual snapshots, because RDS cannot filter by tag or prefix.',
    actions: ['rds:DescribeDBSnapshots', 'rds:DescribeDBClusterSnapshots'],
    resources: ['db', 'snapshot', 'cluster', 'cluster-snapshot'].map((kind) => buildArn(kind, '*')),
  });
  addRolePermission(role, {
    because: 'It deletes expired copies, only those with our name and this network’s tag.',
    actions: ['rds:DeleteDBSnapshot', 'rds:DeleteDBClusterSnapshot'],
    resources: ['snapshot', 'cluster-snapshot'].map((kind) => buildArn(kind, getSnapshotCopyPattern(network))),
    conditions: { StringEquals: { [`aws:ResourceTag/${TAG.network}`]: network } },
  });
}
