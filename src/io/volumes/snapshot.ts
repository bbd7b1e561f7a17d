import { setTimeout as sleep } from 'node:timers/promises';
import * as z from 'zod';
import { tryRead } from '#core/errors.ts';
import {
  CLAIM_FACT,
  NOT_RETAINED_FACT,
  type PendingSnapshot,
  VOLUME_FACT,
  type VolumeAttempt,
} from '#core/sets/volumes.ts';
import { ATTEMPT, getSnapshotNamePrefix, NODE_LABEL, removeSnapshot, retainContent } from './contents.ts';
import { VolumeNotCut, VolumeNotReady } from './errors.ts';
import { retainEarlierSnapshots } from './janitor.ts';
import type { Kubectl } from './kubectl.ts';

const API = 'snapshot.storage.k8s.io';

export const ClaimMetadata = z.object({
  annotations: z.record(z.string(), z.string()).optional(),
  ownerReferences: z.array(z.object({ apiVersion: z.string(), kind: z.string(), name: z.string() })).optional(),
});

/** The custom resource that owns a claim, as CloudNativePG's Cluster does. A StatefulSet finds its claims by name. */
export function findClaimOperator({ ownerReferences = [] }: z.infer<typeof ClaimMetadata> = {}): string | undefined {
  const owner = ownerReferences.find(({ apiVersion, kind }) => apiVersion.includes('.') && kind !== 'StatefulSet');
  return owner && `${owner.kind} ${owner.name} (${owner.apiVersion})`;
}

const Claim = z.object({
  metadata: ClaimMetadata.optional(),
  spec: z.object({
    accessModes: z.array(z.string()).min(1),
    storageClassName: z.string().optional(),
    volumeMode: z.string().optional(),
  }),
  status: z.object({ capacity: z.object({ storage: z.string() }) }),
});

const Created = z.object({ metadata: z.object({ name: z.string() }) });

export const Snapshot = z.object({
  status: z
    .object({
      /** The snapshot's point in time. Set once the storage has taken it, which may be long before it is ready. */
      creationTime: z.string().optional(),
      readyToUse: z.boolean().optional(),
      boundVolumeSnapshotContentName: z.string().optional(),
      error: z.object({ message: z.string().optional() }).optional(),
    })
    .optional(),
});

const Content = z.object({
  spec: z.object({ driver: z.string(), deletionPolicy: z.string() }),
  status: z.object({ snapshotHandle: z.string() }),
});

/** `Artifact.content` of a `RestoringClaim`. */
export const VOLUME_CLAIM = 'kubernetes-volume-claim';

/** A claim that Kubernetes fills from a snapshot: `kubectl apply` brings the volume back. */
export const RestoringClaim = z.strictObject({
  apiVersion: z.literal('v1'),
  kind: z.literal('PersistentVolumeClaim'),
  metadata: z.strictObject({
    name: z.string(),
    namespace: z.string(),
    annotations: z.strictObject({
      'ledgerhold/format': z.literal('volume-snapshot-1'),
      /** The storage's own id of the snapshot, for use in another cluster or if Kubernetes has lost it. */
      'ledgerhold/snapshot-handle': z.string(),
      'ledgerhold/driver': z.string(),
      /** JSON of the positions of the volume's database. */
      'ledgerhold/reading': z.string().optional(),
    }),
  }),
  spec: z.strictObject({
    ...Claim.shape.spec.shape,
    resources: z.strictObject({ requests: z.strictObject({ storage: z.string() }) }),
    dataSource: z.strictObject({ apiGroup: z.literal(API), kind: z.literal('VolumeSnapshot'), name: z.string() }),
  }),
});
export type RestoringClaim = z.infer<typeof RestoringClaim>;

export interface SnapshotRequest {
  readonly claim: string;
  readonly namespace: string;
  /** Default: the cluster's default snapshot class for this storage. */
  readonly snapshotClass?: string | undefined;
  readonly readyWithin: number;
  readonly attempt: VolumeAttempt;
}

const POLL_INTERVAL_MS = 1_000;

/** A snapshot that has been requested from the cluster. */
interface ClusterSnapshot extends PendingSnapshot {
  /**
   * Resolves once the storage has taken the snapshot, so the volume may change again. Rejects with `KubectlFailed` or
   * `VolumeNotCut`.
   */
  waitUntilTaken(seconds: number): Promise<void>;
}

/** Rejects with `KubectlFailed` if the claim does not exist. */
export const fetchVolumeClaim = (name: string, kubectl: Kubectl): Promise<z.infer<typeof Claim>> =>
  kubectl.runJson(['get', 'persistentvolumeclaim', name], Claim);

/** Requests a volume snapshot. Rejects with `KubectlFailed`. Waiting for it may also reject with `VolumeNotReady`. */
export async function beginVolumeSnapshot(
  { claim, namespace, snapshotClass, readyWithin, attempt }: SnapshotRequest,
  kubectl: Kubectl,
  signal: AbortSignal,
): Promise<ClusterSnapshot> {
  const volume = await fetchVolumeClaim(claim, kubectl);
  const annotations = {
    [ATTEMPT.network]: attempt.network,
    [ATTEMPT.slot]: attempt.slot,
    [ATTEMPT.fence]: String(attempt.fence),
  };
  const { metadata } = await kubectl.runJson(['create', '--filename=-'], Created, {
    apiVersion: `${API}/v1`,
    kind: 'VolumeSnapshot',
    metadata: {
      generateName: getSnapshotNamePrefix(attempt.node),
      namespace,
      labels: { [NODE_LABEL]: attempt.node },
      annotations,
    },
    spec: { volumeSnapshotClassName: snapshotClass, source: { persistentVolumeClaimName: claim } },
  });
  const { name } = metadata;

  let isRetained = false;
  /** Resolves to the receipt's notes. A backup without `Retain` is better than none, so a failure is only noted. */
  const retain = async (content: string, deletionPolicy: string): Promise<Record<string, string>> => {
    const { failure } = await tryRead(async () => {
      if (deletionPolicy === 'Delete') {
        await retainContent(kubectl, content, attempt.node, annotations);
        isRetained = true;
      }
      if (isRetained) await retainEarlierSnapshots(kubectl, attempt.network, attempt.node);
    });

    // `Delete` or `Retain`: whether deleting the Kubernetes object deletes the stored snapshot.
    const notes = { deletionPolicy: isRetained ? 'Retain' : deletionPolicy };
    return failure === undefined ? notes : { ...notes, [NOT_RETAINED_FACT]: failure.message };
  };

  return {
    id: `${namespace}/${name}`,
    content: VOLUME_CLAIM,
    // After an abort, only a deletion still runs. Retention later finds the content, and frees it.
    remove: () =>
      isRetained && !signal.aborted ? removeSnapshot(kubectl, namespace, name) : kubectl.remove('volumesnapshot', name),
    waitUntilTaken: async (seconds) => {
      await pollSnapshotStatus(
        ({ creationTime }) => creationTime,
        { name, seconds, TooLate: VolumeNotCut },
        kubectl,
        signal,
      );
    },
    waitUntilReady: async (reading) => {
      const bound = await waitUntilSnapshotReady(name, readyWithin, kubectl, signal);
      const content = await kubectl.runJson(['get', 'volumesnapshotcontent', bound], Content);
      const file = buildClaimFromSnapshot({ claim, namespace, name }, volume, content, reading);
      return {
        bytes: Buffer.from(`${JSON.stringify(file, undefined, 2)}\n`),
        notes: {
          [VOLUME_FACT]: `${namespace}/${name}`,
          [CLAIM_FACT]: `${namespace}/${claim}`,
          snapshotHandle: content.status.snapshotHandle,
          ...(await retain(bound, content.spec.deletionPolicy)),
        },
      };
    },
  };
}

/** Resolves to the name of its content. Rejects with `VolumeNotReady`. */
export const waitUntilSnapshotReady = (
  name: string,
  seconds: number,
  kubectl: Kubectl,
  signal: AbortSignal,
): Promise<string> =>
  pollSnapshotStatus(
    (status) => (status.readyToUse === true ? status.boundVolumeSnapshotContentName : undefined),
    { name, seconds, TooLate: VolumeNotReady },
    kubectl,
    signal,
  );

type Status = NonNullable<z.infer<typeof Snapshot>['status']>;

interface PollLimit {
  /** The snapshot's name. */
  readonly name: string;
  readonly seconds: number;
  readonly TooLate: typeof VolumeNotCut | typeof VolumeNotReady;
}

/** Polls until `find` returns a value. The controller retries after errors, so only the timeout ends the wait. */
async function pollSnapshotStatus(
  find: (status: Status) => string | undefined,
  { name, seconds, TooLate }: PollLimit,
  kubectl: Kubectl,
  signal: AbortSignal,
): Promise<string> {
  const end = performance.now() + seconds * 1000;
  for (;;) {
    const { status = {} } = await kubectl.runJson(['get', 'volumesnapshot', name], Snapshot);
    const found = find(status);
    if (found !== undefined) return found;
    if (performance.now() > end) {
      throw new TooLate(name, seconds, status.error?.message ?? 'the cluster does not say why');
    }
    await sleep(POLL_INTERVAL_MS, undefined, { signal }).catch(() => signal.throwIfAborted());
  }
}

function buildClaimFromSnapshot(
  { claim, namespace, name }: Readonly<Record<'claim' | 'namespace' | 'name', string>>,
  { spec, status }: z.infer<typeof Claim>,
  content: z.infer<typeof Content>,
  databasePositions: object | undefined,
): RestoringClaim {
  return {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: {
      name: claim,
      namespace,
      annotations: {
        'ledgerhold/format': 'volume-snapshot-1',
        'ledgerhold/snapshot-handle': content.status.snapshotHandle,
        'ledgerhold/driver': content.spec.driver,
        ...(databasePositions && { 'ledgerhold/reading': JSON.stringify(databasePositions) }),
      },
    },
    spec: {
      ...spec,
      resources: { requests: { storage: status.capacity.storage } },
      dataSource: { apiGroup: API, kind: 'VolumeSnapshot', name },
    },
  };
}
