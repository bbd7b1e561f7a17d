import type { SetNode } from '../../config/nodes.ts';
import { getQuiesceSupport } from '../../config/topology.ts';
import { NotSupportedYet } from '../shared/config.ts';
import type { PreparedNode } from '../shared/nodes.ts';

/** A component that is captured by a snapshot, and its place as in the config. */
export interface SnapshotSource {
  readonly component: string;
  readonly kind: 'instance' | 'cluster';
  readonly id: string;
}

export const snapshotSources = ({ components }: SetNode): SnapshotSource[] =>
  Object.entries(components).flatMap(([component, { rds, rdsCluster }]): SnapshotSource[] => {
    if (rds !== undefined) return [{ component, kind: 'instance', id: rds }];
    return rdsCluster === undefined ? [] : [{ component, kind: 'cluster', id: rdsCluster }];
  });

/** The AWS call of a run, for people. */
export const snapshotCall = ({ kind, id }: SnapshotSource): string =>
  kind === 'instance' ? `rds:CreateDBSnapshot of ${id}` : `rds:CreateDBClusterSnapshot of ${id}`;

/**
 * Throws `NotSupportedYet` for a node with snapshots, unless its writers can be stopped: otherwise this machine takes none.
 * `isImport`: only dumps are taken.
 */
export function refuseSnapshots({ node }: PreparedNode, isImport = false): void {
  const [first] = snapshotSources(node);
  const oneMoment = getQuiesceSupport(node);
  if (first === undefined || (oneMoment === 'yes' && !isImport)) return;
  throw new NotSupportedYet(
    `${first.component} of ${node.name} is in RDS (${first.id}), and only the deployed workflow takes snapshots`,
    oneMoment === 'possible'
      ? 'Deploy the stack and start its state machine. On this machine, stop the writers with `quiesce`, or use a dump, with postgres: { url: … }.'
      : 'Deploy the stack and start its state machine, or use a dump on this machine, with postgres: { url: … }.',
  );
}
