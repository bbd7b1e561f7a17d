import { isSetNode } from '../../../config/order.ts';
import type { Deployment } from '../../../core/restore/deployments.ts';
import { getProtocol } from '../../../protocols/registry.ts';
import type { DeploymentConfig } from '../../../protocols/schema/node-schema.ts';
import type { LoadedConfig } from '../../shared/config.ts';
import type { Context } from '../../shared/context.ts';
import { openCommands } from './commands.ts';
import { openCompose, readCalledScript } from './compose.ts';
import { DeploymentUnreadable, type LiveDeployment, type Obstacle, toLocalObstacle } from './deployment.ts';
import { openEcs } from './ecs.ts';
import { openKubernetes } from './kubernetes.ts';
import { openSystemd } from './systemd.ts';

/** A node's `deployment` with absolute folders. Empty if it has none. */
export function resolveDeployment(
  { path, config }: LoadedConfig,
  deployment: DeploymentConfig | undefined,
): Deployment {
  const { compose, commands, kubernetes, ecs, systemd } = deployment ?? {};
  if (compose !== undefined) {
    const dir = path(compose.dir);
    const scripts = { start: readCalledScript(dir, compose.start), stop: readCalledScript(dir, compose.stop) };
    return { compose: { ...compose, dir, scripts } };
  }
  return {
    ...(commands && { commands: { ...commands, dir: path(commands.dir) } }),
    ...(kubernetes && { kubernetes }),
    ...(ecs && { ecs: { ...ecs, region: ecs.region ?? config.aws?.region } }),
    ...(systemd && { systemd: { ...systemd, holdDir: systemd.holdDir && path(systemd.holdDir) } }),
  };
}

/** Undefined if the config gives the node no `deployment`. */
export function openDeployment(ctx: Context, name: string): LiveDeployment | undefined {
  const node = ctx.config.nodes.find((each) => each.name === name);
  if (node === undefined) return undefined;
  const { compose, kubernetes, ecs, systemd, commands } = resolveDeployment(ctx, node.deployment);
  if (kubernetes !== undefined) return openKubernetes(ctx, kubernetes);
  if (ecs !== undefined) return openEcs(ecs);
  if (systemd !== undefined) return openSystemd(ctx, systemd);
  if (compose === undefined) return commands && openCommands(ctx, commands);
  if (!isSetNode(node) || Object.values(node.components).every(({ postgres }) => postgres === undefined))
    return openCompose(ctx, compose, undefined);
  // The questions need only some value for each variable.
  const variables = getProtocol(node.protocol).restore.composeEnvironment?.({ databases: new Map(), variables: {} });
  return openCompose(ctx, compose, variables ?? {});
}

/** What stands in the way of stopping and starting the node. So does a deployment that cannot be asked. */
export async function listDeploymentObstacles(ctx: Context, name: string): Promise<Obstacle[]> {
  try {
    return (await openDeployment(ctx, name)?.listObstacles()) ?? [];
  } catch (error) {
    if (error instanceof DeploymentUnreadable) return [toLocalObstacle(error.message, error.remedy)];
    throw error;
  }
}
