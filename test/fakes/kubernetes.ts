import { CHECK_MANAGER, getBlockKey, POLICY_MESSAGES } from '#core/restore/start-block.ts';
import { ClusterRefused, ClusterUnavailable } from '#core/restore/workloads.ts';
import { type KubernetesApi, Resource } from '#io/kubernetes/api.ts';

export type FakeCluster = ReturnType<typeof createFakeCluster>;

/** A namespace whose controllers act at once. `start-block.long.test.ts` shows the same behavior on an API server. */
export function createFakeCluster(names: readonly string[]) {
  const state = {
    hasPolicy: true,
    /** Argo CD's mark is on each Deployment. */
    isManaged: true,
    /** Each scaling to 0 is undone after the pod has ended. */
    heals: false,
    isReachable: true,
    mayScale: true,
    annotations: new Map<string, string>(),
    replicas: new Map(names.map((name) => [name, 1])),
    running: new Set(names),
    /** Gets each start and end of a pod, such as `participant up`. */
    onChange: (_event: string): unknown => undefined,
  };
  const isBlocked = (name: string): boolean => state.hasPolicy && state.annotations.has(getBlockKey(name));

  /** Sets the replicas of the Deployment itself, as a GitOps controller does. */
  function apply(name: string, replicas: number): void {
    state.replicas.set(name, replicas);
    if (replicas === 0 && state.running.delete(name)) state.onChange(`${name} down`);
    if (replicas === 0 || isBlocked(name) || state.running.has(name)) return;

    state.running.add(name);
    state.onChange(`${name} up`);
  }

  function findRefusal(name: string, replicas: number, manager?: string): string | undefined {
    if (!state.mayScale) return 'forbidden by RBAC';
    if (state.hasPolicy && manager === CHECK_MANAGER) return POLICY_MESSAGES.installed;
    return replicas > 0 && isBlocked(name) ? POLICY_MESSAGES.blocked : undefined;
  }

  const api: KubernetesApi = {
    get: async (kind, name) => {
      if (!state.isReachable) throw new ClusterUnavailable('the cluster cannot be reached', 'Check its network.');
      if (kind === 'namespace')
        return [Resource.parse({ metadata: { name, annotations: Object.fromEntries(state.annotations) } })];
      if (!state.replicas.has(name)) return undefined;

      const labels = state.isManaged ? { 'argocd.argoproj.io/instance': 'validator' } : {};
      return [Resource.parse({ metadata: { name, labels }, spec: { replicas: state.replicas.get(name) } })];
    },
    listPods: async () =>
      [...state.running].map((name) =>
        Resource.parse({
          metadata: { name: `${name}-5b8-x`, ownerReferences: [{ kind: 'ReplicaSet', name: `${name}-5b8` }] },
          status: { phase: 'Running' },
        }),
      ),
    scale: async (scaled, replicas) => {
      for (const name of scaled) {
        const refusal = findRefusal(name, replicas);
        if (refusal !== undefined) throw new ClusterRefused(refusal, 'Allow it.');
        apply(name, replicas);
        if (state.heals) apply(name, 1);
      }
    },
    annotate: async (changes) => {
      for (const [key, value] of Object.entries(changes))
        if (value === null) state.annotations.delete(key);
        else state.annotations.set(key, value);
    },
    tryScale: async (name, replicas, manager) => {
      await api.get('deployment', name);
      return findRefusal(name, replicas, manager);
    },
    tryAnnotate: async () => undefined,
  };
  return { state, api, apply };
}
