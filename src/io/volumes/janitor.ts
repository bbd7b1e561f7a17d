import * as z from 'zod';
import type { ManagedVolumeSnapshot, VolumeJanitor } from '#core/sets/volumes.ts';
import {
  ATTEMPT,
  getSnapshotNamePrefix,
  isOwnContent,
  listContents,
  listOwnContents,
  NODE_LABEL,
  removeSnapshot,
  retainContent,
} from './contents.ts';
import type { Cluster, Kubectl } from './kubectl.ts';

const ListedSnapshot = z.object({
  metadata: z.object({
    name: z.string(),
    deletionTimestamp: z.string().optional(),
    annotations: z.record(z.string(), z.string()).default({}),
  }),
  status: z
    .object({ readyToUse: z.boolean().optional(), boundVolumeSnapshotContentName: z.string().optional() })
    .optional(),
});
type ListedSnapshot = z.infer<typeof ListedSnapshot>;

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
      await removeSnapshot(getKubectl({ namespace, context }), namespace, name);
      return undefined;
    },
  };
}

/** Sets the contents of a node's finished snapshots to `Retain`, if their own backups have not. */
export async function retainEarlierSnapshots(kubectl: Kubectl, network: string, node: string): Promise<void> {
  const names = new Set<string>();
  for (const content of await listContents(kubectl)) {
    const { deletionPolicy, volumeSnapshotRef } = content.spec;
    const mayBeOfNode = volumeSnapshotRef.name?.startsWith(getSnapshotNamePrefix(node)) === true;
    if (mayBeOfNode && deletionPolicy === 'Delete' && !isOwnContent(content)) names.add(content.metadata.name);
  }
  if (names.size === 0) return;

  for (const { metadata, status } of await listSnapshotObjects(kubectl, node)) {
    const content = status?.boundVolumeSnapshotContentName ?? '';
    if (metadata.annotations[ATTEMPT.network] === network && status?.readyToUse === true && names.has(content))
      await retainContent(kubectl, content, node, metadata.annotations);
  }
}

async function listSnapshotObjects(kubectl: Kubectl, node: string): Promise<ListedSnapshot[]> {
  const list = z.object({ items: z.array(ListedSnapshot) });
  const { items } = await kubectl.runJson(['get', 'volumesnapshots', `--selector=${NODE_LABEL}=${node}`], list);
  return items.filter(({ metadata }) => metadata.deletionTimestamp === undefined);
}

/** A snapshot whose object is gone is found by the content that we have retained. */
async function listNodeVolumeSnapshots(
  { namespace, context }: Cluster,
  kubectl: Kubectl,
  network: string,
  node: string,
): Promise<ManagedVolumeSnapshot[]> {
  const found = new Map<string, ManagedVolumeSnapshot>();
  const add = (name: string, annotations: Readonly<Record<string, string>>, isReady: boolean): void => {
    const slot = annotations[ATTEMPT.slot];
    const fence = Number(annotations[ATTEMPT.fence]);
    const isOurs = annotations[ATTEMPT.network] === network && slot !== undefined && Number.isInteger(fence);
    if (isOurs && !found.has(name))
      found.set(name, { kind: 'volume', id: `${namespace}/${name}`, context, isReady, slot, fence });
  };

  for (const { metadata, status } of await listSnapshotObjects(kubectl, node))
    add(metadata.name, metadata.annotations, status?.readyToUse === true);

  for (const { metadata, spec, status } of await listOwnContents(kubectl, namespace, node)) {
    const isReady = spec.deletionPolicy === 'Retain' && status?.readyToUse !== false;
    add(spec.volumeSnapshotRef.name ?? '', metadata.annotations, isReady);
  }
  return [...found.values()];
}
