/** Nodes of a stack that a machine backs up. The machine only captures, and the stack does everything else. */

import type { AnyNode, SetNode } from '../nodes.ts';

export type MachineNode = SetNode & { readonly machine: NonNullable<SetNode['machine']> };

export const isMachineNode = (node: AnyNode): node is MachineNode => 'machine' in node && node.machine !== undefined;

/** Why a node's `machine` cannot work. Undefined if it can. */
export function explainUnusableMachine(node: MachineNode, hasAws: boolean): string | undefined {
  if (!hasAws) return 'only a config with `aws` names machines: remove this';
  if (Object.values(node.components).some(({ rds, rdsCluster }) => (rds ?? rdsCluster) !== undefined))
    return 'a machine’s role cannot take RDS snapshots: remove this, and the stack takes them';

  const ofStack = (['fargate', 'vpc'] as const).find((key) => node[key] !== undefined);
  return ofStack && `\`${ofStack}\` is for a node that the stack backs up: remove one of them`;
}
