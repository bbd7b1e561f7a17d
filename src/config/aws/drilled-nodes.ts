import type { NodeName } from '#core/names.ts';
import { isSetNode } from '../order.ts';
import type { Config } from '../schema.ts';
import { omitArchives } from '../sets/archives.ts';
import { getCaptureSources } from './capture-sources.ts';

/** A node that AWS drills: one with databases that are captured as snapshots, or with files that drills may open. */
export interface DrilledNode {
  readonly node: NodeName;
  /** Whether the node has databases in RDS, so that a drill restores something. */
  readonly restores: boolean;
  /** Whether any of the node's RDS databases is a cluster. */
  readonly clusters: boolean;
}

/** Lists the nodes that get drills on AWS. Empty if the config has no `aws.drills`. */
export function getDrilledNodes(config: Config): DrilledNode[] {
  const { aws, nodes } = config;
  if (aws?.drills === undefined) return [];
  // A task restores what a Lambda would only open.
  const open = aws.drills.open === true && aws.drills.fargate === undefined;
  const captured = getCaptureSources(config);
  return omitArchives(nodes)
    .filter(isSetNode)
    .flatMap(({ name: node, enabled, components }) => {
      const sources = Object.values(components);
      const clusters = sources.some(({ rdsCluster }) => rdsCluster !== undefined);
      const restores = clusters || sources.some(({ rds }) => rds !== undefined);
      // A drill on AWS cannot open sets that are captured outside AWS, because they use another encryption key.
      const opens = open && !Object.values(captured[node] ?? {}).some((source) => 'elsewhere' in source);
      return enabled && (restores || opens) ? [{ node, restores, clusters }] : [];
    });
}

/** The nodes whose oldest backup is tested too. That needs a restore, and a chain has no separate backups. */
export function listOldestTested(
  nodes: readonly { readonly node: NodeName; readonly restores?: boolean; readonly image?: string }[],
  oldestEveryDays: number | undefined,
): NodeName[] {
  if (oldestEveryDays === undefined) return [];
  return nodes.filter(({ restores, image }) => restores !== false && image === undefined).map(({ node }) => node);
}
