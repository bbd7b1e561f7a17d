import { runsOnAws } from '../../../config/from-aws.ts';
import type { SetNode } from '../../../config/nodes.ts';
import { buildDeploymentSteps, type Deployment } from '../../../core/restore/deployments.ts';
import type { Command, DeploymentSteps } from '../../../core/restore/plan.ts';
import type { Vault } from '../../../core/vault.ts';
import { parseConnection } from '../../../io/postgres/connection.ts';
import type { Protocol, RestoredPart } from '../../../protocols/protocol.ts';
import type { Context } from '../../shared/context.ts';
import type { PreparedNode } from '../../shared/nodes.ts';
import { findLedgerholdSystemdUnit, readComposeSettings } from '../apply/query-deployment.ts';
import { prepareNodeWithNewestSetFallback } from './parts.ts';

/**
 * Builds the steps that stop a node before a restore and start it afterwards. Queries a running deployment for details.
 */
export async function planDeploymentSteps(
  ctx: Context | undefined,
  prepared: PreparedNode | undefined,
  { restore: { composeEnvironment, steps, buildStartSteps } }: Protocol,
  restored: readonly RestoredPart[],
): Promise<DeploymentSteps> {
  const aroundStart = buildStartSteps?.(restored);
  if (ctx === undefined || prepared === undefined) return buildDeploymentSteps(undefined, { steps, aroundStart });
  const { node, components, databases } = prepared;
  const isScheduledOnAws = runsOnAws(ctx.config, node) || (ctx.config.aws !== undefined && node.fargate !== undefined);
  const backups = isScheduledOnAws ? ('aws' as const) : await findLedgerholdSystemdUnit(ctx.childEnv);
  const deployment: Deployment | undefined =
    node.deployment !== undefined && 'compose' in node.deployment
      ? { compose: { ...node.deployment.compose, dir: ctx.path(node.deployment.compose.dir) } }
      : node.deployment;
  if (deployment === undefined || !('compose' in deployment) || composeEnvironment === undefined) {
    return buildDeploymentSteps(deployment, { backups, steps, aroundStart });
  }
  const byRole = components.flatMap(({ component, role }) => {
    const source = databases.get(component);
    return source === undefined ? [] : [[role, parseConnection(source).database] as const];
  });
  const compose = await readComposeSettings(deployment.compose.dir, ctx.childEnv);
  return buildDeploymentSteps(deployment, {
    backups,
    aroundStart,
    environment: composeEnvironment({ ...compose, databases: new Map(byRole) }),
  });
}

export interface NodeSteps {
  readonly node: string;
  readonly deployment: Pick<DeploymentSteps, 'stop' | 'start'>;
}

/** Builds the stop and start steps of a node that has no restore plan of its own. The node may be stopped. */
export async function planUnrestoredNodeSteps(ctx: Context, vault: Vault, config: SetNode): Promise<NodeSteps> {
  const node = await prepareNodeWithNewestSetFallback(ctx, config, vault);
  return { node: config.name, deployment: await planDeploymentSteps(ctx, node, node.protocol, node.components) };
}

/** Merges the steps of all nodes. Each appears once, with the names of its nodes, and each node's order is kept. */
export function mergeNodeSteps(nodes: readonly NodeSteps[], phase: 'stop' | 'start'): Command[] {
  const steps = nodes.flatMap(({ node, deployment }) => deployment[phase].map((step) => ({ node, step })));
  const order: string[] = [];
  for (const { deployment } of nodes) {
    let next = order.length;
    for (const { run } of deployment[phase].toReversed()) {
      if (!order.includes(run)) order.splice(next, 0, run);
      next = order.indexOf(run);
    }
  }
  return order.flatMap((command) => {
    const same = steps.filter(({ step }) => step.run === command);
    const [first] = same;
    const names = [...new Set(same.map(({ node }) => node))].join(', ');
    if (first === undefined) return [];
    const { run, why } = first.step;
    return [run.startsWith('# ') ? { run: `# ${names}: ${run.slice(2)}`, why } : { run, why: `${names}: ${why}` }];
  });
}
