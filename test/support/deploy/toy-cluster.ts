import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { Agent, request } from 'node:https';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { pollUntilDefined } from '../processes.ts';
import type { ApiServer } from './api-server.ts';

export const NAMESPACE = 'validator';
export const DEPLOYMENTS = ['participant', 'validator-app'];
export const CLUSTER_PROGRAMS = ['kubectl', 'kube-apiserver', 'kube-controller-manager', 'etcd'];

const PODS = `/api/v1/namespaces/${NAMESPACE}/pods`;
const APPS = `/apis/apps/v1/namespaces/${NAMESPACE}/deployments`;
const TICK_MS = 200;

interface Pod {
  readonly metadata: { name: string; labels: { app: string }; deletionTimestamp?: string };
  readonly spec: { nodeName?: string };
}

/** What the containers of a Deployment do. A start that rejects is a crash. */
export interface Containers {
  start(deployment: string): Promise<void>;
  stop(deployment: string): Promise<void>;
}

export const defineDeployment = (name: string) => ({
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name, annotations: { 'argocd.argoproj.io/tracking-id': `validator:apps/Deployment:validator/${name}` } },
  spec: {
    replicas: 1,
    selector: { matchLabels: { app: name } },
    template: {
      metadata: { labels: { app: name } },
      spec: { containers: [{ name: 'main', image: `example.test/canton-${name}:0.7.3` }] },
    },
  },
});

export type ToyCluster = Awaited<ReturnType<typeof startToyCluster>>;

/**
 * Runs Kubernetes' own controllers for a validator's Deployments. One loop plays the scheduler and the kubelet, and
 * another a GitOps controller with self-heal.
 */
export async function startToyCluster(api: ApiServer, containers?: Containers) {
  const agent = new Agent({ ca: api.ca, keepAlive: true });
  /** Not by kubectl, whose start would take most of the test's CPU time. */
  async function call<Body>(method: string, path: string, body?: object): Promise<Body> {
    const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
    const text = body === undefined ? '' : JSON.stringify(body);
    const headers = { authorization: `Bearer ${api.adminToken}`, 'content-type': type, 'content-length': text.length };
    const [response] = await once(request(`${api.url}${path}`, { method, headers, agent }).end(text), 'response');
    return (await json(response)) as Body;
  }
  const setReplicas = (name: string, replicas: number) => call('PATCH', `${APPS}/${name}`, { spec: { replicas } });
  const listPods = async () => (await call<{ items: Pod[] }>('GET', PODS)).items;

  const state = {
    heals: false,
    /** Its pods stay when they are deleted. */
    isMachineLost: false,
    /** The Deployment of each pod that has started, in order. */
    starts: [] as string[],
    /** Called before the containers of a pod start. */
    onStart: async (_deployment: string): Promise<void> => {},
  };

  async function startPod({ metadata: { name, labels } }: Pod): Promise<void> {
    const target = { kind: 'Node', name: 'machine' };
    const bound = await call<{ code: number }>('POST', `${PODS}/${name}/binding`, { metadata: { name }, target });
    if (bound.code !== 201) return;

    state.starts.push(labels.app);
    await state.onStart(labels.app);
    const ready = await (containers?.start(labels.app) ?? Promise.resolve()).then(
      () => true,
      () => false,
    );
    await setContainer(name, ready);
  }

  function setContainer(pod: string, ready: boolean): Promise<unknown> {
    const containerState = ready ? { running: {} } : { waiting: { reason: 'CrashLoopBackOff' } };
    const container = { name: 'main', image: 'toy', imageID: 'toy', restartCount: 0, ready, state: containerState };
    return call('PATCH', `${PODS}/${pod}/status`, { status: { phase: 'Running', containerStatuses: [container] } });
  }

  async function playKubelet(): Promise<void> {
    const pods = await listPods();
    for (const { metadata } of pods.filter((pod) => pod.metadata.deletionTimestamp && !state.isMachineLost)) {
      await containers?.stop(metadata.labels.app);
      await call('DELETE', `${PODS}/${metadata.name}`, { gracePeriodSeconds: 0 });
    }
    for (const pod of pods.filter(({ spec }) => spec.nodeName === undefined)) await startPod(pod);
  }

  async function heal(): Promise<void> {
    if (!state.heals) return;
    const { items } = await call<{ items: ReturnType<typeof defineDeployment>[] }>('GET', APPS);
    for (const { metadata, spec } of items) if (spec.replicas !== 1) await setReplicas(metadata.name, 1);
  }

  await call('POST', '/api/v1/namespaces', { metadata: { name: NAMESPACE } });
  for (const name of DEPLOYMENTS) await call('POST', APPS, defineDeployment(name));

  const options = ['--controllers=deployment,replicaset,statefulset', '--leader-elect=false', '--secure-port=0'];
  const manager = spawn('kube-controller-manager', [`--kubeconfig=${api.env.KUBECONFIG}`, ...options], {
    env: api.env,
    stdio: 'ignore',
  });
  const ended = once(manager, 'exit');
  const stopping = new AbortController();
  const loops = [playKubelet, heal].map(async (tick) => {
    while (!stopping.signal.aborted) {
      await tick();
      await sleep(TICK_MS);
    }
  });

  /** Waits until exactly these Deployments have a pod, and its containers were started. */
  const waitForPods = (deployments: readonly string[]) =>
    pollUntilDefined(
      async () => {
        const { items } = await call<{ items: (Pod & { status: { phase: string } })[] }>('GET', PODS);
        const isSettled = items.every((pod) => pod.status.phase === 'Running' && !pod.metadata.deletionTimestamp);
        const names = items.map(({ metadata }) => metadata.labels.app).toSorted();
        return (isSettled && names.join() === deployments.toSorted().join()) || undefined;
      },
      `the pods of [${deployments.join()}]`,
      TICK_MS,
    );

  return {
    state,
    call,
    setReplicas,
    listPods,
    waitForPods,
    /** Puts a Deployment's pod between two starts. */
    crash: async (deployment: string): Promise<void> => {
      await containers?.stop(deployment);
      for (const { metadata } of await listPods())
        if (metadata.labels.app === deployment) await setContainer(metadata.name, false);
    },
    listBlocks: async (): Promise<string[]> => {
      const { metadata } = await call<{ metadata: { annotations?: object } }>('GET', `/api/v1/namespaces/${NAMESPACE}`);
      return Object.keys(metadata.annotations ?? {});
    },
    stop: async (): Promise<void> => {
      stopping.abort();
      manager.kill('SIGKILL');
      await Promise.all([ended, ...loops]).finally(() => agent.destroy());
    },
  };
}
