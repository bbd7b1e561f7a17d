import { computeCaptureEnvironmentBytes, ENVIRONMENT_LIMIT } from '#core/aws/capture-environment.ts';
import type { CaptureSources } from '#core/aws/capture-sources.ts';
import type { SetNode, VpcPlacement } from '../nodes.ts';
import { isSetNode } from '../order.ts';
import type { Config } from '../schema.ts';
import { omitArchives } from '../sets/archives.ts';
import { type BackupNode, getBackupNodes } from '../sets/backup-nodes.ts';
import { type FargateNode, getCaptureSources, getFargateNodes } from './capture-sources.ts';
import { type ProbeDeployment, planProbe } from './probes.ts';

/** Nodes that share steps, a state machine and a stack. */
export interface NodeGroup {
  readonly nodes: readonly BackupNode[];
  readonly captures: CaptureSources;
  /** The VPC from which all nodes of the group are reachable. */
  readonly vpc: VpcPlacement | undefined;
  /** Size and network of dump tasks, by node. */
  readonly fargate: Readonly<Record<string, FargateNode>>;
  readonly probes: readonly ProbeDeployment[];
}

/**
 * Resources for nodes. CloudFormation allows 500 in a stack; the vault, the steps and their alarms need less than 150.
 * A node needs up to 10 (its schedule and alarms), 6 more with dump tasks, 4 with a probe, 5 on EKS, and up to 2 for
 * each component.
 */
const MAX_NODE_RESOURCES = 350;
const estimateStackResourceCount = (group: NodeGroup, nodes: Config['nodes']): number =>
  group.nodes.reduce((sum, { run }) => sum + 10 + 2 * run.components.length, 0) +
  6 * Object.keys(group.fargate).length +
  // Counting the default probes would move deployed nodes to another group.
  4 * group.probes.filter(({ isAutomatic }) => isAutomatic !== true).length +
  5 * omitArchives(nodes).filter(({ name, deployment }) => deployment?.eks && name in group.captures).length;

/**
 * Divides nodes, in the order of the config, into groups that fit into a stack and a Lambda's environment. Only nodes
 * of the same private network and `stackGroup` share a group. Each node goes into the newest group of its network, or a new one, so
 * adding a node at the end moves no other. There is always a first group.
 */
export function groupNodesIntoStacks(config: Config): readonly NodeGroup[] {
  const captures = getCaptureSources(config);
  const tasks = getFargateNodes(config);
  const configured = new Map(config.nodes.filter(isSetNode).map((node) => [node.name as string, node]));
  const getGroupKey = (name = '') => `${configured.get(name)?.stackGroup}:${getVpcKey(configured.get(name)?.vpc)}`;
  const probes = [...configured.values()].flatMap((node) => planProbe(config.network, node) ?? []);
  const groups: NodeGroup[] = [];
  for (const node of getBackupNodes(config)) {
    const { node: name } = node.run;
    if (configured.get(name)?.machine !== undefined) continue;

    const fargate = tasks[name] === undefined ? {} : { [name]: tasks[name] };
    const alone = {
      nodes: [node],
      captures: { [name]: captures[name] ?? {} },
      vpc: configured.get(name)?.vpc,
      fargate,
      probes: probes.filter(({ probed }) => probed.node === name),
    };
    const at = groups.findLastIndex(({ nodes }) => getGroupKey(nodes[0]?.run.node) === getGroupKey(name));
    const together = groups[at] && mergeGroups(groups[at], alone);
    if (together !== undefined && fitsInStack(config, together)) groups[at] = together;
    else groups.push(alone);
  }
  return groups.length === 0 ? [{ nodes: [], captures: {}, vpc: undefined, fargate: {}, probes: [] }] : groups;
}

const mergeGroups = (group: NodeGroup, { nodes, captures, vpc, fargate, probes }: NodeGroup): NodeGroup => ({
  nodes: [...group.nodes, ...nodes],
  captures: { ...group.captures, ...captures },
  vpc,
  fargate: { ...group.fargate, ...fargate },
  probes: [...group.probes, ...probes],
});

/** The variable that `aws.serverSideEncryption` adds to the environment, with the ARN of a key. */
const ENCRYPTION_BYTES = 110;

function fitsInStack({ network, aws, nodes }: Config, group: NodeGroup): boolean {
  const reservedBytes = aws?.serverSideEncryption === undefined ? 0 : ENCRYPTION_BYTES;
  const { captures, fargate } = group;
  const vpcs = Object.fromEntries(Object.entries(fargate).map(([node, { vpc }]) => [node, vpc]));
  return (
    computeCaptureEnvironmentBytes(network, captures, vpcs) + reservedBytes <= ENVIRONMENT_LIMIT &&
    estimateEnvironmentBytes(captures, Object.keys(fargate).length) <= ROUGH_LIMIT &&
    estimateStackResourceCount(group, nodes) <= MAX_NODE_RESOURCES
  );
}

/**
 * A second, coarser estimate of the Lambda environment's size. Removing this limit would make some groups larger, and
 * move already deployed nodes to another stack.
 */
const estimateEnvironmentBytes = (captures: CaptureSources, fargateNodeCount: number): number =>
  new TextEncoder().encode(JSON.stringify(captures)).length + fargateNodeCount * 500;
const ROUGH_LIMIT = 3_500;

const getVpcKey = (vpc: SetNode['vpc']): string =>
  vpc === undefined
    ? ''
    : JSON.stringify([vpc.id, vpc.subnets.toSorted(), vpc.securityGroups.toSorted(), vpc.stackGroup]);

/**
 * Lists the nodes whose `vpc` differs from an earlier node's (`like`) only in the order of its lists. Earlier releases
 * deployed them in separate stacks, and the config does not show whether that has happened.
 */
export function listNodesWithReorderedVpc({ nodes }: Config): { node: string; like: string }[] {
  return [...Map.groupBy(nodes.filter(isSetNode), ({ vpc }) => getVpcKey(vpc)).values()].flatMap(([first, ...others]) =>
    others
      .filter(({ vpc }) => JSON.stringify(vpc) !== JSON.stringify(first?.vpc))
      .map(({ name }) => ({ node: name, like: first?.name ?? '' })),
  );
}
