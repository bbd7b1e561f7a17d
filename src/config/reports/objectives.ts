import type { NodeObjectives } from '#core/reports/report.ts';
import { getSetLedger } from '#protocols/registry.ts';
import type { AnyNode } from '../nodes.ts';
import { isSetNode } from '../order.ts';
import type { Config } from '../schema.ts';

/** Each of a node's own objectives replaces the network's. Undefined if it has none, as an archive never has. */
export function getObjectives(config: Config, node: AnyNode): NodeObjectives | undefined {
  if ((config.objectives ?? node.objectives) === undefined || 'archiveOf' in node) return undefined;
  return { ...config.objectives, ...node.objectives, ...(isCopiedContinuously(node) && { isContinuous: true }) };
}

function isCopiedContinuously(node: AnyNode): boolean {
  if (!isSetNode(node)) return false;
  const hasLog = Object.values(node.components).some(
    ({ rds, rdsCluster, postgres }) => (rds ?? rdsCluster ?? postgres?.pgbackrest) !== undefined,
  );
  return hasLog || getSetLedger(node.protocol).getReplicationFolder?.(node) !== undefined;
}
