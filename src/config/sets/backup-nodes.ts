import type { NetworkName } from '#core/names.ts';
import type { Mode } from '#core/replication/posture.ts';
import type { RunRequest } from '#core/sets/run.ts';
import { getSetLedger } from '#protocols/registry.ts';
import type { SetNode } from '../nodes.ts';
import { getComponents, isSetNode, toRunComponent } from '../order.ts';
import type { Config } from '../schema.ts';
import { getIntervalSeconds } from './every.ts';

/** A node whose runs are started by a schedule. */
export interface BackupNode {
  /** The parts that all runs of the node have in common. */
  readonly run: Omit<RunRequest, 'slot' | 'reason'>;
  /** Time between two runs. `src/core/time/cron.ts` says which values EventBridge supports. */
  readonly everySeconds: number;
  readonly at?: string;
  /** Whether the schedule is on. A person can start a run in any case. */
  readonly enabled: boolean;
  readonly mutedCounterparties?: string[];
  /** Set if its dump tasks look for databases with keys that no backup takes: those that need none. */
  readonly ignoredDatabases?: string[];
  /** The declared replication mode of each component's RDS database, by component name. */
  readonly replication?: Readonly<Record<string, Mode>>;
  /** ARNs of the secrets from which a restore sets passwords. */
  readonly masterSecrets?: readonly string[];
}

/** Snapshots take minutes. Two polls a minute are enough, and cost about a cent a month. */
const POLL_SECONDS = 30;

/** The nodes that the backup workflow captures, in the order of the config. */
export const getBackupNodes = ({ network, nodes }: Config): BackupNode[] =>
  nodes.filter(isSetNode).map((node) => toBackupNode(network, node));

function toBackupNode(network: NetworkName, node: SetNode): BackupNode {
  const components = getComponents(node, []).map(toRunComponent);
  const masterSecrets = Object.values(node.components).flatMap(({ masterSecret }) => masterSecret ?? []);
  const mutedCounterparties = getSetLedger(node.protocol).listMutedCounterparties?.(node) ?? [];
  return {
    run: {
      network,
      node: node.name,
      protocol: node.protocol,
      components,
      pollSeconds: POLL_SECONDS,
      maxSpreadSeconds: node.maxSpread,
      ...(node.retention && { hasOwnRetention: true }),
    },
    everySeconds: getIntervalSeconds(node),
    ...(node.at !== undefined && { at: node.at }),
    enabled: node.enabled,
    ...(masterSecrets.length > 0 && { masterSecrets }),
    ...getReplicationModes(node),
    ...(mutedCounterparties.length > 0 && { mutedCounterparties }),
    ...getIgnoredDatabases(node),
  };
}

function getReplicationModes({ components }: SetNode): Pick<BackupNode, 'replication'> {
  const declared = Object.entries(components).flatMap(([component, { rds, rdsCluster, replication }]) => {
    const mode = (rds ?? rdsCluster) === undefined ? undefined : replication?.mode;
    return mode === undefined ? [] : [[component, mode] as const];
  });
  return declared.length === 0 ? {} : { replication: Object.fromEntries(declared) };
}

function getIgnoredDatabases(node: SetNode): Pick<BackupNode, 'ignoredDatabases'> {
  const ledger = getSetLedger(node.protocol);
  if (node.fargate === undefined || ledger.listIgnoredDatabases === undefined) return {};
  return { ignoredDatabases: [...(ledger.listIgnoredDatabases(node) ?? [])] };
}
