import * as z from 'zod';
import { CannotSnapshot, KubectlFailed } from './errors.ts';
import type { Kubectl } from './kubectl.ts';
import { fetchVolumeClaim, type SnapshotRequest } from './snapshot.ts';

const RIGHTS = ['create volumesnapshots', 'get volumesnapshots', 'get volumesnapshotcontents'];

const Classes = z.object({
  items: z.array(
    z.object({
      metadata: z.object({ name: z.string(), annotations: z.record(z.string(), z.string()).optional() }),
      driver: z.string(),
    }),
  ),
});

const Mount = z.object({ persistentVolumeClaim: z.object({ claimName: z.string() }).optional() });
const Pod = z.object({
  metadata: z.object({ name: z.string() }),
  spec: z.object({ volumes: z.array(Mount).default([]) }),
});

/** The names of the pods that have the claim among their volumes. `filters` are options of `kubectl get`. */
export async function listMountingPods(claim: string, kubectl: Kubectl, ...filters: string[]): Promise<string[]> {
  const { items } = await kubectl.runJson(['get', 'pods', ...filters], z.object({ items: z.array(Pod) }));
  return items
    .filter(({ spec }) => spec.volumes.some((each) => each.persistentVolumeClaim?.claimName === claim))
    .map(({ metadata }) => metadata.name);
}

/**
 * Rejects with `CannotSnapshot` if a snapshot of the claim would fail, or would hold a volume that nothing uses. Classes and
 * pods are checked only if this account may list them, because a snapshot does not need that right.
 */
export async function assertClaimCanBeSnapshotted(
  { claim, namespace, snapshotClass }: Pick<SnapshotRequest, 'claim' | 'namespace' | 'snapshotClass'>,
  kubectl: Kubectl,
): Promise<void> {
  const refuse = (why: string, remedy: string) => new CannotSnapshot(`${namespace}/${claim}`, why, remedy);
  const { metadata } = await fetchVolumeClaim(claim, kubectl);
  for (const right of RIGHTS) {
    if (await kubectl.isAllowed(`${right}.snapshot.storage.k8s.io`)) continue;
    throw refuse(
      `this account may not ${right}`,
      'Grant the rights in docs/volumes.md. In the chart, set `rbac.snapshots: true`.',
    );
  }

  const driver = metadata?.annotations?.['volume.kubernetes.io/storage-provisioner'];
  const classes = await kubectl.runJson(['get', 'volumesnapshotclasses'], Classes).catch(ignoreForbidden);
  const hasClass = classes?.items.some(({ metadata: { name, annotations }, driver: own }) => {
    const isDefault = annotations?.['snapshot.storage.kubernetes.io/is-default-class'] === 'true';
    return own === (driver ?? own) && (snapshotClass === undefined ? isDefault : name === snapshotClass);
  });
  if (hasClass === false) {
    const wanted = snapshotClass === undefined ? 'default VolumeSnapshotClass' : `VolumeSnapshotClass ${snapshotClass}`;
    throw refuse(
      `the cluster has no ${wanted} for ${driver ?? 'its storage'}`,
      'Create one, or set `snapshotClass` to one that `kubectl get volumesnapshotclasses` lists.',
    );
  }

  const pods = await listMountingPods(claim, kubectl, '--field-selector=status.phase=Running').catch(ignoreForbidden);
  if (pods?.length === 0) {
    throw refuse('no running pod mounts it', 'Set `claim` to the one that the server’s pod mounts, or start that pod.');
  }
}

function ignoreForbidden(error: unknown): undefined {
  if (error instanceof KubectlFailed && error.message.includes('(Forbidden)')) return undefined;
  throw error;
}
