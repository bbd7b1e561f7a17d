import { translateAwsError } from '#aws/clients/translate-error.ts';
import type { EcsCluster } from '#aws/deployment/ecs-services.ts';
import { toFailFinding, toWarnFinding } from '#core/checks/results.ts';
import type { LedgerholdError } from '#core/errors.ts';
import { ECS_STOP_TAG, type EcsCall, type EcsServices, isEcsApp, listEcsServices } from '#core/restore/deployments.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { DeploymentUnreadable, type LiveDeployment, type Obstacle, type Service } from './deployment.ts';

const openCluster = async (ecs: EcsServices): Promise<EcsCluster> =>
  (await import('#aws/deployment/ecs-services.ts')).openEcsCluster(ecs);

export function openEcs(ecs: EcsServices): LiveDeployment {
  const askEach = async <T>(ask: (cluster: EcsCluster, name: string) => Promise<T>): Promise<T[]> => {
    const cluster = await openCluster(ecs);
    try {
      return await mapConcurrent(listEcsServices(ecs), (name) => ask(cluster, name));
    } catch (cause) {
      const remedy = 'Check `cluster` and `region` of the `deployment`, and use a role with `grantRestore`.';
      throw translateAwsError(cause, {
        toError: ({ reason }) =>
          new DeploymentUnreadable(`the ECS cluster ${ecs.cluster} cannot be read: ${reason}`, remedy),
      });
    }
  };
  return {
    listObstacles: async () => (await askEach(listObstacles)).flat(),
    listServices: () =>
      askEach(async (cluster, name) => ({ name, state: await readState(cluster, name), isApp: isEcsApp(ecs, name) })),
  };
}

async function listObstacles(cluster: EcsCluster, name: string): Promise<Obstacle[]> {
  const service = await cluster.find(name);
  if (service === undefined)
    return [
      toFailFinding(
        'SERVICE_MISSING',
        `its ECS cluster has no service ${name}`,
        'Deploy it, or correct its name in `deployment`.',
      ),
    ];
  if (service.isDaemon)
    return [
      toFailFinding(
        'SERVICE_IS_DAEMON',
        `${name} is a daemon service, which ECS cannot scale to 0`,
        'Make it a replica service.',
      ),
    ];
  const active = await cluster.listActiveScaling(name);
  const suspended = service.beforeStop?.scaling.filter((kind) => !active.includes(kind)) ?? [];
  if (service.desired === 0 || suspended.length === 0) return [];
  const remedy = `If that recovery has ended, resume ${suspended.join(', ')}, and remove the tag ${ECS_STOP_TAG}.`;
  return [
    toWarnFinding('AUTOSCALING_SUSPENDED', `${name} runs, but a recovery has left its autoscaling suspended`, remedy),
  ];
}

async function readState(cluster: EcsCluster, name: string): Promise<Service['state']> {
  const service = await cluster.find(name);
  if (service === undefined) return 'down';
  if (service.desired > 0) return service.running > 0 ? 'up' : 'changing';
  const hasTasks = service.running + service.pending > 0 || (await cluster.hasStoppingTasks(name));
  return hasTasks ? 'changing' : 'down';
}

/** Stops or starts a service. */
export async function runEcsCall(
  { verb, service, ecs }: EcsCall,
  toError: (reason: string) => LedgerholdError,
): Promise<void> {
  const cluster = await openCluster(ecs);
  try {
    await cluster[verb](service);
  } catch (error) {
    throw translateAwsError(error, { toError: ({ reason }) => toError(reason) });
  }
}
