import * as z from 'zod';
import { toFailFinding, toWarnFinding } from '../../../core/checks/results.ts';
import { type Deployment, formatKubectl } from '../../../core/restore/deployments.ts';
import { quoteShellArg } from '../../../core/text/shell-quote.ts';
import type { Asker, LiveDeployment, Obstacle, Service } from './deployment.ts';
import { askShell, parseAnswer, requireOutput, toLocalObstacle } from './deployment.ts';

const Marks = z.record(z.string(), z.string()).optional();
const Resource = z.object({
  metadata: z.object({
    name: z.string(),
    labels: Marks,
    annotations: Marks,
    deletionTimestamp: z.string().optional(),
    ownerReferences: z.array(z.object({ kind: z.string(), name: z.string() })).default([]),
  }),
  spec: z.object({ replicas: z.number().optional() }).optional(),
  status: z
    .object({
      phase: z.string().optional(),
      containerStatuses: z
        .array(z.object({ ready: z.boolean().optional(), state: z.object({ running: z.unknown().optional() }) }))
        .optional(),
    })
    .optional(),
});
type Resource = z.infer<typeof Resource>;

const ACCESS = 'Use an account that may get and scale them, and list pods. In the Helm chart, set `rbac.scale: true`.';

export function openKubernetes(ctx: Asker, node: NonNullable<Deployment['kubernetes']>): LiveDeployment {
  const ask = (args: string) => askShell(ctx, `${formatKubectl(node)} ${args}`);
  /** Undefined if there is no such object. */
  const get = async (what: string): Promise<Resource[] | undefined> => {
    const answer = await ask(`get ${quoteShellArg(what)} -o json`);
    if (!answer.isOk && answer.error.includes('(NotFound)')) return undefined;
    const remedy = answer.error.includes('Forbidden') ? ACCESS : 'Run this where kubectl reaches the node’s cluster.';
    const output = requireOutput(answer, 'kubectl', remedy);
    return parseAnswer('kubectl', () => {
      const json = JSON.parse(output || '{ "items": [] }');
      return z.array(Resource).parse(json.items ?? [json]);
    });
  };
  const checkWorkload = async (id: string): Promise<Obstacle[]> => {
    const found = await get(id);
    if (found === undefined)
      return [
        toFailFinding(
          'WORKLOAD_MISSING',
          `the namespace ${node.namespace} has no ${id}`,
          'Install it, or correct its name in `deployment`.',
        ),
      ];
    const { isOk } = await ask(`auth can-i patch ${quoteShellArg(id)} --subresource=scale`);
    return [
      ...(isOk ? [] : [toLocalObstacle(`this account may not scale ${id}`, ACCESS)]),
      ...found.flatMap((each) => listCautions(id, each)),
    ];
  };
  return {
    listObstacles: async () => {
      await get('pods');
      const found: Obstacle[] = [];
      for (const name of node.deployments) found.push(...(await checkWorkload(`deployment/${name}`)));
      for (const name of node.postgres ?? []) found.push(...(await checkWorkload(`statefulset/${name}`)));
      return found;
    },
    listServices: async () => {
      const pods = (await get('pods')) ?? [];
      const services: Service[] = [];
      for (const name of node.deployments) {
        const found = (await get(`deployment/${name}`)) ?? [{ spec: { replicas: 0 } }];
        services.push(...found.map(({ spec }) => toService(name, spec?.replicas ?? 1, pods)));
      }
      return services;
    },
  };
}

function toService(deployment: string, replicas: number, all: readonly Resource[]): Service {
  const pods = all.filter(
    ({ metadata, status }) =>
      !['Failed', 'Succeeded'].includes(status?.phase ?? '') &&
      // A ReplicaSet has the name of its Deployment, and a hash.
      metadata.ownerReferences.some(
        ({ kind, name }) => kind === 'ReplicaSet' && name.replace(/-\w+$/, '') === deployment,
      ),
  );
  const name = `deployment/${deployment}${pods.map(({ metadata }) => ` (pod ${metadata.name})`).join('')}`;
  if (replicas === 0) return { name, state: pods.length === 0 ? 'down' : 'changing' };
  const runs = ({ metadata, status }: Resource) =>
    metadata.deletionTimestamp === undefined &&
    status?.phase === 'Running' &&
    (status.containerStatuses ?? []).every(({ state }) => state.running !== undefined);
  const readiness = pods
    .filter(runs)
    .flatMap(({ status }) => status?.containerStatuses?.flatMap(({ ready }) => ready ?? []) ?? []);
  const isHealthy = readiness.length === 0 ? undefined : readiness.every(Boolean);
  return { name, state: pods.some(runs) ? 'up' : 'changing', isHealthy };
}

function listCautions(id: string, { metadata, spec }: Resource): Obstacle[] {
  const marks = { ...metadata.labels, ...metadata.annotations };
  const argo = marks['argocd.argoproj.io/tracking-id']?.split(':')[0] ?? marks['argocd.argoproj.io/instance'];
  const suspensions = [
    ...(argo === undefined
      ? []
      : [['Argo CD', `argocd app set ${quoteShellArg(argo.replace('_', '/'))} --sync-policy none`]]),
    ...Object.entries({ helm: 'helmrelease', kustomize: 'kustomization' }).flatMap(([group, kind]) => {
      const [name, namespace = 'flux-system'] = ['name', 'namespace'].map(
        (key) => marks[`${group}.toolkit.fluxcd.io/${key}`],
      );
      return name === undefined ? [] : [['Flux', `flux suspend ${kind} ${name} -n ${namespace}`]];
    }),
  ];
  return [
    ...suspensions.map(([tool, command]) =>
      toWarnFinding(
        'WORKLOAD_MANAGED',
        `${tool} manages ${id}, and can start it during a recovery`,
        `Before a recovery, run \`${command}\`. See docs/stop-and-start.md.`,
      ),
    ),
    ...((spec?.replicas ?? 1) > 1
      ? [
          toWarnFinding(
            'SEVERAL_REPLICAS',
            `${id} has ${spec?.replicas} replicas, and a recovery starts one`,
            'Scale it up afterwards.',
          ),
        ]
      : []),
  ];
}
