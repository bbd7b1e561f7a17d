import { getHistoryUnit } from '#core/history/range.ts';
import type { ComponentConfig, SetNode } from '#protocols/schema/node-schema.ts';
import type { AnyNode } from '../nodes.ts';
import { isSetNode } from '../order.ts';
import type { Config } from '../schema.ts';
import type { PathProblem } from '../yaml/source-map.ts';

/** The participants and sequencers of a node. */
export const listHistoryComponents = (node: AnyNode): [string, ComponentConfig][] =>
  isSetNode(node) ? Object.entries(node.components).filter(([name, { role = name }]) => getHistoryUnit(role)) : [];

const isInRds = ({ rds, rdsCluster }: ComponentConfig): boolean => (rds ?? rdsCluster) !== undefined;

/** Where a node whose history is in snapshots can keep it instead. Undefined if it has none in snapshots. */
export function findHistoryAlternative(node: SetNode): string | undefined {
  if (Object.values(node.components).some(isInRds)) return '`history` in the node’s `archive.retention`';
  const isInVolume = listHistoryComponents(node).some(([, { postgres }]) => postgres?.volume !== undefined);
  return isInVolume ? 'dumps or pgBackRest' : undefined;
}

/** Refuses `retention.history` where it could not be kept, or would keep nothing. */
export const findHistoryProblems = ({ nodes, retention }: Config): PathProblem[] =>
  nodes.flatMap((node, index): PathProblem[] => {
    if (!isSetNode(node) || (node.retention ?? retention)?.history === undefined) return [];
    const isOwn = node.retention !== undefined;
    const path = [...(isOwn ? ['nodes', index] : []), 'retention', 'history'];
    if (listHistoryComponents(node).length === 0) {
      const message = `${node.name} has no participant or sequencer, whose history this keeps: remove it`;
      return isOwn ? [[path, message]] : [];
    }
    const alternative = findHistoryAlternative(node);
    if (alternative === undefined) return [];
    const remove = isOwn ? 'Remove this' : 'Give the node a `retention` of its own without `history`';
    const message = `${node.name} is backed up by snapshots, which cannot be read back, and years of them exceed the quota. ${remove}, and use ${alternative}`;
    return [[path, message]];
  });
