import { NodeName } from '#core/names.ts';
import { getSetLedger } from '#protocols/registry.ts';
import type { AnyNode, ComponentConfig, SetNode } from '../nodes.ts';
import { isSetNode } from '../order.ts';
import type { Config } from '../schema.ts';

type Nodes = Pick<Config, 'nodes'>;

export const toArchiveName = (node: string): string => `${node}-archive`;

export const isArchive = (node: AnyNode): boolean => isSetNode(node) && node.archiveOf !== undefined;

/** The nodes that the user has listed. */
export const omitArchives = (nodes: readonly AnyNode[]): AnyNode[] => nodes.filter((node) => !isArchive(node));

export const findArchive = ({ nodes }: Nodes, name: string): SetNode | undefined =>
  nodes.filter(isSetNode).find(({ archiveOf }) => archiveOf === name);

/** The node in RDS that an archive is taken from. */
export function findArchiveSource({ nodes }: Nodes, archive: string): SetNode | undefined {
  const sets = nodes.filter(isSetNode);
  const source = sets.find(({ name }) => name === archive)?.archiveOf;
  return source === undefined ? undefined : sets.find(({ name }) => name === source);
}

/**
 * Replaces each `archive` by a node of its own, so that schedules, alarms, retention and restore tests need no special
 * case. These nodes come last, and so move no other node into another stack.
 */
export function addArchiveNodes(config: Config): Config {
  const archives = config.nodes.filter(isSetNode).flatMap((node) => toArchiveNode(node) ?? []);
  if (archives.length === 0) return config;
  const listed = config.nodes.map((node) => (isSetNode(node) ? omitArchiveKey(node) : node));
  return { ...config, nodes: [...listed, ...archives] };
}

const omitArchiveKey = ({ archive: _, ...node }: SetNode): SetNode => node;

function toArchiveNode({ archive, probe: _, ...node }: SetNode): SetNode | undefined {
  if (archive === undefined) return undefined;
  const { every, at = '00:00', retention = {}, vpc = node.vpc, fargate } = archive;
  const components = Object.entries(node.components).map(([name, each]) => [name, toDumpedComponent(name, each)]);
  const archived: SetNode = {
    ...node,
    name: NodeName.parse(toArchiveName(node.name)),
    archiveOf: node.name,
    every,
    at,
    retention,
    vpc,
    fargate: { ...fargate, verifyTls: fargate.verifyTls || true },
    stackGroup: 'archives',
    components: Object.fromEntries(components),
  };
  return getSetLedger(node.protocol).omitIdentities?.(archived, `the backups of ${node.name}`) ?? archived;
}

/** Nothing connects to this `url`: the host comes from RDS, and the login from the `positions` of the node in RDS. */
const toDumpedComponent = (
  name: string,
  { role, reads, resumes, rds, rdsCluster }: ComponentConfig,
): ComponentConfig => ({
  ...(role !== undefined && { role }),
  ...(reads !== undefined && { reads }),
  ...(resumes !== undefined && { resumes }),
  postgres: { url: `postgres://${rds ?? rdsCluster}/${name}` },
});

/**
 * One node for each ledger node: an archive takes the place of its node in RDS if `restored` names it, and is left out
 * otherwise. `restored` has names of nodes, or ids such as `node/component`.
 */
export function selectLedgerNodes({ nodes }: Nodes, restored: Iterable<string> = []): AnyNode[] {
  const names = new Set(Array.from(restored, (id) => id.split('/')[0]));
  return omitArchives(nodes).map((node) => {
    const archive = names.has(toArchiveName(node.name)) ? findArchive({ nodes }, node.name) : undefined;
    return archive ?? node;
  });
}
