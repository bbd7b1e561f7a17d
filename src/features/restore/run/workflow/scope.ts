import { isRecoveredByWorkflow } from '#config/aws/recovery.ts';
import type { LoadedConfig } from '#features/shared/config.ts';
import { NotSupportedYet, requireNamedOrOnlyNode, UnknownNode } from '#features/shared/config.ts';
import type { Context } from '#features/shared/context.ts';
import { isInConfig } from '#features/shared/inventory/retired-nodes.ts';
import type { DeploymentConfig } from '#protocols/schema/node-schema.ts';

/** Throws `UnknownNode`, or `NotSupportedYet` for a node with dumps, volumes or a chain. */
export function assertRecoveredByWorkflow(ctx: Context, names: readonly string[]): void {
  const unknown = names.find((name) => !isInConfig(ctx.config, name));
  if (unknown !== undefined)
    throw new UnknownNode(
      `the config has no node ${unknown}`,
      'Check the name. To recover a renamed or retired node, run `ledgerhold restore run` without the workflow.',
    );

  const other = names.find((name) => !isRecoveredByWorkflow(requireNamedOrOnlyNode(ctx.config, name)));
  if (other === undefined) return;
  throw new NotSupportedYet(
    `the workflow recovers only nodes whose databases are all in RDS, and ${other} is not one`,
    `Run \`${ctx.formatCommand(['restore', 'run', '--node', other], { identity: 'kms' })}\` on a machine that reaches the node.`,
  );
}

/** A Lambda has no shell and no kubectl, so it reaches only ECS and EKS. */
const isAskable = ({ ecs, eks }: DeploymentConfig): boolean => (ecs ?? eks) !== undefined;

/** Every other deployment becomes a person's work. */
export function keepAskableDeployments(loaded: LoadedConfig): LoadedConfig {
  const nodes = loaded.config.nodes.map((node) => {
    const { deployment, ...rest } = node;
    return deployment !== undefined && isAskable(deployment) ? node : rest;
  });
  return { ...loaded, config: { ...loaded.config, nodes } };
}

/** The nodes whose deployment `keepAskableDeployments` leaves to a person. */
export const listUnaskedNodes = ({ config }: LoadedConfig): string[] =>
  config.nodes.flatMap(({ name, deployment }) => (deployment === undefined || isAskable(deployment) ? [] : name));
