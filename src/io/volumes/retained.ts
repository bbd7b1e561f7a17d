import * as z from 'zod';
import { ignoreForbidden, type Kubectl } from './kubectl.ts';
import { type RestoringClaim, waitUntilSnapshotReady } from './snapshot.ts';

const API_VERSION = 'snapshot.storage.k8s.io/v1';
const BIND_SECONDS = 120;

const Contents = z.object({
  items: z.array(
    z.object({
      spec: z.object({ deletionPolicy: z.string() }),
      status: z.object({ snapshotHandle: z.string().optional() }).optional(),
    }),
  ),
});

/** The storage's ids of the cluster's snapshots that outlive their namespace. None without the right to list them. */
export async function listSnapshotHandles(kubectl: Kubectl): Promise<Set<string>> {
  // A role that was written for 0.4.0 may only get them.
  const contents = await kubectl.runJson(['get', 'volumesnapshotcontents'], Contents).catch(ignoreForbidden);
  const items = contents?.items ?? [];
  return new Set(
    items.flatMap(({ spec, status }) => (spec.deletionPolicy === 'Retain' ? (status?.snapshotHandle ?? []) : [])),
  );
}

/** Makes the claim's VolumeSnapshot again. It needs a content of its own: the old one stays bound to the deleted object. */
export async function bindRetainedSnapshot(
  claim: RestoringClaim,
  kubectl: Kubectl,
  signal: AbortSignal,
): Promise<void> {
  const { namespace, annotations } = claim.metadata;
  const { name } = claim.spec.dataSource;
  const create = (kind: string, metadata: object, spec: object) =>
    kubectl.runJson(['create', '--filename=-'], z.object({ metadata: z.object({ name: z.string() }) }), {
      apiVersion: API_VERSION,
      kind,
      metadata,
      spec,
    });
  const content = await create(
    'VolumeSnapshotContent',
    { generateName: `${name}-` },
    {
      driver: annotations['ledgerhold/driver'],
      deletionPolicy: 'Retain',
      source: { snapshotHandle: annotations['ledgerhold/snapshot-handle'] },
      volumeSnapshotRef: { name, namespace },
    },
  );
  await create('VolumeSnapshot', { name, namespace }, { source: { volumeSnapshotContentName: content.metadata.name } });
  await waitUntilSnapshotReady(name, BIND_SECONDS, kubectl, signal);
}
