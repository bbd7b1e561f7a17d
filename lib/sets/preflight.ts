import { Duration } from 'aws-cdk-lib';
import type { Role } from 'aws-cdk-lib/aws-iam';
import type { Construct } from 'constructs';
import { type CaptureSources, listRdsSources } from '#core/aws/capture-sources.ts';
import { preflight, type SnapshotsByNode } from '#lambdas/preflight/contract.ts';
import { addRolePermission } from '../permissions/grants.ts';
import { allowDescribingSources, buildRdsArns, hasDatabases } from '../permissions/rds-permissions.ts';
import { StepLambda } from '../steps/step-lambda.ts';

export interface PreflightProps {
  readonly network: string;
  readonly captures: CaptureSources;
}

export class Preflight extends StepLambda<typeof preflight> {
  constructor(scope: Construct, props: PreflightProps) {
    const { captures } = props;
    const snapshots = getSnapshotSourcesByNode(captures);
    super(scope, 'Preflight', {
      step: preflight,
      // At most 32 databases. Each needs about three calls of 0.1 s, with up to three tries.
      timeout: Duration.minutes(5),
      environment: { SNAPSHOTS: JSON.stringify(snapshots) },
      grant: (role) => allowPreflight(role, props),
    });
  }
}

/** Allows looking whether the snapshots of a run can be taken. */
export function allowPreflight(role: Role, { network, captures }: PreflightProps): void {
  const resources = buildRdsArns(role, network, captures);
  allowDescribingSources(role, resources);
  addRolePermission(role, {
    because: 'It reads how many manual snapshots the account has and may have. RDS has no narrower resource.',
    actions: ['rds:DescribeAccountAttributes'],
    resources: hasDatabases(resources) ? ['*'] : [],
  });
}

/** The databases of each node that are captured as snapshots. Nodes without any are left out. */
export function getSnapshotSourcesByNode(captures: CaptureSources): SnapshotsByNode {
  const snapshots: SnapshotsByNode = {};
  for (const [node, components] of Object.entries(captures)) {
    const sources = listRdsSources(components);
    if (sources.length > 0) snapshots[node] = sources;
  }
  return snapshots;
}
