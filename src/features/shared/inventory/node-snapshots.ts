import type { SetNode } from '#config/nodes.ts';
import { isSetNode } from '#config/order.ts';
import type { Config } from '#config/schema.ts';
import { omitSecretVariables } from '#config/secrets.ts';
import { getLocation, type VolumeJanitor } from '#core/sets/volumes.ts';
import { parseEbsSnapshotId } from '#core/sets/volumes-ebs.ts';
import type { SnapshotJanitor } from '#core/snapshots/janitor.ts';
import type { Vault } from '#core/vault.ts';
import { memoize } from '#io/async/memoize.ts';
import { createVolumeJanitor } from '#io/volumes/janitor.ts';
import { type Cluster, createKubectl } from '#io/volumes/kubectl.ts';
import { listRetainedContents } from '#io/volumes/retained.ts';
import { listNonDatabaseComponents, protocols } from '#protocols/registry.ts';
import type { Volume } from '#protocols/schema/volumes.ts';
import type { BaseContext } from '../context.ts';
import { hasRetiredSnapshots } from './retired-nodes.ts';

/** The longest gap between retained sets at which the ledger accepts a restored node. Undefined for unknown ledgers. */
export function getMaxRestorableAgeHours(protocol: string): number | undefined {
  const days = protocols.find(({ name }) => name === protocol)?.restore.maxAgeDays;
  return days === undefined ? undefined : days * 24;
}

/** Opens what lists and deletes a node's RDS snapshots. Undefined if the node has no database in RDS. */
export async function openRdsJanitor(
  config: Config,
  nodeName: string,
  vault?: Vault,
): Promise<SnapshotJanitor | undefined> {
  const { network, nodes, aws } = config;
  const node = nodes.find((each) => each.name === nodeName);
  const sources: object[] = node !== undefined && isSetNode(node) ? Object.values(node.components) : [];
  const isInRds = sources.some((source) => 'rds' in source || 'rdsCluster' in source);
  if (!isInRds && !(vault && (await hasRetiredSnapshots(config, vault, nodeName)))) return undefined;

  const { openSnapshotJanitor } = await import('#aws/snapshots/open-janitor.ts');
  return openSnapshotJanitor(network, aws?.region, vault);
}

/** By component: the volumes of databases that are not dumped. */
export const getDatabaseVolumes = ({ components }: SetNode): ReadonlyMap<string, Volume> =>
  new Map(
    Object.entries(components).flatMap(([component, { postgres }]) =>
      postgres?.volume === undefined ? [] : [[component, postgres.volume]],
    ),
  );

/** The volumes of a node that are backed up by snapshots. */
export const listNodeVolumes = (node: SetNode): Volume[] => [
  ...listNonDatabaseComponents(node).flatMap(({ volume }) => volume ?? []),
  ...getDatabaseVolumes(node).values(),
];

/** Opens what lists and deletes a node's volume snapshots. Undefined if the node has no such volumes. */
export async function openVolumeJanitor(
  { childEnv, signal }: Pick<BaseContext, 'childEnv' | 'signal'>,
  config: Config,
  nodeName: string,
): Promise<VolumeJanitor | undefined> {
  const node = config.nodes.find((each) => each.name === nodeName);
  if (node === undefined || !isSetNode(node)) return undefined;
  const volumes = listNodeVolumes(node);
  const clusters = new Map<string, Cluster>();
  for (const each of volumes) {
    if ('claim' in each) clusters.set(JSON.stringify([each.context, each.namespace]), each);
  }
  const regions = new Set(volumes.flatMap((each) => ('ebs' in each ? [each.region] : [])));
  if (clusters.size === 0 && regions.size === 0) return undefined;
  const environment = omitSecretVariables(childEnv, config);
  const clusterJanitor = createVolumeJanitor(config.network, [...clusters.values()], (cluster) =>
    createKubectl(cluster, environment, signal),
  );
  const ebs = regions.size === 0 ? undefined : (await import('#aws/volumes/open.ts')).createEbsSnapshotOperations();
  const getRegionJanitor = (region: string) => ebs?.janitor(config.network, region) ?? clusterJanitor;
  return {
    list: async (owner) => {
      const found = [...(await clusterJanitor.list(owner))];
      for (const region of regions) found.push(...(await getRegionJanitor(region).list(owner)));
      const places = new Set(volumes.map((each) => ('ebs' in each ? each.region : each.namespace)));
      const listHandles = memoize((cluster: Cluster) =>
        listRetainedContents(createKubectl(cluster, environment, signal)),
      );
      const findRetained = async (id: string, handle: string) => {
        const cluster = [...clusters.values()].find(({ namespace }) => namespace === getLocation(id));
        return cluster && (await listHandles(cluster)).has(handle) ? { context: cluster.context } : undefined;
      };
      return { snapshots: found, places, findRetained };
    },
    remove: (snapshot) => {
      const region = parseEbsSnapshotId(snapshot.id)?.region;
      return (region === undefined ? clusterJanitor : getRegionJanitor(region)).remove(snapshot);
    },
  };
}
