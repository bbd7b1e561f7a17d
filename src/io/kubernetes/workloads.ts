import { readOrElse, tryRead } from '#core/errors.ts';
import { FIELD_MANAGER, getBlockKey } from '#core/restore/start-block.ts';
import {
  ClusterRefused,
  describeClaimDeletion,
  parseWorkload,
  type ReleasedWorkload,
  type WorkloadAccess,
  type WorkloadScope,
  type WorkloadState,
  type Workloads,
} from '#core/restore/workloads.ts';
import { mapConcurrent } from '../async/map-concurrent.ts';
import type { KubernetesApi } from './api.ts';
import { deletesClaims, getReplicas, listManagers, selectLivePods, toWorkloadState } from './resources.ts';
import {
  findSavedReplicas,
  getWorkload,
  hasPolicy,
  isBlocked,
  liftBlock,
  readAnnotations,
  readDeployment,
  setBlocks,
} from './start-block.ts';

/** The one implementation of `Workloads`, for kubectl and for the function that calls EKS. */
export function createWorkloads(api: KubernetesApi, scope: WorkloadScope): Workloads {
  return {
    read: () => readStates(api, scope),
    check: () => checkAccess(api, scope),
    listBlocks: () => listBlocks(api, scope),
    stop: (names) => stop(api, scope, names),
    start: (names) => start(api, scope, names),
    release: () => release(api, scope),
  };
}

async function readStates(api: KubernetesApi, { deployments }: WorkloadScope): Promise<WorkloadState[]> {
  const read = await mapConcurrent(deployments, async (name) =>
    ((await getWorkload(api, name)) ?? [undefined]).map((deployment) => ({ name, deployment })),
  );
  const found = read.flat();

  let pods = await api.listPods();
  const withoutPod = found
    .filter(({ name, deployment }) => getReplicas(deployment) > 0 && selectLivePods(name, pods).length === 0)
    .map(({ name }) => name);
  const blocked = await selectNames(withoutPod, (name) => isKnownToBeBlocked(api, name));

  // Only a list from after the block shows that no pod was created before it.
  if (blocked.length > 0) pods = await api.listPods();
  return found.map(({ name, deployment }) => toWorkloadState(name, deployment, pods, blocked.includes(name)));
}

/** An account that may only read cannot make the dry run. */
const isKnownToBeBlocked = (api: KubernetesApi, name: string): Promise<boolean> =>
  readOrElse(
    () => isBlocked(api, name),
    (failure) => {
      if (failure.kind !== 'refused') throw failure;
      return false;
    },
  );

async function checkAccess(api: KubernetesApi, { deployments }: WorkloadScope): Promise<WorkloadAccess[]> {
  await api.listPods();

  return mapConcurrent(deployments, async (name) => {
    const found = await getWorkload(api, name);
    const managers = (found ?? []).flatMap(listManagers);
    const facts = { name, isMissing: found === undefined, replicas: getReplicas(found?.[0]), managers };
    if (deletesClaims(found?.[0])) return { ...facts, hasPolicy: false, deletesClaims: true };

    return facts.isMissing ? { ...facts, hasPolicy: false } : { ...facts, ...(await tryChanges(api, name)) };
  });
}

async function tryChanges(
  api: KubernetesApi,
  name: string,
): Promise<Pick<WorkloadAccess, 'scaleRefusal' | 'hasPolicy' | 'blockRefusal'>> {
  const scaleRefusal = await api.tryScale(name, 0, FIELD_MANAGER);
  if (scaleRefusal !== undefined) return { scaleRefusal, hasPolicy: false };
  if (!(await hasPolicy(api, name))) return { hasPolicy: false };

  return { hasPolicy: true, blockRefusal: await api.tryAnnotate({ [getBlockKey(name)]: '1' }) };
}

async function selectNames(names: readonly string[], holds: (name: string) => Promise<boolean>): Promise<string[]> {
  const answers = await mapConcurrent(names, holds);
  return names.filter((_, index) => answers[index]);
}

const selectWithPolicy = (api: KubernetesApi, names: readonly string[]): Promise<string[]> =>
  selectNames(names, (name) => hasPolicy(api, name));

async function listBlocks(api: KubernetesApi, { namespace, deployments }: WorkloadScope): Promise<string[]> {
  const read = await tryRead(() => readAnnotations(api, namespace));
  if (read.failure === undefined) return deployments.filter((name) => read.value[getBlockKey(name)] !== undefined);

  // Without the policy nothing is blocked, and the account needs no access to the Namespace.
  if (read.failure.kind === 'refused' && (await selectWithPolicy(api, deployments)).length === 0) return [];
  throw read.failure;
}

async function stop(api: KubernetesApi, { namespace }: WorkloadScope, names: readonly string[]): Promise<void> {
  for (const name of names.filter((each) => parseWorkload(each).kind === 'statefulset'))
    if (deletesClaims(await readDeployment(api, name))) throw new ClusterRefused(...describeClaimDeletion(name));

  const covered = await selectWithPolicy(api, names);
  if (covered.length > 0) await setBlocks(api, namespace, covered);

  await api.scale(names.toReversed(), 0);
}

async function start(api: KubernetesApi, { namespace }: WorkloadScope, names: readonly string[]): Promise<void> {
  // Without the policy, the account needs no access to the Namespace.
  const usesBlock = (await selectWithPolicy(api, names)).length > 0;
  const annotations = usesBlock ? await readAnnotations(api, namespace) : {};

  for (const name of names) {
    const saved = findSavedReplicas(annotations, name);
    if (saved !== undefined) await liftBlock(api, name, saved);
    else if (getReplicas(await readDeployment(api, name)) === 0) await api.scale([name], 1);
  }
}

async function release(api: KubernetesApi, scope: WorkloadScope): Promise<ReleasedWorkload[]> {
  const blocked = await listBlocks(api, scope);
  const annotations = blocked.length > 0 ? await readAnnotations(api, scope.namespace) : {};

  const released: ReleasedWorkload[] = [];
  for (const name of blocked) {
    const replicas = getReplicas(await readDeployment(api, name));
    await liftBlock(api, name, replicas);
    released.push({ name, replicas, earlierReplicas: findSavedReplicas(annotations, name) ?? 1 });
  }
  return released;
}
