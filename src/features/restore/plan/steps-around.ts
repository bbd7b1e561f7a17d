import type { CliContext } from '../../../cli/command.ts';
import { runsOnAws } from '../../../config/from-aws.ts';
import type { SetNode } from '../../../config/nodes.ts';
import { buildDeploymentSteps, type Deployment } from '../../../core/restore/deployments.ts';
import type { Command, DeploymentSteps } from '../../../core/restore/plan.ts';
import type { Vault } from '../../../core/vault.ts';
import { parseConnection } from '../../../io/postgres/connection.ts';
import type { Protocol } from '../../../protocols/protocol.ts';
import type { LoadedConfig } from '../../shared/config.ts';
import type { PreparedNode } from '../../shared/nodes.ts';
import { askCompose, backupService } from '../apply/ask-deployment.ts';
import { preparedNode } from './parts.ts';

/** The steps before and after a restore. A running deployment is asked for details. */
export async function stepsAround(
  shell: CliContext,
  loaded: LoadedConfig | undefined,
  prepared: PreparedNode | undefined,
  { restore: { composeEnvironment, steps } }: Protocol,
): Promise<DeploymentSteps> {
  if (loaded === undefined || prepared === undefined) return buildDeploymentSteps(undefined, { steps });
  const { node, components, databases } = prepared;
  const isScheduledOnAws =
    runsOnAws(loaded.config, node) || (loaded.config.aws !== undefined && node.fargate !== undefined);
  const backups = isScheduledOnAws ? ('aws' as const) : await backupService(shell.env);
  const deployment: Deployment | undefined =
    node.deployment !== undefined && 'compose' in node.deployment
      ? { compose: { ...node.deployment.compose, dir: loaded.path(node.deployment.compose.dir) } }
      : node.deployment;
  if (deployment === undefined || !('compose' in deployment) || composeEnvironment === undefined) {
    return buildDeploymentSteps(deployment, { backups, steps });
  }
  const byRole = components.flatMap(({ component, role }) => {
    const source = databases.get(component);
    return source === undefined ? [] : [[role, parseConnection(source).database] as const];
  });
  const asked = await askCompose(deployment.compose.dir, shell.env);
  return buildDeploymentSteps(deployment, {
    backups,
    environment: composeEnvironment({ ...asked, databases: new Map(byRole) }),
  });
}

export interface NodeSteps {
  readonly node: string;
  readonly deployment: Pick<DeploymentSteps, 'stop' | 'start'>;
}

/** The steps of a node that has no restore plan of its own. It may be stopped. */
export async function stepsOfNode(
  shell: CliContext,
  loaded: LoadedConfig,
  vault: Vault,
  config: SetNode,
): Promise<NodeSteps> {
  const node = await preparedNode(loaded, config, vault);
  return { node: config.name, deployment: await stepsAround(shell, loaded, node, node.protocol) };
}

/** The steps of all nodes, each with the names of those that have it. */
export function joinedSteps(nodes: readonly NodeSteps[], when: 'stop' | 'start'): Command[] {
  const steps = nodes.flatMap(({ node, deployment }) => deployment[when].map((step) => ({ node, step })));
  return [...Map.groupBy(steps, ({ step }) => step.run).values()].flatMap((same) => {
    const [first] = same;
    const names = [...new Set(same.map(({ node }) => node))].join(', ');
    if (first === undefined) return [];
    const { run, why } = first.step;
    return [run.startsWith('# ') ? { run: `# ${names}: ${run.slice(2)}`, why } : { run, why: `${names}: ${why}` }];
  });
}
