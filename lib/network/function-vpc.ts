import type { Construct } from 'constructs';
import type { VpcPlacement } from '#config/nodes.ts';

const placements = new WeakMap<Construct, VpcPlacement>();

/** Places all functions below `scope` that have no VPC of their own. Call it before they are created. */
export function setFunctionVpc(scope: Construct, vpc: VpcPlacement | undefined): void {
  if (vpc !== undefined) placements.set(scope, vpc);
}

/** The VPC of the nearest scope that has one. */
export const findFunctionVpc = (construct: Construct): VpcPlacement | undefined =>
  construct.node.scopes.map((scope) => placements.get(scope)).findLast((vpc) => vpc !== undefined);
