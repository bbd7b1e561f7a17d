import { toFailFinding, toWarnFinding } from '#core/checks/results.ts';
import { type KubernetesWorkloads, toWorkloadScope } from '#core/restore/deployments.ts';
import { formatWorkload, type Manager, type WorkloadAccess, type Workloads } from '#core/restore/workloads.ts';
import { deletesClaims, getReplicas, listManagers } from '#io/kubernetes/resources.ts';
import { createWorkloads } from '#io/kubernetes/workloads.ts';
import { type Asker, type LiveDeployment, type Obstacle, toLocalObstacle } from './deployment.ts';
import { createKubectlApi, KUBECTL_ACCESS, type KubectlApi } from './kubectl.ts';
import {
  askCluster,
  INSTALL_BLOCK,
  listReplicaCautions,
  toClaimObstacle,
  toMissingObstacle,
  toServices,
} from './workloads.ts';

export const openKubectlWorkloads = (ctx: Asker, node: KubernetesWorkloads): Workloads =>
  createWorkloads(createKubectlApi(ctx, node), toWorkloadScope(node));

export function openKubernetes(ctx: Asker, node: KubernetesWorkloads): LiveDeployment {
  const workloads = openKubectlWorkloads(ctx, node);
  const listObstacles = async (): Promise<Obstacle[]> => {
    const found = (await workloads.check()).flatMap((each) => judgeDeployment(node, each));
    for (const name of node.postgres ?? [])
      found.push(...(await checkStatefulSet(createKubectlApi(ctx, node), node, name)));
    return found;
  };
  return {
    listObstacles: () => askCluster(listObstacles),
    listServices: async () => toServices(node, await askCluster(workloads.read)),
  };
}

function judgeDeployment(node: KubernetesWorkloads, access: WorkloadAccess): Obstacle[] {
  const id = formatWorkload(access.name);
  if (access.isMissing) return [toMissingObstacle(node.namespace, id)];
  if (access.deletesClaims === true) return [toClaimObstacle(id)];

  if (access.blockRefusal !== undefined) {
    const remedy = `Use an account that may get and patch the Namespace ${node.namespace}. For a ServiceAccount, apply the output of \`ledgerhold start-block manifest --service-account NAMESPACE/NAME\`.`;
    return [toLocalObstacle(`this account may not block the start of ${id}: ${access.blockRefusal}`, remedy)];
  }
  if (access.hasPolicy) return [];

  const found: Obstacle[] = [];
  if (access.scaleRefusal !== undefined)
    found.push(toLocalObstacle(`this account may not scale ${id}: ${access.scaleRefusal}`, KUBECTL_ACCESS));

  if (node.replicasIgnored !== true) found.push(...access.managers.map((manager) => toManagedObstacle(id, manager)));
  return [...found, ...listReplicaCautions(id, access.replicas)];
}

async function checkStatefulSet(api: KubectlApi, node: KubernetesWorkloads, name: string): Promise<Obstacle[]> {
  const id = `statefulset/${name}`;
  const found = await api.get('statefulset', name);
  if (found === undefined) return [toMissingObstacle(node.namespace, id)];
  if (deletesClaims(found[0])) return [toClaimObstacle(id)];

  const mayScale = await api.mayScaleStatefulSet(name);
  const managers = node.replicasIgnored === true ? [] : found.flatMap(listManagers);
  return [
    ...(mayScale ? [] : [toLocalObstacle(`this account may not scale ${id}`, KUBECTL_ACCESS)]),
    ...managers.map((manager) => toManagedCaution(id, manager)),
    ...listReplicaCautions(id, getReplicas(found[0])),
  ];
}

const describeSuspension = ({ suspend }: Manager): string =>
  suspend === undefined ? 'suspend it' : `run \`${suspend}\``;

/** A node that starts on half-restored databases can fork. */
function toManagedObstacle(id: string, manager: Manager): Obstacle {
  return toFailFinding(
    'WORKLOAD_MANAGED',
    `${manager.tool} manages ${id}, and no start block keeps it from starting the node during a recovery`,
    `${INSTALL_BLOCK} Or set \`replicasIgnored: true\` in \`deployment.kubernetes\`, and unless ${manager.tool} ignores the replicas, ${describeSuspension(manager)} before a recovery. See docs/stop-and-start.md.`,
  );
}

/** The start block does not cover PostgreSQL. */
function toManagedCaution(id: string, manager: Manager): Obstacle {
  return toWarnFinding(
    'WORKLOAD_MANAGED',
    `${manager.tool} manages ${id}, and can start it during a recovery`,
    `Before a recovery, ${describeSuspension(manager)}. See docs/stop-and-start.md.`,
  );
}
