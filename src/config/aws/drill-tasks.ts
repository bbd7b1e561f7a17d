import { DrillTaskSize } from '#core/drills/task.ts';
import type { NodeName } from '#core/names.ts';
import { pickStorageArgs } from '#protocols/ethereum/restore/storage.ts';
import type { TestVpc, VpcPlacement } from '../nodes.ts';
import { isChainNode } from '../order.ts';
import type { Config } from '../schema.ts';
import { isArchive } from '../sets/archives.ts';
import type { PathProblem } from '../yaml/source-map.ts';
import { getCaptureSources } from './capture-sources.ts';

/** A node whose restore a Fargate task can test. */
export interface TaskNode {
  readonly node: NodeName;
  /** The image with the client. Only a chain has one. */
  readonly image?: string;
  readonly storesState?: boolean;
  readonly storageArgs?: readonly string[];
  readonly vpc?: VpcPlacement | undefined;
  readonly hasSnapshots?: boolean;
  readonly hasClusters?: boolean;
  readonly hasEncryptedFiles?: boolean;
}

/** The restore tests that one account runs in Fargate. */
export interface DrillTaskPlan {
  readonly nodes: readonly TaskNode[];
  readonly everyDays: number;
  /** The days between two tests of a node's oldest kept backup. Default: it is not tested. */
  readonly oldestEveryDays?: number | undefined;
  readonly size: DrillTaskSize;
  /** Existing subnets for the nodes without `vpc`. Default: a new VPC. */
  readonly testVpc?: TestVpc | undefined;
}

function listTaskNodes(config: Config): TaskNode[] {
  const captured = getCaptureSources(config);
  return config.nodes.flatMap((each): TaskNode[] => {
    const { name: node, vpc } = each;
    // A command can enable a chain after the deployment.
    if (isChainNode(each)) {
      const { restore } = each;
      if (restore?.image === undefined) return [];
      const state = restore.storeState && { storesState: true, storageArgs: pickStorageArgs(restore.args) };
      return [{ node, vpc, image: restore.image, ...state }];
    }
    const sources = Object.values(captured[node] ?? {});
    if (!each.enabled || sources.some((source) => 'elsewhere' in source)) return [];
    const hasEncryptedFiles = sources.some((source) => !('rds' in source || 'keptIdentities' in source));
    const inRds = sources.flatMap((source) => ('rds' in source ? source.rds : []));
    return [
      {
        node,
        vpc,
        hasSnapshots: inRds.length > 0,
        hasClusters: inRds.some((rds) => 'cluster' in rds),
        hasEncryptedFiles,
      },
    ];
  });
}

/** In the first account, Lambdas test the nodes that have snapshots. Archives are tested in Fargate unasked. */
export function planDrillTasks(config: Config): DrillTaskPlan | undefined {
  if (config.aws?.drills === undefined) return undefined;
  const { every: everyDays, oldestEvery: oldestEveryDays, fargate: size, vpc: testVpc } = config.aws.drills;
  const settings = { everyDays, oldestEveryDays, testVpc };
  const nodes = listTaskNodes(config).filter(({ hasSnapshots }) => hasSnapshots !== true);
  if (size !== undefined) return { ...settings, size, nodes };
  const archives = nodes.filter(({ node }) => config.nodes.some((each) => each.name === node && isArchive(each)));
  return archives.length === 0 ? undefined : { ...settings, size: DrillTaskSize.parse({}), nodes: archives };
}

/** The second account has none of the nodes' networks. */
export function planCopyDrillTasks(config: Config): DrillTaskPlan | undefined {
  const { every: everyDays = 0, fargate: size, vpc: testVpc } = config.secondVault?.drills ?? {};
  return (
    size && { everyDays, size, testVpc, nodes: listTaskNodes(config).map((node) => ({ ...node, vpc: undefined })) }
  );
}

export const isDrilledInFargate = (config: Config, name: string | undefined): boolean =>
  planDrillTasks(config)?.nodes.some(({ node }) => node === name) === true;

const NOTHING = 'no node can be tested so: give a chain its `restore.image` (the prop `clientImage`), or remove this';

/** Each takes 9 of a stack's 500 resources. */
export const MAX_TASK_NODES = 40;

/** Why the requested tests could never pass. */
export function* findDrillTaskProblems(config: Config): Generator<PathProblem> {
  const { aws, secondVault, encryption, nodes } = config;
  const first = planDrillTasks(config);
  const second = planCopyDrillTasks(config);
  for (const [index, node] of nodes.entries()) {
    if (!isChainNode(node) || node.restore?.image === undefined) continue;
    const path = ['nodes', index, 'restore', 'image'];
    if (node.restore.genesis === undefined) yield [path, 'the client needs the chain’s `genesis`: name that file too'];
    if ((first ?? second) === undefined)
      yield [path, 'no test uses it: set `aws.drills.fargate` (the prop `testRestoreInFargate`), or remove this'];
  }
  if ([first, second].some((plan) => (plan?.nodes.length ?? 0) > MAX_TASK_NODES))
    yield [['nodes'], `Fargate can test ${MAX_TASK_NODES} nodes of a network: move the others into another network`];
  if (first?.nodes.length === 0) yield [['aws', 'drills', 'fargate'], NOTHING];
  if (second === undefined) return;
  const path = ['secondVault', 'drills'];
  const { account, region } = secondVault?.s3 ?? {};
  if (second.nodes.length === 0) yield [path, NOTHING];
  if (account === aws?.account && region === aws?.region)
    yield [path, 'only a bucket in another account or Region of AWS has tests of its own: remove this'];
  const secret = secondVault?.drills?.identitySecret;
  if (secret !== undefined && !secret.includes(`:${region}:${account}:`))
    yield [[...path, 'identitySecret'], 'name a secret in the account and Region of the second vault'];
  const encrypted = second.nodes.find(({ hasEncryptedFiles }) => hasEncryptedFiles);
  const remedy = 'add an age key to `recipients`, and name the secret with its private key in `identitySecret`';
  if (encrypted && (secret === undefined || encryption === 'none' || encryption.recipients === undefined))
    yield [path, `the second account cannot decrypt the backups of ${encrypted.node}: ${remedy}`];
}
