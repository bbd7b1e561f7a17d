import { findDenial } from '#core/aws/denial.ts';
import { toFailFinding, toWarnFinding } from '#core/checks/results.ts';
import { tryRead } from '#core/errors.ts';
import { type EksWorkloads, toWorkloadScope } from '#core/restore/deployments.ts';
import { getEksFunctionName } from '#core/restore/eks-function.ts';
import { formatWorkload, type WorkloadAccess, type Workloads } from '#core/restore/workloads.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { pause } from '#local/timers.ts';
import type { Asker, LiveDeployment, Obstacle } from './deployment.ts';
import {
  askCluster,
  INSTALL_BLOCK,
  listReplicaCautions,
  toClaimObstacle,
  toMissingObstacle,
  toServices,
} from './workloads.ts';

export async function openEksWorkloads({ signal }: Asker, eks: EksWorkloads): Promise<Workloads> {
  const { openEksFunction } = await import('#aws/deployment/eks-function.ts');
  const { namespace, deployments } = toWorkloadScope(eks);
  return openEksFunction({
    name: getEksFunctionName(eks.network, eks.node, sha256),
    scope: { cluster: eks.cluster, namespace, deployments: [...deployments] },
    region: eks.region,
    pause: (seconds) => pause(seconds, signal),
  });
}

export function openEks(ctx: Asker, eks: EksWorkloads): LiveDeployment {
  return {
    listObstacles: async () => {
      const read = await tryRead(async () => (await openEksWorkloads(ctx, eks)).check());
      if (read.failure === undefined) return read.value.flatMap((each) => judgeDeployment(eks, each));

      const { message, remedy } = read.failure;
      // Only this caller's own lack of permission comes with a denial. The function reports its failures as text.
      return [{ ...toManualObstacle(message, remedy), isLocal: findDenial(read.failure) !== undefined }];
    },
    listServices: async () => toServices(eks, await askCluster(async () => (await openEksWorkloads(ctx, eks)).read())),
  };
}

const toManualObstacle = (text: string, remedy: string): Obstacle => ({
  ...toFailFinding('CLUSTER_UNUSABLE', `its stop and start would be manual steps, because ${text}`, remedy),
  leavesToPerson: true,
});

function judgeDeployment(eks: EksWorkloads, access: WorkloadAccess): Obstacle[] {
  const { isMissing, scaleRefusal, blockRefusal, hasPolicy, managers, replicas } = access;
  const id = formatWorkload(access.name);
  if (isMissing) return [toMissingObstacle(eks.namespace, id)];
  if (access.deletesClaims === true) return [toClaimObstacle(id)];
  if (scaleRefusal !== undefined) return [toManualObstacle(`${id} cannot be scaled: ${scaleRefusal}`, INSTALL_BLOCK)];
  if (blockRefusal !== undefined) return [toManualObstacle(`${id} cannot be blocked: ${blockRefusal}`, INSTALL_BLOCK)];
  if (hasPolicy) return [];

  const cautions = listReplicaCautions(id, replicas);
  if (eks.replicasIgnored === true) return cautions;

  const [manager] = managers;
  if (manager === undefined) {
    const text = `no start block covers ${id}, so a deployment or an autoscaler can start it during a recovery`;
    return [toWarnFinding('START_BLOCK_MISSING', text, INSTALL_BLOCK), ...cautions];
  }

  const text = `${manager.tool} manages ${id}, and no start block keeps it from starting the node during a recovery`;
  const remedy = `${INSTALL_BLOCK} If ${manager.tool} ignores its replicas, set \`replicasIgnored: true\` in \`deployment.eks\` instead. See docs/stop-and-start.md.`;
  return [toFailFinding('WORKLOAD_MANAGED', text, remedy)];
}
