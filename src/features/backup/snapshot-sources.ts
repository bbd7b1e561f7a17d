import type { SetNode } from '#config/nodes.ts';
import { getQuiesceStatus } from '#config/sections/topology.ts';
import { NotSupportedYet } from '../shared/config.ts';
import type { PreparedNode } from '../shared/nodes.ts';

/** A component that is captured by an RDS snapshot, with the instance or cluster that the config names. */
export interface SnapshotSource {
  readonly component: string;
  readonly kind: 'instance' | 'cluster';
  readonly id: string;
}

export const listSnapshotSources = ({ components }: SetNode): SnapshotSource[] =>
  Object.entries(components).flatMap(([component, { rds, rdsCluster }]): SnapshotSource[] => {
    if (rds !== undefined) return [{ component, kind: 'instance', id: rds }];
    return rdsCluster === undefined ? [] : [{ component, kind: 'cluster', id: rdsCluster }];
  });

/** Describes, for display, the AWS call that takes the snapshot. */
export const describeRdsSnapshotCall = ({ kind, id }: SnapshotSource): string =>
  kind === 'instance' ? `rds:CreateDBSnapshot of ${id}` : `rds:CreateDBClusterSnapshot of ${id}`;

/**
 * Throws `NotSupportedYet` if this machine cannot capture a node that has databases in RDS. It takes snapshots only if
 * it can stop the writers, and never during an import.
 */
export function assertLocalCaptureSupported({ node }: PreparedNode, isImport = false): void {
  const [first] = listSnapshotSources(node);
  const quiesceSupport = getQuiesceStatus(node);
  if (first === undefined || (quiesceSupport === 'yes' && !isImport)) return;
  throw new NotSupportedYet(
    `${first.component} of ${node.name} is in RDS (${first.id}), and only the deployed workflow takes snapshots`,
    quiesceSupport === 'possible'
      ? 'Deploy the stack and start its state machine. On this machine, stop the writers with `quiesce`, or use a dump, with postgres: { url: … }.'
      : 'Deploy the stack and start its state machine, or use a dump on this machine, with postgres: { url: … }.',
  );
}
