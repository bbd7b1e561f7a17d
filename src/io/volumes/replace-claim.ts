import { setTimeout as sleep } from 'node:timers/promises';
import * as z from 'zod';
import { findClaimRefusal, isOverQuota, parseQuantity } from './admission.ts';
import { ClaimNotReplaced } from './errors.ts';
import type { Kubectl } from './kubectl.ts';
import { listPods } from './preflight.ts';
import { bindRetainedSnapshot, listRetainedContents } from './retained.ts';
import { ClaimMetadata, findClaimOperator, type RestoringClaim, Snapshot } from './snapshot.ts';

/** The time of the plan that has made a claim, so that a repeated restore keeps it. */
const PLAN_ANNOTATION = 'ledgerhold/restore-plan';

/** For a deleted claim to go, and then for its quota to become free. */
const WAIT_SECONDS = 120;

const RIGHTS = ['create persistentvolumeclaims', 'delete persistentvolumeclaims', 'patch persistentvolumes'];
const BIND_RIGHTS = ['volumesnapshotcontents', 'volumesnapshots'].map(
  (kind) => `create ${kind}.snapshot.storage.k8s.io`,
);

const CurrentClaim = z.object({
  metadata: ClaimMetadata,
  spec: z.object({
    volumeName: z.string().optional(),
    storageClassName: z.string().optional(),
    resources: z.object({ requests: z.object({ storage: z.string() }) }).optional(),
  }),
  status: z.object({ capacity: z.object({ storage: z.string() }).optional() }).optional(),
});

export interface ClaimReplacement {
  /** What the new claim takes from the present one instead of the backup, such as `the size 2Gi`. */
  readonly adopted: readonly string[];
  /** Rejects with `ClaimNotReplaced` while a pod names the claim, because Kubernetes would not delete it. */
  assertUnused(): Promise<void>;
  /** Resolves to the name of the old PersistentVolume, which is kept, if there was one. */
  replace(signal: AbortSignal): Promise<string | undefined>;
}

export const describeClaim = (name: string, { adopted }: ClaimReplacement): string =>
  `the claim ${name}${adopted.length === 0 ? '' : `, keeping ${adopted.join(' and ')}`}`;

/**
 * Checks the rights, the snapshot and the cluster's policies for replacing a claim with `wanted`, and changes nothing. Undefined if this plan has
 * replaced it already. Rejects with `ClaimNotReplaced` or `KubectlFailed`.
 */
export async function prepareClaimReplacement(
  wanted: RestoringClaim,
  plan: string,
  kubectl: Kubectl,
): Promise<ClaimReplacement | undefined> {
  const { metadata, spec } = wanted;
  const { name } = metadata;
  const refuse = (why: string, remedy: string) => new ClaimNotReplaced(`${metadata.namespace}/${name}`, why, remedy);
  const find = <T>(kind: string, object: string, schema: z.ZodType<T>) =>
    kubectl.runJson(['get', kind, object, '--ignore-not-found'], schema.optional());
  const findClaim = () => find('persistentvolumeclaim', name, CurrentClaim);
  const findDenied = async (rights: readonly string[]) => {
    const allowed = await Promise.all(rights.map((right) => kubectl.isAllowed(right)));
    return rights[allowed.indexOf(false)];
  };

  const current = await findClaim();
  if (current?.metadata.annotations?.[PLAN_ANNOTATION] === plan) return undefined;
  const operator = findClaimOperator(current?.metadata);
  if (operator !== undefined)
    throw refuse(
      `it belongs to ${operator}, whose operator would not use a new one`,
      `Have that operator restore the server from the volume snapshot ${spec.dataSource.name}, and then run \`ledgerhold restore apply\` without --replace-claims.`,
    );

  const [snapshot, deniedForClaim] = await Promise.all([
    find('volumesnapshot', spec.dataSource.name, Snapshot),
    findDenied(RIGHTS),
  ]);
  const handle = metadata.annotations['ledgerhold/snapshot-handle'];
  const retained = snapshot === undefined ? (await listRetainedContents(kubectl)).get(handle) : undefined;
  const isRetained = retained !== undefined;
  const denied = deniedForClaim ?? (isRetained ? await findDenied(BIND_RIGHTS) : undefined);
  if (denied !== undefined)
    throw refuse(`this account may not ${denied}`, 'Grant that right. In the chart, set `rbac.restore: true`.');
  if (!isRetained && snapshot?.status?.readyToUse !== true)
    throw refuse(
      `the volume snapshot ${spec.dataSource.name} is gone or not ready`,
      `${snapshot === undefined ? 'Make' : 'Run this again when it is ready, or make'} a plan for another backup.`,
    );

  const { adopted, ...present } = adoptPresentStorage(wanted, current);
  const annotations = { ...metadata.annotations, [PLAN_ANNOTATION]: plan };
  const marked = { ...wanted, ...present, metadata: { ...metadata, annotations } };

  const storage = current?.spec.resources?.requests.storage ?? '0';
  const refusal = await findClaimRefusal(
    marked,
    current && { storageClass: current.spec.storageClassName, storage },
    kubectl,
  );
  if (refusal !== undefined)
    throw refuse(
      `the cluster would refuse the new one: ${refusal}`,
      'Change the quota, limit range or policy that refuses it, and run this again.',
    );

  return {
    adopted,
    async assertUnused() {
      const pod = (await listPods(name, kubectl)).find(({ hasClaim }) => hasClaim);
      if (pod) throw refuse(`it is used by the pod ${pod.name}`, 'Scale its owner to 0, then run this again.');
    },
    async replace(signal) {
      if (isRetained) await bindRetainedSnapshot(wanted, retained, kubectl, signal);
      const old = current?.spec.volumeName;
      const keep = JSON.stringify({ spec: { persistentVolumeReclaimPolicy: 'Retain' } });
      if (old !== undefined) await kubectl.runJson(['patch', 'persistentvolume', old, `--patch=${keep}`], z.object({}));
      await kubectl.remove('persistentvolumeclaim', name);
      for (let seconds = 0; (await findClaim()) !== undefined; seconds += 1) {
        if (seconds === WAIT_SECONDS)
          throw refuse('it is still there after its deletion', 'Stop what holds or creates it.');
        await waitOneSecond(signal);
      }
      for (let seconds = 0; ; seconds += 1) {
        try {
          await kubectl.runJson(['create', '--filename=-'], z.object({}), marked);
          return old;
        } catch (error) {
          if (seconds === WAIT_SECONDS || !isOverQuota(error)) throw error;
        }
        await waitOneSecond(signal);
      }
    },
  };
}

const waitOneSecond = (signal: AbortSignal): Promise<void> =>
  sleep(1000, undefined, { signal }).catch(() => signal.throwIfAborted());

/** A node that catches up needs its present size again. A snapshot fits every storage class of its driver. */
function adoptPresentStorage({ metadata, spec }: RestoringClaim, current: z.infer<typeof CurrentClaim> | undefined) {
  const adopted: string[] = [];
  const next = { ...spec };

  // While a claim is being expanded, its request is larger than its capacity.
  const sizes = [current?.spec.resources?.requests.storage, current?.status?.capacity?.storage];
  const [storage] = sizes.filter((size) => size !== undefined).sort((a, b) => parseQuantity(b) - parseQuantity(a));
  if (storage !== undefined && parseQuantity(storage) > parseQuantity(spec.resources.requests.storage)) {
    next.resources = { requests: { storage } };
    adopted.push(`the size ${storage}`);
  }

  const storageClass = current?.spec.storageClassName;
  const driver = current?.metadata.annotations?.['volume.kubernetes.io/storage-provisioner'];
  if (storageClass && storageClass !== spec.storageClassName && driver === metadata.annotations['ledgerhold/driver']) {
    next.storageClassName = storageClass;
    adopted.push(`the storage class ${storageClass}`);
  }
  return { spec: next, adopted };
}
