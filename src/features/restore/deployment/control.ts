import { findDenial } from '#core/aws/denial.ts';
import { defineError, tryRead } from '#core/errors.ts';
import { isAppService, type NodeControl } from '#core/restore/deployments.ts';
import type { Command } from '#core/restore/plan.ts';
import { cannotTell, DONE, notDone, type StepCheck } from '#core/restore/steps.ts';
import type { Context } from '../../shared/context.ts';
import type { Recovery, Step } from '../contracts/recovery.ts';
import { DeploymentUnreadable, type Service } from './deployment.ts';
import { listDeploymentObstacles, openDeployment } from './open.ts';

export const DeploymentUnusable = defineError('DeploymentUnusable', 'refused');

/** The action of a step: the deployment's commands, or else a person's work. */
export const commandsOrPerson = (
  commands: readonly Command[] | undefined,
  ...otherwise: Command[]
): Required<Pick<Step, 'action' | 'directions'>> =>
  commands === undefined ? { action: 'person', directions: otherwise } : { action: 'commands', directions: commands };

/** The step that stops a node: by its deployment, or else by a person who follows `otherwise`. */
export const defineStopStep = (name: string, control: NodeControl | undefined, ...otherwise: Command[]): Step => ({
  id: `stop-${name}`,
  title: `Stop ${name}`,
  phase: 'stop',
  ...commandsOrPerson(control?.stop, ...otherwise),
  alwaysActs: true,
});

/**
 * Rejects if the recovery could not stop or start a node. Changes nothing. `done`: the steps that a person has confirmed.
 * Whoever stands in for a command of the deployment is only warned.
 */
export async function assertDeploymentsUsable(
  ctx: Context,
  { nodes, steps }: Pick<Recovery, 'nodes' | 'steps'>,
  done: readonly string[] = [],
): Promise<void> {
  const commands = steps.filter(({ action }) => action === 'commands');
  const isByHand = commands.length === 0 || commands.some(({ id }) => done.includes(id));
  for (const node of nodes) {
    for (const { level, text, remedy = '', leavesToPerson } of await listDeploymentObstacles(ctx, node)) {
      if (level === 'fail' && !isByHand && leavesToPerson !== true)
        throw new DeploymentUnusable(`${node} cannot be stopped and started: ${text}`, remedy);
      ctx.report({ type: 'warning', message: `${node}: ${text}. ${remedy}` });
    }
  }
}

/** Whether nothing of the node runs or is about to. Undefined if its deployment does not know its services. */
export const checkDeploymentDown = (ctx: Context, node: string): Promise<StepCheck | undefined> =>
  checkServices(ctx, node, 'down');

/** Whether all of the node runs, its apps too. Undefined if its deployment does not know its services. */
export const checkDeploymentUp = (ctx: Context, node: string): Promise<StepCheck | undefined> =>
  checkServices(ctx, node, 'up');

export const checkAppsDown = (ctx: Context, node: string): Promise<StepCheck | undefined> =>
  checkServices(ctx, node, 'down', ({ name, isApp }) => isApp ?? isAppService(name));

/** Whether the services that `counts` pass their health checks. Undefined if they have none. */
export async function checkServicesHealthy(
  ctx: Context,
  node: string,
  counts: (service: Service) => boolean,
): Promise<StepCheck | undefined> {
  const all = await tryRead(async () => openDeployment(ctx, node)?.listServices());
  if (all.failure !== undefined) return cannotTell(all.failure.message);

  const services = all.value?.filter(counts) ?? [];
  // Between two crashes, a service has no health status.
  const failing = services.filter(({ state, isHealthy }) => state !== 'up' || isHealthy === false);
  if (failing.length > 0)
    return notDone(failing.map(({ name }) => `${name} does not pass its health check`).join(', '));
  return services.length > 0 && services.every(({ isHealthy }) => isHealthy) ? DONE : undefined;
}

const STATES = { up: 'runs', changing: 'is starting or stopping', down: 'does not run' };

async function checkServices(
  ctx: Context,
  node: string,
  wanted: 'up' | 'down',
  counts: (service: Service) => boolean = () => true,
): Promise<StepCheck | undefined> {
  try {
    const services = (await openDeployment(ctx, node)?.listServices()) ?? [];
    if (services.length === 0) return undefined;
    const others = services.filter((service) => counts(service) && service.state !== wanted);
    return others.length === 0 ? DONE : notDone(others.map(({ name, state }) => `${name} ${STATES[state]}`).join(', '));
  } catch (error) {
    if (error instanceof DeploymentUnreadable)
      return cannotTell(findDenial(error) === undefined ? error.message : `${error.message}. ${error.remedy}`);
    throw error;
  }
}
