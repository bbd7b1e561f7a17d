import { setTimeout as sleep } from 'node:timers/promises';
import {
  CHECK_MANAGER,
  FIELD_MANAGER,
  getBlockKey,
  getReplicasKey,
  POLICY_MESSAGES,
} from '#core/restore/start-block.ts';
import { ClusterRefused, ClusterUnavailable, formatWorkload, parseWorkload } from '#core/restore/workloads.ts';
import type { KubernetesApi, Resource } from './api.ts';
import { getReplicas, selectLivePods } from './resources.ts';

const POLL_MS = 100;
/** An API server's cache of Namespaces, and the controllers, usually follow a change within milliseconds. */
const FOLLOW_SECONDS = 10;
const FIRST_POD_SECONDS = 3;

/** Resolves to false if the condition has not held within the time. */
async function pollUntil(holds: () => Promise<boolean>, seconds: number): Promise<boolean> {
  const deadline = performance.now() + 1000 * seconds;
  while (!(await holds())) {
    if (performance.now() > deadline) return false;
    await sleep(POLL_MS);
  }
  return true;
}

/** Whether our policy refuses this scaling. Rejects if the dry run fails for another reason. */
async function isRefusedByPolicy(
  api: KubernetesApi,
  name: string,
  replicas: number,
  manager: string,
): Promise<boolean> {
  const refusal = await api.tryScale(name, replicas, manager);
  if (refusal === undefined) return false;
  if (Object.values(POLICY_MESSAGES).some((text) => refusal.includes(text))) return true;

  throw new ClusterRefused(`${formatWorkload(name)} cannot be scaled: ${refusal}`, 'Run `ledgerhold doctor`.');
}

export const hasPolicy = (api: KubernetesApi, name: string): Promise<boolean> =>
  isRefusedByPolicy(api, name, 0, CHECK_MANAGER);

/** Asks the API server, because the annotation alone blocks nothing. */
export const isBlocked = (api: KubernetesApi, name: string): Promise<boolean> =>
  isRefusedByPolicy(api, name, 1, FIELD_MANAGER);

export function getWorkload(api: KubernetesApi, given: string): Promise<Resource[] | undefined> {
  const { kind, name } = parseWorkload(given);
  return api.get(kind, name);
}

export const readDeployment = async (api: KubernetesApi, name: string) => (await getWorkload(api, name))?.[0];

export async function readAnnotations(api: KubernetesApi, namespace: string): Promise<Record<string, string>> {
  const [found] = (await api.get('namespace', namespace)) ?? [];
  return found?.metadata.annotations ?? {};
}

/** The replicas that a stop has saved for a Deployment. Undefined if there are none. */
export function findSavedReplicas(annotations: Record<string, string>, name: string): number | undefined {
  const saved = annotations[getBlockKey(name)] ?? annotations[getReplicasKey(name)];
  if (saved === undefined) return undefined;

  // A person may have written any text.
  return /^[1-9]\d{0,3}$/.test(saved) ? Number(saved) : 1;
}

async function waitForBlock(api: KubernetesApi, name: string, wanted: boolean): Promise<void> {
  if (await pollUntil(async () => (await isBlocked(api, name)) === wanted, FOLLOW_SECONDS)) return;

  throw new ClusterUnavailable(
    `after ${FOLLOW_SECONDS} s, the start of ${formatWorkload(name)} is ${wanted ? 'not' : 'still'} blocked`,
    `Check whether something else changes the annotation ${getBlockKey(name)} of its Namespace.`,
  );
}

/** Resolves when the API server enforces the blocks. An earlier block keeps its number of replicas. */
export async function setBlocks(api: KubernetesApi, namespace: string, names: readonly string[]): Promise<void> {
  const earlier = await readAnnotations(api, namespace);
  const changes: Record<string, string | null> = {};
  for (const name of names) {
    const replicas = findSavedReplicas(earlier, name) ?? getReplicas(await readDeployment(api, name));
    changes[getBlockKey(name)] = String(Math.max(replicas, 1));
    changes[getReplicasKey(name)] = null;
  }

  await api.annotate(changes);
  for (const name of names) await waitForBlock(api, name, true);
}

/** A ReplicaSet whose pods were refused waits up to 16 minutes for its next try, unless it changes (kubernetes#98656). */
async function resetReplicaSet(api: KubernetesApi, name: string): Promise<void> {
  await api.scale([name], 0);

  await pollUntil(async () => {
    const { metadata, status } = (await readDeployment(api, name)) ?? {};
    return (status?.observedGeneration ?? 0) >= (metadata?.generation ?? 0);
  }, FOLLOW_SECONDS);
}

/** Lifts the block of a Deployment, and scales it. */
export async function liftBlock(api: KubernetesApi, name: string, replicas: number): Promise<void> {
  const hasPod = async (): Promise<boolean> => selectLivePods(name, await api.listPods()).length > 0;
  const mustStart = replicas > 0 && !(await hasPod());
  if (mustStart) await resetReplicaSet(api, name);

  const keptReplicas = replicas > 1 ? String(replicas) : null;
  await api.annotate({ [getBlockKey(name)]: null, [getReplicasKey(name)]: keptReplicas });
  if (replicas === 0) return;

  await waitForBlock(api, name, false);
  await api.scale([name], replicas);
  if (keptReplicas !== null) await api.annotate({ [getReplicasKey(name)]: null });

  // A controller that heals at once can undo the first reset before the block has ended.
  if (mustStart && !(await pollUntil(hasPod, FIRST_POD_SECONDS))) {
    await resetReplicaSet(api, name);
    await api.scale([name], replicas);
  }
}
