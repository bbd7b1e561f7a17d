import { type AwsAlarm, type AwsRule, awsAlarms, getCloudWatchAlarmRule } from '#core/alarms/alarms.ts';
import { type Dimension, GAUGES } from '#core/alarms/gauges.ts';
import type { CaptureSource } from '#core/aws/capture-sources.ts';
import { listCaptureSecretArns } from '#core/aws/capture-sources.ts';
import { listNodesWithTokenSecret } from '#core/aws/token-secrets.ts';
import { checksIdentities as hasIdentitiesAlarm } from '#core/checks/watched-node.ts';
import type { Deployed } from '#core/cost/cost.ts';
import { sum } from '#core/cost/month.ts';
import { toLockPolicy } from '#core/storage/object-lock.ts';
import { isSecondVaultCopiedOnAws, usesIntermediateCopies } from '../from-aws.ts';
import { isChainNode } from '../order.ts';
import type { Config } from '../schema.ts';
import { isMachineNode } from '../sections/machines.ts';
import { planDrillTasks } from './drill-tasks.ts';
import { getDrilledNodes, listOldestTested } from './drilled-nodes.ts';
import { groupNodesIntoStacks, type NodeGroup } from './node-groups.ts';
import { listWatchedMachines } from './watched-machines.ts';
import { toWatchedNode } from './watched-nodes.ts';

/** What the alarms of one stack monitor. */
interface MonitoredStack {
  /** Enabled nodes or chains, with the number of their components. */
  readonly nodes: readonly {
    readonly components: number;
    readonly checksIdentities: boolean;
    readonly secrets: boolean;
    readonly replicated?: boolean;
    readonly machine?: { readonly hasReplica: boolean };
  }[];
  readonly chain?: true;
  /** Number of nodes that this stack runs drills for. */
  readonly drilled?: number;
  /** Number of those whose oldest backup is tested too. */
  readonly oldest?: number;
  /** Alarms and alarm scopes that exist once in this stack, rather than once per node. */
  readonly has: ReadonlySet<AwsRule['each'] | AwsAlarm>;
}

/**
 * Counts the resources that AWS bills monthly in the stacks of both accounts. A test compares these counts with the
 * constructs in `lib`.
 */
export function countDeployedResources(config: Config): Deployed {
  const groups = groupNodesIntoStacks(config);
  const sources = groups.flatMap(({ captures }) => Object.values(captures).flatMap((each) => Object.values(each)));
  const chains = config.nodes.filter(isChainNode).length;
  const members = (config.members ?? []).some((member) => 'account' in member);
  const hasSecond = isSecondVaultCopiedOnAws(config);
  const stacks: readonly MonitoredStack[] = [
    ...groups.map((group, index) => ({
      nodes: [...summarizeEnabledNodes(group), ...(index === 0 ? summarizeMachines(config) : [])],
      has: getOncePerStackAlarms(index === 0, sources, config),
    })),
    ...Array.from({ length: chains }, () => CHAIN),
    ...(members ? [{ nodes: [], has: new Set(['members'] as const) }] : []),
    ...(toLockPolicy(config.aws?.objectLock, 'deployed').renew === true ? [LOCKS, ...(hasSecond ? [LOCKS] : [])] : []),
    ...listTestStacks(config),
    ...(config.aws?.reports === undefined ? [] : [REPORTS]),
    ...(hasSecond && config.secondVault?.retention ? [{ nodes: [], has: new Set(['RETENTION_FAILED'] as const) }] : []),
  ];
  const alarms = sum(stacks, (stack) => sum(awsAlarms, (name) => countAlarms(name, stack)));
  const secrets = sources.filter(isStoredAsSecret).length;
  const nodes = stacks.flatMap((stack) => stack.nodes);
  return {
    // The second account has an alarm for copies that stop, two for its retention, two for its tests, and keys for its bucket and its alarms.
    alarms:
      alarms +
      (hasSecond ? 1 : 0) +
      (hasSecond && config.secondVault?.retention ? 2 : 0) +
      (config.secondVault?.drills ? 2 : 0),
    metrics:
      countGaugesWithDimension('network') +
      countGaugesWithDimension('node') * nodes.length +
      nodes.filter(({ replicated }) => replicated === true).length +
      sum(nodes, ({ machine }) => (machine === undefined ? 0 : 3 + Number(machine.hasReplica))) +
      stacks.slice(1).filter((stack) => stack.nodes.length > 0).length +
      2 * stacks.flatMap((stack) => (stack.chain === true ? stack.nodes : [])).length +
      sum(nodes, ({ components }) => components),
    // One KMS key each for the bucket, data keys, signatures and alarms, and a fifth if there are secrets.
    keys: (secrets > 0 ? 5 : 4) + (hasSecond ? 2 : 0) + Number(usesIntermediateCopies(config)),
    secrets: secrets + sum(groups, (group) => listNodesWithTokenSecret(group.nodes, group.captures).length),
  };
}

/** The tests by Lambdas and those in Fargate each have their own alarms. */
const listTestStacks = (config: Config): MonitoredStack[] =>
  [getDrilledNodes(config), planDrillTasks(config)?.nodes ?? []]
    .filter((tested) => tested.length > 0)
    .map((tested) => ({
      nodes: [],
      drilled: tested.length,
      oldest: listOldestTested(tested, config.aws?.drills?.oldestEvery).length,
      has: new Set(['drills']),
    }));

/** Whether the source is node identities or keys, which are copied to Secrets Manager. */
export const isStoredAsSecret = (source: CaptureSource): boolean => 'identities' in source || 'fetched' in source;

const summarizeEnabledNodes = ({ nodes, captures }: NodeGroup): MonitoredStack['nodes'] =>
  nodes
    .filter(({ enabled }) => enabled)
    .map((node) => {
      const sources = captures[node.run.node] ?? {};
      return {
        components: node.run.components.length,
        checksIdentities: hasIdentitiesAlarm(toWatchedNode(node, sources, 'UTC')),
        secrets: Object.values(sources).some(isStoredAsSecret) || listCaptureSecretArns(sources).length > 0,
        replicated: node.replication !== undefined,
      };
    });

const summarizeMachines = (config: Config): MonitoredStack['nodes'] =>
  listWatchedMachines(config).map(({ watched, hasReplica }) => ({
    components: watched.components.length,
    checksIdentities: hasIdentitiesAlarm(watched),
    secrets: false,
    machine: { hasReplica },
  }));

const LOCKS: MonitoredStack = { nodes: [], has: new Set(['locks'] as const) };
const REPORTS: MonitoredStack = { nodes: [], has: new Set(['reports'] as const) };
const PER_WORKFLOW = ['workflow', 'SCHEDULE_UNDELIVERED'] as const;
const CHAIN: MonitoredStack = {
  nodes: [{ components: 1, checksIdentities: false, secrets: false }],
  chain: true,
  has: new Set(PER_WORKFLOW),
};

function getOncePerStackAlarms(
  isFirstStack: boolean,
  sources: readonly CaptureSource[],
  config: Config,
): MonitoredStack['has'] {
  // A network of chains and machines has no workflow in its first stack.
  const has = new Set<AwsRule['each'] | AwsAlarm>(
    config.nodes.every((node) => isChainNode(node) || isMachineNode(node)) ? [] : PER_WORKFLOW,
  );
  if (!isFirstStack) return has;
  for (const each of ['retention', 'RETENTION_FAILED', 'KEY_ENDANGERED', 'CHECK_FAILED', 'WATCHDOG_SILENT'] as const)
    has.add(each);
  has
    .add('config')
    .add('KEY_UNCONFIRMED')
    .add('COUNTERPARTY_DISAGREES')
    .add('POLICY_SHORTENED')
    .add('READ_BACK_OVERDUE');
  if (sources.some((source) => 'rds' in source)) has.add('SNAPSHOT_QUOTA');
  if (isSecondVaultCopiedOnAws(config)) has.add('second vault');
  return has;
}

function countAlarms(name: AwsAlarm, { nodes, chain, drilled = 0, oldest = 0, has }: MonitoredStack): number {
  const { each, metric } = getCloudWatchAlarmRule(name);
  const watched = nodes.filter(({ checksIdentities, secrets }) => {
    if (name === 'IDENTITIES_MISSING') return checksIdentities;
    return name !== 'IDENTITY_UNREADABLE' || secrets;
  });
  if (name === 'NODE_WENT_BACK' && chain === true) return 0;
  if (name === 'WATCHDOG_SILENT' && nodes.length > 0) return 1;
  if (each === 'component') return sum(watched, ({ components }) => components);
  if (each === 'node') return watched.length;
  if (each === 'drilled node') return name === 'OLDER_TEST_FAILED' ? oldest : drilled;
  if (each === 'replicated node') return nodes.filter(({ replicated }) => replicated === true).length;
  if (each === 'machine') return nodes.filter(({ machine }) => machine !== undefined).length;
  if (each === 'replica') return nodes.filter(({ machine }) => machine?.hasReplica === true).length;
  if (each === 'chain') return chain === true ? nodes.length : 0;
  return has.has(each) || has.has(name) ? ('names' in metric ? metric.names.length : 1) : 0;
}

/**
 * Counts the gauges that are emitted once per value of `dimension`, such as once per node. Excludes those
 * that only some nodes emit.
 */
const countGaugesWithDimension = (dimension: Dimension): number =>
  Object.entries(GAUGES).filter(
    ([name, { of }]) =>
      of.at(-1) === dimension &&
      ![
        'ReplicationFaults',
        'Replacements',
        'ChainHalts',
        'HistoryGaps',
        'PolicyWaits',
        'ReadBackWaits',
        'OlderTestFailed',
        'WatchdogRuns',
        'MachineChecks',
        'ReplicaFaults',
        'MachinePages',
        'MachineNotices',
      ].includes(name),
  ).length;
