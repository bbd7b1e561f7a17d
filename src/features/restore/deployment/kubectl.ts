import { tryOrUndefined } from '#core/errors.ts';
import { formatKubectl, type KubernetesWorkloads } from '#core/restore/deployments.ts';
import { FIELD_MANAGER } from '#core/restore/start-block.ts';
import { ClusterRefused, ClusterUnavailable, formatWorkload, parseWorkload } from '#core/restore/workloads.ts';
import { quoteShellArg } from '#core/text/shell-quote.ts';
import { type Annotations, type KubernetesApi, parseResources, type Resource } from '#io/kubernetes/api.ts';
import { type Answer, type Asker, askShell } from './deployment.ts';

export const KUBECTL_ACCESS =
  'Use an account that may get and scale them, and list pods. In the Helm chart, set `rbac.scale: true`.';

export interface KubectlApi extends KubernetesApi {
  mayScaleStatefulSet(name: string): Promise<boolean>;
}

const API_KINDS = { deployment: 'Deployment', statefulset: 'StatefulSet' };

/** kubectl handles the plugins, client certificates and proxies of a kubeconfig. */
export function createKubectlApi(ctx: Asker, node: KubernetesWorkloads): KubectlApi {
  const formatCall = (...args: readonly string[]): string =>
    `${formatKubectl(node)} ${args.map((arg) => quoteShellArg(arg)).join(' ')}`;
  const ask = (...args: readonly string[]): Promise<Answer> => askShell(ctx, formatCall(...args));
  const annotate = (annotations: Annotations, ...options: readonly string[]): Promise<Answer> => {
    const patch = toPatchArgs(`namespace/${node.namespace}`, { metadata: { annotations } }, FIELD_MANAGER);
    return ask(...patch, ...options);
  };

  return {
    get: async (kind, name) => {
      const answer = await ask('get', `${kind}/${name}`, '-o', 'json', '--show-managed-fields');
      return !answer.isOk && answer.error.includes('(NotFound)') ? undefined : parseOutput(answer);
    },
    listPods: async () => parseOutput(await ask('get', 'pods', '-o', 'json')),
    scale: async (names, replicas) =>
      assertOk(await ask('scale', `--replicas=${replicas}`, ...names.map(formatWorkload))),
    annotate: async (annotations) => assertOk(await annotate(annotations)),
    tryScale: async (given, replicas, manager) => {
      const { kind, name } = parseWorkload(given);
      // Given only a name, kubectl would first read the scale, and an account that scales need not be allowed that.
      const target = JSON.stringify({ apiVersion: 'apps/v1', kind: API_KINDS[kind], metadata: { name } });
      const patch = toPatchArgs('--filename=-', { spec: { replicas } }, manager);
      const call = formatCall(...patch, '--subresource=scale', '--dry-run=server');
      return findRefusal(await askShell(ctx, `printf %s ${quoteShellArg(target)} | ${call}`));
    },
    tryAnnotate: async (annotations) => findRefusal(await annotate(annotations, '--dry-run=server')),
    mayScaleStatefulSet: async (name) =>
      (await ask('auth', 'can-i', 'patch', `statefulset/${name}`, '--subresource=scale')).isOk,
  };
}

const toPatchArgs = (target: string, change: object, fieldManager: string): string[] => [
  'patch',
  target,
  '--type=merge',
  `--patch=${JSON.stringify(change)}`,
  `--field-manager=${fieldManager}`,
];

const findRefusal = ({ isOk, error }: Answer): string | undefined => (isOk ? undefined : error);

function assertOk({ isOk, error }: Answer): void {
  if (isOk) return;

  const message = `kubectl cannot be asked: ${error}`;
  if (error.includes('Forbidden')) throw new ClusterRefused(message, KUBECTL_ACCESS);
  throw new ClusterUnavailable(message, 'Run this where kubectl reaches the node’s cluster.');
}

function parseOutput(answer: Answer): Resource[] {
  assertOk(answer);

  const resources = tryOrUndefined(() => parseResources(answer.output || '{ "items": [] }'));
  if (resources !== undefined) return resources;
  throw new ClusterUnavailable('the answer of kubectl cannot be read', 'Install a current kubectl.');
}
