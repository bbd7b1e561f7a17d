import type { CliContext } from '../../cli/command.ts';
import type { SetNode } from '../../config/nodes.ts';
import { isSetNode } from '../../config/order.ts';
import type { Config } from '../../config/schema.ts';
import { omitSecretVariables } from '../../config/secrets.ts';
import type { VolumeJanitor } from '../../core/sets/volumes.ts';
import { parseEbsSnapshotId } from '../../core/sets/volumes-ebs.ts';
import type { ManagedSnapshot, SnapshotJanitor } from '../../core/snapshots/janitor.ts';
import { createVolumeJanitor } from '../../io/volumes/janitor.ts';
import { type Cluster, createKubectl } from '../../io/volumes/kubectl.ts';
import { listFetchedComponents, protocols } from '../../protocols/registry.ts';
import type { Volume } from '../../protocols/volumes.ts';
import { openEbs } from './volumes/take.ts';

/** The longest time between two kept sets, so that the ledger accepts the restored node. Undefined for unknown ledgers. */
export function maxGapHours(protocol: string): number | undefined {
  const days = protocols.find(({ name }) => name === protocol)?.restore.maxAgeDays;
  return days === undefined ? undefined : days * 24;
}

/** A node's snapshots in the account and Region of the credentials; undefined if the node has no database in RDS. */
export const ownSnapshots = async (config: Config, name: string): Promise<readonly ManagedSnapshot[] | undefined> =>
  (await snapshotJanitorOf(config, name))?.list(name);

/** Lists and deletes them. */
export async function snapshotJanitorOf(
  { network, nodes }: Config,
  name: string,
): Promise<SnapshotJanitor | undefined> {
  const node = nodes.find((each) => each.name === name);
  const sources: object[] = node !== undefined && isSetNode(node) ? Object.values(node.components) : [];
  if (!sources.some((source) => 'rds' in source || 'rdsCluster' in source)) return undefined;
  const { openSnapshotJanitor } = await import('../../aws/snapshots/open-janitor.ts');
  return openSnapshotJanitor(network);
}

/** By component: the volumes of databases that are not dumped. */
export const databaseVolumes = ({ components }: SetNode): ReadonlyMap<string, Volume> =>
  new Map(
    Object.entries(components).flatMap(([component, { postgres }]) =>
      postgres?.volume === undefined ? [] : [[component, postgres.volume]],
    ),
  );

/** The volumes of a node of which runs take snapshots. */
export const volumesOf = (node: SetNode): Volume[] => [
  ...listFetchedComponents(node).flatMap(({ volume }) => volume ?? []),
  ...databaseVolumes(node).values(),
];

/** Undefined if the node has no volume of which a run takes a snapshot. */
export async function ownVolumes(
  { env, signal }: Pick<CliContext, 'env' | 'signal'>,
  config: Config,
  name: string,
): Promise<VolumeJanitor | undefined> {
  const node = config.nodes.find((each) => each.name === name);
  if (node === undefined || !isSetNode(node)) return undefined;
  const volumes = volumesOf(node);
  const clusters = new Map<string, Cluster>();
  for (const each of volumes) {
    if ('claim' in each) clusters.set(JSON.stringify([each.context, each.namespace]), each);
  }
  const regions = new Set(volumes.flatMap((each) => ('ebs' in each ? [each.region] : [])));
  if (clusters.size === 0 && regions.size === 0) return undefined;
  const environment = omitSecretVariables(env, config);
  const inClusters = createVolumeJanitor(config.network, [...clusters.values()], (cluster) =>
    createKubectl(cluster, environment, signal),
  );
  const ebs = regions.size === 0 ? undefined : await openEbs();
  const janitorIn = (region: string) => ebs?.janitor(config.network, region) ?? inClusters;
  return {
    list: async (of) => {
      const found = [...(await inClusters.list(of))];
      for (const region of regions) found.push(...(await janitorIn(region).list(of)));
      const places = new Set(volumes.map((each) => ('ebs' in each ? each.region : each.namespace)));
      return { snapshots: found, places };
    },
    remove: (snapshot) => {
      const region = parseEbsSnapshotId(snapshot.id)?.region;
      return (region === undefined ? inClusters : janitorIn(region)).remove(snapshot);
    },
  };
}
