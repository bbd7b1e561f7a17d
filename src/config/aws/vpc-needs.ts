import type { CaptureSource } from '#core/aws/capture-sources.ts';
import type { RouteNeeds } from '#core/aws/vpc-routes.ts';
import { isSecondVaultCopiedOnAws } from '../from-aws.ts';
import { isChainNode, isSetNode } from '../order.ts';
import type { Config } from '../schema.ts';
import { getCaptureSources } from './capture-sources.ts';
import type { TaskNode } from './drill-tasks.ts';
import { planEksFunctions } from './eks.ts';

/** IAM is a global service, so its endpoint's name has no Region. */
const IAM_ENDPOINT = 'com.amazonaws.iam';

/** A Fargate task also pulls its image and writes its log through its subnet. Lambda does both outside the VPC. */
const TASK_SERVICES = ['s3', 'kms', 'ecr.api', 'ecr.dkr', 'logs'];

const listNeeded = (needs: Readonly<Record<string, boolean>>): string[] =>
  Object.keys(needs).filter((name) => needs[name]);

/** What the functions in `aws.vpc` call. Those of a node with its own `vpc` have their own list. */
export function getFunctionNeeds(config: Config): RouteNeeds {
  const { aws, nodes, members = [] } = config;
  const sources = Object.values(getCaptureSources(config)).flatMap((each) => Object.values(each));
  const hasSnapshots = sources.some((source) => 'rds' in source);
  const hasMembers = members.some((member) => 'account' in member);
  const hasProbes = nodes.some((node) => isSetNode(node) && node.probe !== undefined);
  const recovers = aws?.recoveryWorkflow === true;
  const scalesServices = recovers && nodes.some(({ deployment }) => deployment?.ecs !== undefined);
  const testsSnapshots = hasSnapshots && aws?.drills !== undefined;
  const copiesSnapshots = hasSnapshots && isSecondVaultCopiedOnAws(config);

  const services = listNeeded({
    s3: true,
    kms: true,
    secretsmanager: true,
    states: true,
    rds: hasSnapshots,
    ec2: hasSnapshots,
    lambda: hasProbes || hasMembers || testsSnapshots || recovers,
    sts: copiesSnapshots || hasMembers || recovers,
    ecs: sources.some((source) => 'dump' in source) || scalesServices,
    'application-autoscaling': scalesServices,
    eks: planEksFunctions(config).some(({ placement }) => placement === undefined),
    cloudformation: recovers,
  });
  const remote = recovers ? [IAM_ENDPOINT] : [];
  const unlocatedMembers = members.flatMap((each) => ('account' in each && each.bucket === undefined ? each.id : []));
  return {
    services,
    remote,
    copyRegions: listCopyRegions(config),
    unlocatedMembers,
    publicNodes: listPublicNodes(config),
    sendsMessages: (config.notify?.emails ?? []).length > 0,
  };
}

function listCopyRegions(config: Config): string[] {
  const { aws, secondVault, members = [] } = config;
  const second = isSecondVaultCopiedOnAws(config) ? secondVault?.s3?.region : undefined;
  const ofMembers = members.map((member) => ('account' in member && !member.endpoint ? member.region : undefined));
  const isOther = (region: string | undefined): region is string => region !== undefined && region !== aws?.region;

  return [...new Set([second, ...ofMembers])].filter(isOther);
}

const callsNode = (source: CaptureSource): boolean =>
  'identities' in source ||
  'fetched' in source ||
  ('keptIdentities' in source && source.keptIdentities.url !== undefined);

/** A node without `vpc` is called only at public addresses, also from `aws.vpc`. */
function listPublicNodes(config: Config): string[] {
  const sources = getCaptureSources(config);
  return config.nodes
    .filter(({ vpc }) => vpc === undefined)
    .filter((node) => isChainNode(node) || Object.values(sources[node.name] ?? {}).some(callsNode))
    .map(({ name }) => name);
}

/** What the functions in `secondVault.vpc` call. Retention reads the age of its own role. */
export function getSecondFunctionNeeds({ secondVault, notify }: Config): RouteNeeds {
  return {
    services: ['s3', 'kms', 'rds'],
    remote: secondVault?.retention === undefined ? [] : [IAM_ENDPOINT],
    sendsMessages: (notify?.emails ?? []).length > 0,
  };
}

/**
 * The services that the tasks of these nodes call from the subnets of restore tests. Restored databases and the Lambda
 * that reads them call none, and a node with `vpc` is tested there.
 */
export function listTestTaskServices(nodes: readonly TaskNode[], isSecondAccount: boolean): string[] {
  if (nodes.every(({ vpc }) => vpc !== undefined)) return [];
  if (!isSecondAccount) return TASK_SERVICES;

  const hasSnapshots = nodes.some((each) => each.hasSnapshots);
  const secretsmanager = nodes.some((each) => each.hasEncryptedFiles);
  return [...TASK_SERVICES, ...listNeeded({ sts: true, rds: hasSnapshots, ec2: hasSnapshots, secretsmanager })];
}
