import type { AnyNode } from '#config/nodes.ts';
import { isSetNode } from '#config/order.ts';
import type { Config } from '#config/schema.ts';
import { getProtocol } from '#protocols/registry.ts';
import type { ComponentConfig } from '#protocols/schema/node-schema.ts';

// For which nodes and configs a check runs.

const hasComponent =
  (matches: (component: ComponentConfig) => boolean) =>
  (node: AnyNode): boolean =>
    isSetNode(node) && Object.values(node.components).some(matches);

export const hasPostgres = hasComponent(({ postgres }) => postgres !== undefined);
export const hasRds = hasComponent(({ rds, rdsCluster }) => (rds ?? rdsCluster) !== undefined);
export const hasLogin = hasComponent(({ postgres, positions }) => (postgres ?? positions) !== undefined);
export const isReadLive = (node: AnyNode): boolean =>
  hasPostgres(node) || (isSetNode(node) && node.probe !== undefined);
export const comparesPositions = (node: AnyNode): boolean =>
  isSetNode(node) && getProtocol(node.protocol).laws.length > 0;

export const hasNode =
  (matches: (node: AnyNode) => boolean) =>
  ({ nodes }: Config): boolean =>
    nodes.some(matches);
