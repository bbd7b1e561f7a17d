import { ComponentName } from '#core/names.ts';
import { ASSUMED_TURN_SECONDS, type SharedServers } from '#core/snapshots/turns.ts';
import { formatSeconds } from '#core/time/format-seconds.ts';
import type { SetNode } from '../nodes.ts';
import { isSetNode } from '../order.ts';
import type { Config } from '../schema.ts';
import { getIntervalSeconds } from '../sets/every.ts';

const listPartsInRds = (node: SetNode) =>
  Object.entries(node.components)
    .filter(([, { rds, rdsCluster }]) => (rds ?? rdsCluster) !== undefined)
    .map(([name, { rds, rdsCluster }]) => ({
      node,
      component: ComponentName.parse(name),
      server: JSON.stringify({ rds, rdsCluster }),
    }));

/** For each instance or cluster that several enabled nodes use: those nodes, and their components on it. */
function groupBySharedServer(config: Config) {
  const all = config.nodes
    .filter(isSetNode)
    .filter(({ enabled }) => enabled)
    .flatMap(listPartsInRds);

  return [...Map.groupBy(all, ({ server }) => server).values()]
    .map((parts) => ({ parts, nodes: [...new Set(parts.map(({ node }) => node))] }))
    .filter(({ nodes }) => nodes.length > 1);
}

/** The shared servers that any of these nodes uses. */
export const listSharedServers = (config: Config, names: readonly string[]): SharedServers =>
  groupBySharedServer(config)
    .filter(({ nodes }) => nodes.some(({ name }) => names.includes(name)))
    .map(({ parts }) => parts.map(({ node, component }) => ({ node: node.name, component })));

/** By node: how long it may wait for the others on its most crowded server. */
export function estimateQueueSeconds(config: Config): ReadonlyMap<string, number> {
  const longest = new Map<string, number>();
  for (const { nodes } of groupBySharedServer(config)) {
    const seconds = (nodes.length - 1) * ASSUMED_TURN_SECONDS;
    for (const { name } of nodes) longest.set(name, Math.max(seconds, longest.get(name) ?? 0));
  }
  return longest;
}

const ALTERNATIVE =
  'move some of them to another server, or back them up as dumps (`postgres` with `fargate`), which need no turns';

/** Describes each server whose nodes cannot all have their turn in time. Its name may be a token, so a node stands for it. */
export function describeCrowdedServers(config: Config): { message: string; remedy: string }[] {
  return groupBySharedServer(config).flatMap(({ parts: [first], nodes }) => {
    const roundSeconds = nodes.length * ASSUMED_TURN_SECONDS;
    const round = formatSeconds(roundSeconds);
    const facts = `${nodes.length} nodes share the server of ${first?.node.name}/${first?.component}, and RDS takes one snapshot of it at a time. At ${formatSeconds(ASSUMED_TURN_SECONDS)} each, their turns take ${round}`;

    const late = nodes.find((node) => estimateRoundSeconds(node, nodes) > getIntervalSeconds(node));
    if (late !== undefined || isOverloaded(nodes)) {
      const message = `${facts}, which does not fit their interval`;
      return { message, remedy: `Raise \`every\` to at least ${round}, ${ALTERNATIVE}.` };
    }

    const spread = nodes.find((node) => usesSeveralServers(node) && estimateRoundSeconds(node, nodes) > node.maxSpread);
    if (spread === undefined) return [];
    const message = `${facts}, which is more than the \`maxSpread\` of ${spread.name}`;
    return { message, remedy: `Raise \`maxSpread\` to at least ${round}, ${ALTERNATIVE}.` };
  });
}

/** Nodes with another time of day do not start together with this one. */
const estimateRoundSeconds = (node: SetNode, nodes: readonly SetNode[]): number =>
  nodes.filter(({ at }) => at === node.at).length * ASSUMED_TURN_SECONDS;

function isOverloaded(nodes: readonly SetNode[]): boolean {
  const turnsPerDay = nodes.reduce((sum, node) => sum + 86_400 / getIntervalSeconds(node), 0);
  return turnsPerDay * ASSUMED_TURN_SECONDS > 86_400;
}

const usesSeveralServers = (node: SetNode): boolean =>
  new Set(listPartsInRds(node).map(({ server }) => server)).size > 1;
