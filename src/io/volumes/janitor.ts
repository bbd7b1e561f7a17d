import * as z from 'zod';
import type { OwnVolume, VolumeJanitor } from '../../core/sets/volumes.ts';
import type { Cluster, Kubectl } from './kubectl.ts';
import { ATTEMPT, NODE_LABEL } from './snapshot.ts';

const Listed = z.object({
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

/** For the snapshots in these clusters. Rejects with `KubectlFailed`. */
export function volumeJanitor(
  network: string,
  clusters: readonly Cluster[],
  kubectlIn: (cluster: Cluster) => Kubectl,
): VolumeJanitor<OwnVolume[]> {
  return {
    list: async (node) => {
      const found: OwnVolume[] = [];
      for (const cluster of clusters) found.push(...(await snapshotsIn(cluster, kubectlIn(cluster), network, node)));
      return found;
    },
    remove: async ({ id, context }) => {
      const [namespace = '', name = ''] = id.split('/');
      await kubectlIn({ namespace, context }).remove('volumesnapshot', name);
      return undefined;
    },
  };
}

async function snapshotsIn({ namespace, context }: Cluster, kubectl: Kubectl, network: string, node: string) {
  const { items } = await kubectl.ask(['get', 'volumesnapshots', `--selector=${NODE_LABEL}=${node}`], Listed);
  return items.flatMap(({ metadata, status }): OwnVolume[] => {
    const { name, annotations = {}, deletionTimestamp } = metadata;
    const [slot, fence] = [annotations[ATTEMPT.slot], Number(annotations[ATTEMPT.fence])];
    const isOurs = annotations[ATTEMPT.network] === network && slot !== undefined && Number.isInteger(fence);
    if (!isOurs || deletionTimestamp !== undefined) return [];
    const isReady = status?.readyToUse === true;
    return [{ kind: 'volume', id: `${namespace}/${name}`, context, isReady, slot, fence }];
  });
}
