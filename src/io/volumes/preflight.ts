import * as z from 'zod';
import { type CheckFinding, toWarnFinding } from '#core/checks/results.ts';
import { RETAIN_REMEDY } from '#core/sets/volumes.ts';
import { CannotSnapshot } from './errors.ts';
import { ignoreForbidden, type Kubectl } from './kubectl.ts';
import { fetchVolumeClaim, findClaimOperator, type SnapshotRequest } from './snapshot.ts';

const RIGHTS = ['create volumesnapshots', 'get volumesnapshots', 'get volumesnapshotcontents'];
const RETAIN_RIGHT = 'patch volumesnapshotcontents.snapshot.storage.k8s.io';

const Classes = z.object({
  items: z.array(
    z.object({
      metadata: z.object({ name: z.string(), annotations: z.record(z.string(), z.string()).optional() }),
      driver: z.string(),
      deletionPolicy: z.string().optional(),
    }),
  ),
});

const Mount = z.object({ persistentVolumeClaim: z.object({ claimName: z.string() }).optional() });
const Pod = z.object({
  metadata: z.object({ name: z.string() }),
  spec: z.object({ volumes: z.array(Mount).default([]) }),
  status: z.object({ podIPs: z.array(z.object({ ip: z.string() })).optional() }).optional(),
});

/** Lists the namespace's pods, and whether each has the claim among its volumes. `filters`: options of `kubectl get`. */
export async function listPods(claim: string, kubectl: Kubectl, ...filters: string[]) {
  const { items } = await kubectl.runJson(['get', 'pods', ...filters], z.object({ items: z.array(Pod) }));
  return items.map(({ metadata, spec, status }) => ({
    name: metadata.name,
    addresses: status?.podIPs?.map(({ ip }) => ip) ?? [],
    hasClaim: spec.volumes.some((each) => each.persistentVolumeClaim?.claimName === claim),
    otherClaims: spec.volumes
      .flatMap((each) => each.persistentVolumeClaim?.claimName ?? [])
      .filter((name) => name !== claim),
  }));
}

export interface InspectedServer {
  readonly address: string;
  /** Nobody has confirmed that `pg_wal` is on the volume of the data folder. */
  readonly isWalUnchecked: boolean;
}

export const CONFIRM_WAL =
  'If this volume holds `pg_wal` too, add `hasWal: true` to `volume`. If not, use dumps or pgBackRest.';

/**
 * Rejects with `CannotSnapshot` if a snapshot of the claim would fail, or would hold a volume that nothing uses, or not
 * all of `server`. Classes and pods are checked only if this account may list them: a snapshot needs neither.
 * Resolves to what would stand in the way of a restore.
 */
export async function assertClaimCanBeSnapshotted(
  { claim, namespace, snapshotClass }: Pick<SnapshotRequest, 'claim' | 'namespace' | 'snapshotClass'>,
  kubectl: Kubectl,
  server?: InspectedServer,
): Promise<CheckFinding[]> {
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
  const used = classes?.items.find(({ metadata: { name, annotations }, driver: own }) => {
    const isDefault = annotations?.['snapshot.storage.kubernetes.io/is-default-class'] === 'true';
    return own === (driver ?? own) && (snapshotClass === undefined ? isDefault : name === snapshotClass);
  });
  if (classes !== undefined && used === undefined) {
    const wanted = snapshotClass === undefined ? 'default VolumeSnapshotClass' : `VolumeSnapshotClass ${snapshotClass}`;
    throw refuse(
      `the cluster has no ${wanted} for ${driver ?? 'its storage'}`,
      'Create one, or set `snapshotClass` to one that `kubectl get volumesnapshotclasses` lists.',
    );
  }

  const pods = await listPods(claim, kubectl, '--field-selector=status.phase=Running').catch(ignoreForbidden);
  if (pods?.some(({ hasClaim }) => hasClaim) === false) {
    throw refuse('no running pod mounts it', 'Set `claim` to the one that the server’s pod mounts, or start that pod.');
  }
  // Pods in the host's network share an address. One that no pod has says nothing: a pod may have several networks.
  const servers = pods?.filter(({ addresses }) => addresses.includes(server?.address ?? '')) ?? [];
  if (servers[0] !== undefined && !servers.some(({ hasClaim }) => hasClaim)) {
    const why = `the database answers from the pod ${servers[0].name}, which does not mount it`;
    throw refuse(why, 'Set `claim` to that pod’s. A failover changes it.');
  }
  const [other] = (servers.length > 0 ? servers : (pods ?? [])).flatMap((pod) => (pod.hasClaim ? pod.otherClaims : []));
  if (server?.isWalUnchecked === true && other !== undefined)
    throw refuse(`its pod also mounts ${other}, and this login cannot see which one has \`pg_wal\``, CONFIRM_WAL);

  const risks: CheckFinding[] = [];
  const warn = (text: string, remedy: string) =>
    risks.push(toWarnFinding('VOLUME_SNAPSHOTS_AT_RISK', `${namespace}/${claim}: ${text}`, remedy));
  if (used?.deletionPolicy === 'Delete' && !(await kubectl.isAllowed(RETAIN_RIGHT)))
    warn('deleting its namespace would delete its snapshots, because this account may not retain them', RETAIN_REMEDY);
  const operator = findClaimOperator(metadata);
  if (operator !== undefined)
    warn(`it belongs to ${operator}, so a restore cannot replace it`, 'Remove `volume` from the config to get dumps.');
  return risks;
}
