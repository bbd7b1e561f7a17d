import { getSnapshotRetention, listRdsNodes, toSnapshotLimits } from '#config/aws/snapshots.ts';
import { listChainCompanionNodes } from '#config/chain/payloads.ts';
import type { SetNode } from '#config/nodes.ts';
import { isSetNode } from '#config/order.ts';
import type { Config } from '#config/schema.ts';
import {
  computeSnapshotBudgets,
  describeBudgetOverrun,
  findQuotaRequest,
  type QuotaRequest,
  type SnapshotBudget,
  type SnapshotLimits,
} from '#core/retention/snapshot-budget.ts';
import type { RetentionPolicy } from '#core/sets/retention-policy.ts';
import { listSnapshotSources } from './snapshot-sources.ts';

/** A snapshot budget, with the problem and remedy if it will be exceeded. */
export interface CheckedBudget extends SnapshotBudget {
  readonly overrun?: { readonly text: string; readonly remedy: string };
  readonly request?: QuotaRequest;
}

/**
 * Returns a node's own retention, or else the network's. Without either, only nodes with RDS snapshots get a default, because
 * AWS limits the number of snapshots.
 */
export function getNodeRetention(config: Config, node: SetNode): RetentionPolicy {
  if (node.retention !== undefined) return node.retention;
  return (listSnapshotSources(node).length > 0 ? getSnapshotRetention(config) : config.retention) ?? {};
}

const findSetNode = (config: Config, name: string): SetNode | undefined =>
  [...config.nodes.filter(isSetNode), ...listChainCompanionNodes(config)].find((each) => each.name === name);

export const hasOwnRetention = (config: Config, name: string): boolean =>
  findSetNode(config, name)?.retention !== undefined;

/** Like `getNodeRetention`, by name. A node that has left the config has the network's. */
export function findRetentionPolicy(config: Config, name: string): RetentionPolicy {
  const node = findSetNode(config, name);
  return node === undefined ? (config.retention ?? {}) : getNodeRetention(config, node);
}

/** Computes how many RDS snapshots the deployed network needs. Empty if no node has a database in RDS. */
export function computeRdsSnapshotBudgets(
  config: Config,
  limits: SnapshotLimits = toSnapshotLimits(config.aws?.snapshotQuota),
): CheckedBudget[] {
  const nodes = listRdsNodes(config);
  const region = config.aws?.region;

  return computeSnapshotBudgets(nodes, getSnapshotRetention(config), limits).map((budget) => {
    const request = findQuotaRequest(budget, region);
    const checked = request === undefined ? budget : { ...budget, request };
    return budget.failsOnDay === undefined
      ? checked
      : { ...checked, overrun: describeBudgetOverrun(budget, nodes, limits, region) };
  });
}
