import { ENVIRONMENT_LIMIT, environmentBytes } from '../core/snapshots/capture-environment.ts';
import type { CaptureSources } from '../core/snapshots/capture-sources.ts';
import { type BackupNode, backupNodes } from './backup-nodes.ts';
import { captureSources, type FargateNode, fargateNodes } from './capture-sources.ts';
import type { SetNode, VpcPlace } from './nodes.ts';
import { isSetNode } from './order.ts';
import type { Config } from './schema.ts';

/** Nodes that share steps, a state machine and a stack. */
export interface NodeGroup {
  readonly nodes: readonly BackupNode[];
  readonly captures: CaptureSources;
  /** The network that reaches all of them. */
  readonly vpc: VpcPlace | undefined;
  /** Size and network of dump tasks, by node. */
  readonly fargate: Readonly<Record<string, FargateNode>>;
}

/**
 * Resources for nodes. CloudFormation allows 500 in a stack; the vault, the steps and their alarms need less than 150.
 * A node needs up to 10 (its schedule and alarms), 6 more with dump tasks, and up to 2 for each component.
 */
const ROOM = 350;
const resourcesOf = (group: NodeGroup): number =>
  group.nodes.reduce((sum, { run }) => sum + 10 + 2 * run.components.length, 0) + 6 * Object.keys(group.fargate).length;

/**
 * Divides nodes, in the order of the config, into groups that fit into a stack and a Lambda's environment. Only nodes
 * of the same private network share a group. Each node goes into the newest group of its network, or a new one, so
 * adding a node at the end moves no other. There is always a first group.
 */
export function nodeGroups(config: Config): readonly NodeGroup[] {
  const captures = captureSources(config);
  const tasks = fargateNodes(config);
  const places = new Map(config.nodes.filter(isSetNode).map((node) => [node.name as string, node.vpc]));
  const groups: NodeGroup[] = [];
  for (const node of backupNodes(config)) {
    const { node: name } = node.run;
    const fargate = tasks[name] === undefined ? {} : { [name]: tasks[name] };
    const alone = { nodes: [node], captures: { [name]: captures[name] ?? {} }, vpc: places.get(name), fargate };
    const at = groups.findLastIndex(({ vpc }) => samePlace(vpc, alone.vpc));
    const together = groups[at] && joined(groups[at], alone);
    if (together !== undefined && fits(config.network, together)) groups[at] = together;
    else groups.push(alone);
  }
  return groups.length === 0 ? [{ nodes: [], captures: {}, vpc: undefined, fargate: {} }] : groups;
}

const joined = (group: NodeGroup, { nodes, captures, vpc, fargate }: NodeGroup): NodeGroup => ({
  nodes: [...group.nodes, ...nodes],
  captures: { ...group.captures, ...captures },
  vpc,
  fargate: { ...group.fargate, ...fargate },
});

function fits(network: string, group: NodeGroup): boolean {
  const { captures, fargate } = group;
  const places = Object.fromEntries(Object.entries(fargate).map(([node, { vpc }]) => [node, vpc]));
  return (
    environmentBytes(network, captures, places) <= ENVIRONMENT_LIMIT &&
    roughBytes(captures, Object.keys(fargate).length) <= ROUGH_LIMIT &&
    resourcesOf(group) <= ROOM
  );
}

/**
 * A rougher measure of the same environment. Without it some groups would be larger, and nodes of deployed stacks would
 * move to another stack.
 */
const roughBytes = (captures: CaptureSources, places: number): number =>
  new TextEncoder().encode(JSON.stringify(captures)).length + places * 500;
const ROUGH_LIMIT = 3_500;

const samePlace = (one: SetNode['vpc'], other: SetNode['vpc']): boolean =>
  JSON.stringify(one) === JSON.stringify(other);
