import type { NetworkName } from '../core/names.ts';
import type { Mode } from '../core/replication/posture.ts';
import type { AskedRun } from '../core/sets/run.ts';
import { everySecondsOf } from './every.ts';
import type { SetNode } from './nodes.ts';
import { componentsOf, isSetNode, named } from './order.ts';
import type { Config } from './schema.ts';

/** A node whose runs are started by a schedule. */
export interface BackupNode {
  /** The parts that all runs of the node have in common. */
  readonly run: Omit<AskedRun, 'slot' | 'reason'>;
  /** Time between two runs. `src/core/cron.ts` says which values EventBridge supports. */
  readonly everySeconds: number;
  /** Whether the schedule is on. A person can start a run in any case. */
  readonly enabled: boolean;
  /** By component: how its database in RDS must replicate, where the config declares it. */
  readonly replication?: Readonly<Record<string, Mode>>;
}

/** Snapshots take minutes. Two polls a minute are enough, and cost about a cent a month. */
const POLL_SECONDS = 30;

/** The nodes that the backup workflow captures, in the order of the config. */
export const backupNodes = ({ network, nodes }: Config): BackupNode[] =>
  nodes.filter(isSetNode).map((node) => backupNode(network, node));

function backupNode(network: NetworkName, node: SetNode): BackupNode {
  const components = componentsOf(node, []).map(named);
  return {
    run: {
      network,
      node: node.name,
      protocol: node.protocol,
      components,
      pollSeconds: POLL_SECONDS,
      maxSpreadSeconds: node.maxSpread,
    },
    everySeconds: everySecondsOf(node),
    enabled: node.enabled,
    ...replicationOf(node),
  };
}

function replicationOf({ components }: SetNode): Pick<BackupNode, 'replication'> {
  const declared = Object.entries(components).flatMap(([component, { rds, rdsCluster, replication }]) => {
    const mode = (rds ?? rdsCluster) === undefined ? undefined : replication?.mode;
    return mode === undefined ? [] : [[component, mode] as const];
  });
  return declared.length === 0 ? {} : { replication: Object.fromEntries(declared) };
}
