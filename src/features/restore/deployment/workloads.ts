import { toFailFinding, toWarnFinding } from '#core/checks/results.ts';
import { type ClusterWorkloads, isClusterApp } from '#core/restore/deployments.ts';
import {
  describeClaimDeletion,
  formatWorkload,
  isClusterFailure,
  type WorkloadState,
} from '#core/restore/workloads.ts';
import { DeploymentUnreadable, type Obstacle, type Service } from './deployment.ts';

// What kubectl and EKS have in common.

export const INSTALL_BLOCK = 'Apply the manifest that `ledgerhold start-block manifest` prints.';

/** Gives a failure of the cluster the class that the checks of every deployment know. */
export async function askCluster<T>(ask: () => Promise<T>): Promise<T> {
  try {
    return await ask();
  } catch (cause) {
    throw isClusterFailure(cause) ? new DeploymentUnreadable(cause.message, cause.remedy, { cause }) : cause;
  }
}

export const describeWorkload = ({ name, pods }: WorkloadState): string =>
  `${formatWorkload(name)}${pods.map((pod) => ` (pod ${pod.name})`).join('')}`;

export const toServices = (node: ClusterWorkloads, states: readonly WorkloadState[]): Service[] =>
  states.map((each) => ({
    name: describeWorkload(each),
    state: each.state,
    isHealthy: each.isHealthy,
    isApp: isClusterApp(node, each.name),
  }));

export const toMissingObstacle = (namespace: string, id: string): Obstacle =>
  toFailFinding(
    'WORKLOAD_MISSING',
    `the namespace ${namespace} has no ${id}`,
    'Install it, or correct its name in `deployment`.',
  );

export const toClaimObstacle = (id: string): Obstacle =>
  toFailFinding('WORKLOAD_DELETES_CLAIMS', ...describeClaimDeletion(id));

/** Only the start block keeps the number of replicas. */
export function listReplicaCautions(id: string, replicas: number): Obstacle[] {
  const text = `${id} has ${replicas} replicas, and a recovery starts one`;
  return replicas > 1 ? [toWarnFinding('SEVERAL_REPLICAS', text, 'Scale it up afterwards.')] : [];
}
