import * as z from 'zod';
import {
  isOwnContent,
  listContents,
  RETAINED_LABEL,
  type SnapshotContent,
  selectAttemptAnnotations,
} from './contents.ts';
import { isNotFound, type Kubectl } from './kubectl.ts';
import { type RestoringClaim, waitUntilSnapshotReady } from './snapshot.ts';

const API_VERSION = 'snapshot.storage.k8s.io/v1';
const BIND_SECONDS = 120;

/** The contents that outlive their namespace, by the storage's id. */
export async function listRetainedContents(kubectl: Kubectl): Promise<Map<string, SnapshotContent>> {
  const byHandle = new Map<string, SnapshotContent>();
  for (const content of await listContents(kubectl)) {
    const handle = content.status?.snapshotHandle;
    if (handle !== undefined && content.spec.deletionPolicy === 'Retain') byHandle.set(handle, content);
  }
  return byHandle;
}

/**
 * Makes the claim's VolumeSnapshot again, and its namespace if that is gone. It needs a content of its own, because
 * `retained` stays bound to the deleted object.
 */
export async function bindRetainedSnapshot(
  claim: RestoringClaim,
  retained: SnapshotContent,
  kubectl: Kubectl,
  signal: AbortSignal,
): Promise<void> {
  const { namespace, annotations } = claim.metadata;
  const { name } = claim.spec.dataSource;
  const create = (object: object) =>
    kubectl.runJson(['create', '--filename=-'], z.object({ metadata: z.object({ name: z.string() }) }), object);

  const content = await create({
    apiVersion: API_VERSION,
    kind: 'VolumeSnapshotContent',
    metadata: { generateName: `${name}-`, ...copyMarks(retained) },
    spec: {
      driver: annotations['ledgerhold/driver'],
      deletionPolicy: 'Retain',
      source: { snapshotHandle: annotations['ledgerhold/snapshot-handle'] },
      volumeSnapshotRef: { name, namespace },
    },
  });

  const snapshot = {
    apiVersion: API_VERSION,
    kind: 'VolumeSnapshot',
    metadata: { name, namespace },
    spec: { source: { volumeSnapshotContentName: content.metadata.name } },
  };
  await create(snapshot).catch(async (error: unknown) => {
    if (!isNotFound(error)) throw error;
    await create({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: namespace } });
    await create(snapshot);
  });
  await waitUntilSnapshotReady(name, BIND_SECONDS, kubectl, signal);
}

/** Retention frees the new content together with the old one, if that is ours. */
function copyMarks(content: SnapshotContent): object {
  if (!isOwnContent(content)) return {};

  const { labels, annotations } = content.metadata;
  return { labels: { [RETAINED_LABEL]: labels[RETAINED_LABEL] }, annotations: selectAttemptAnnotations(annotations) };
}
