import * as z from 'zod';
import type { ManagedVolumeSnapshot, VolumeJanitor } from '../../core/sets/volumes.ts';
import type { Cluster, Kubectl } from './kubectl.ts';
import { ATTEMPT, NODE_LABEL } from './snapshot.ts';

const SnapshotList = z.object({
  items: z.array(
    z.object({
      metadata: z.object({
        name: z.string(),
        deletionTimestamp: z.string().optional(),
        annotations: z.record(z.string(), z.string()).optional(),
      }),
      status: z.object({ readyToUse: z.boolean().optional() }).optional(),
    }),
  ),
});

/** Lists and removes the network's volume snapshots in these clusters. Its methods reject with `KubectlFailed`. */
export function createVolumeJanitor(
  network: string,
  clusters: readonly Cluster[],
  getKubectl: (cluster: Cluster) => Kubectl,
): VolumeJanitor<ManagedVolumeSnapshot[]> {
  return {
    list: async (node) => {
      const found: ManagedVolumeSnapshot[] = [];
      for (const cluster of clusters)
        found.push(...(await listNodeVolumeSnapshots(cluster, getKubectl(cluster), network, node)));
      return found;
    },
    remove: async ({ id, context }) => {
      const [namespace = '', name = ''] = id.split('/');
      await getKubectl({ namespace, context }).remove('volumesnapshot', name);
      return undefined;
    },
  };
}

async function listNodeVolumeSnapshots(
  { namespace, context }: Cluster,
  kubectl: Kubectl,
  network: string,
  node: string,
) {
  const { items } = await kubectl.runJson(['get', 'volumesnapshots', `--selector=${NODE_LABEL}=${node}`], SnapshotList);
  return items.flatMap(({ metadata, status }): ManagedVolumeSnapshot[] => {
    const { name, annotations = {}, deletionTimestamp } = metadata;
    const slot = annotations[ATTEMPT.slot];
    const fence = Number(annotations[ATTEMPT.fence]);
    const isOurs = annotations[ATTEMPT.network] === network && slot !== undefined && Number.isInteger(fence);
    if (!isOurs || deletionTimestamp !== undefined) return [];
    const isReady = status?.readyToUse === true;
    return [{ kind: 'volume', id: `${namespace}/${name}`, context, isReady, slot, fence }];
  });
}
