import { type Manager, parseWorkload, type WorkloadState } from '#core/restore/workloads.ts';
import { quoteShellArg } from '#core/text/shell-quote.ts';
import type { Resource } from './api.ts';

/** A Deployment that does not exist wants none. */
export const getReplicas = (workload: Resource | undefined): number =>
  workload === undefined ? 0 : (workload.spec?.replicas ?? 1);

export const deletesClaims = (workload: Resource | undefined): boolean =>
  workload?.spec?.persistentVolumeClaimRetentionPolicy?.whenScaled === 'Delete';

/** The pods of a Deployment that have not ended. Its status does not count the pod of a lost machine. */
export function selectLivePods(given: string, all: readonly Resource[]): Resource[] {
  const workload = parseWorkload(given);
  // A ReplicaSet has the name of its Deployment, and a hash.
  const isOwner = ({ kind, name }: Resource['metadata']['ownerReferences'][number]): boolean =>
    workload.kind === 'statefulset'
      ? kind === 'StatefulSet' && name === workload.name
      : kind === 'ReplicaSet' && name.replace(/-\w+$/, '') === workload.name;
  const hasEnded = ({ status }: Resource): boolean => ['Failed', 'Succeeded'].includes(status?.phase ?? '');

  return all.filter((pod) => !hasEnded(pod) && pod.metadata.ownerReferences.some(isOwner));
}

const isRunning = ({ metadata, status }: Resource): boolean =>
  metadata.deletionTimestamp === undefined &&
  status?.phase === 'Running' &&
  (status.containerStatuses ?? []).every(({ state }) => state.running !== undefined);

/** A Deployment is down if it has no pod, and cannot get one: it wants none, or its start is blocked. */
export function toWorkloadState(
  name: string,
  deployment: Resource | undefined,
  allPods: readonly Resource[],
  isBlocked: boolean,
): WorkloadState {
  const replicas = getReplicas(deployment);
  const live = selectLivePods(name, allPods);
  const pods = live.map(({ metadata }) => ({ name: metadata.name, endsBy: metadata.deletionTimestamp }));
  const images = deployment?.spec?.template?.spec.containers.flatMap(({ image }) => image ?? []) ?? [];
  const facts = { name, replicas, pods, images };

  if (live.length === 0) return { ...facts, state: replicas === 0 || isBlocked ? 'down' : 'changing' };

  const running = live.filter(isRunning);
  if (replicas === 0 || running.length === 0) return { ...facts, state: 'changing' };

  const readiness = running.flatMap(
    ({ status }) => status?.containerStatuses?.flatMap(({ ready }) => ready ?? []) ?? [],
  );
  return { ...facts, state: 'up', isHealthy: readiness.length === 0 ? undefined : readiness.every(Boolean) };
}

const FLUX_KINDS = { helm: 'helmrelease', kustomize: 'kustomization' };

export function listManagers({ metadata }: Resource): Manager[] {
  const marks = { ...metadata.labels, ...metadata.annotations };
  const managers: Manager[] = [];

  const app = marks['argocd.argoproj.io/tracking-id']?.split(':')[0] ?? marks['argocd.argoproj.io/instance'];
  if (app !== undefined) {
    const suspend = `argocd app set ${quoteShellArg(app.replace('_', '/'))} --sync-policy none`;
    managers.push({ tool: 'Argo CD', suspend });
  } else if (metadata.managedFields?.some(({ manager }) => manager?.startsWith('argocd-')) === true) {
    // Before version 3, Argo CD tracks by a label that Helm charts set too.
    managers.push({ tool: 'Argo CD' });
  }

  for (const [group, kind] of Object.entries(FLUX_KINDS)) {
    const name = marks[`${group}.toolkit.fluxcd.io/name`];
    const namespace = marks[`${group}.toolkit.fluxcd.io/namespace`] ?? 'flux-system';
    if (name !== undefined) managers.push({ tool: 'Flux', suspend: `flux suspend ${kind} ${name} -n ${namespace}` });
  }
  return managers;
}
