import { isDeepStrictEqual } from 'node:util';
import { isSetNode } from '#config/order.ts';
import type { Config } from '#config/schema.ts';
import type { ClusterWorkloads, Deployment, EksWorkloads } from '#core/restore/deployments.ts';
import type { Workloads } from '#core/restore/workloads.ts';
import { getProtocol } from '#protocols/registry.ts';
import type { DeploymentConfig } from '#protocols/schema/node-schema.ts';
import type { LoadedConfig } from '../../shared/config.ts';
import { type Context, getCurrentName } from '../../shared/context.ts';
import { openCommands } from './commands.ts';
import { openCompose, readCalledScript } from './compose.ts';
import { type Asker, DeploymentUnreadable, type LiveDeployment, type Obstacle, toLocalObstacle } from './deployment.ts';
import { openEcs } from './ecs.ts';
import { openEks, openEksWorkloads } from './eks.ts';
import { openKubectlWorkloads, openKubernetes } from './kubernetes.ts';
import { openSystemd } from './systemd.ts';

/** A node's `deployment` with absolute folders. Empty if it has none. */
export function resolveDeployment(
  ctx: LoadedConfig & Pick<Context, 'currentNames'>,
  deployment: DeploymentConfig | undefined,
): Deployment {
  const { path, config } = ctx;
  const { compose, commands, kubernetes, eks, ecs, systemd } = deployment ?? {};
  if (eks !== undefined) {
    const workloads = resolveEks(config, eks);
    return { eks: { ...workloads, node: getCurrentName(ctx, workloads.node) } };
  }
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

/** The function has the name of the node that the `deployment` was written for, and not of one that is derived from it. */
export function resolveEks(config: Config, eks: NonNullable<DeploymentConfig['eks']>): EksWorkloads {
  const node = config.nodes.find(({ deployment }) => isDeepStrictEqual(deployment?.eks, eks));
  if (node === undefined) throw new TypeError('a deployment that is not in the config');
  return { ...eks, network: config.network, node: node.name, region: config.aws?.region };
}

export const openWorkloads = async (ctx: Asker, node: ClusterWorkloads): Promise<Workloads> =>
  'cluster' in node ? openEksWorkloads(ctx, node) : openKubectlWorkloads(ctx, node);

/** Undefined if the config gives the node no `deployment`. */
export function openDeployment(ctx: Context, name: string): LiveDeployment | undefined {
  const node = ctx.config.nodes.find((each) => each.name === name);
  if (node === undefined) return undefined;
  const { compose, kubernetes, eks, ecs, systemd, commands } = resolveDeployment(ctx, node.deployment);
  if (kubernetes !== undefined) return openKubernetes(ctx, kubernetes);
  if (eks !== undefined) return openEks(ctx, eks);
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
