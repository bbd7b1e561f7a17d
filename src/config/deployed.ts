import { type AwsAlarm, type AwsRule, awsAlarms, ruleOf } from '../core/alarms/alarms.ts';
import { type Dimension, GAUGES } from '../core/alarms/gauges.ts';
import type { Deployed } from '../core/cost/cost.ts';
import type { CaptureSource } from '../core/snapshots/capture-sources.ts';
import { secretsOf } from '../core/snapshots/capture-sources.ts';
import { drilledNodes } from './drilled-nodes.ts';
import { type NodeGroup, nodeGroups } from './node-groups.ts';
import { isChainNode } from './order.ts';
import type { Config } from './schema.ts';

/** What one stack's alarms are about. */
interface Watched {
  /** Enabled nodes or chains, with the number of their components. */
  readonly nodes: readonly {
    readonly components: number;
    readonly keeps: boolean;
    readonly secrets: boolean;
    readonly replicated?: boolean;
  }[];
  readonly chain?: true;
  /** Number of nodes that it drills. */
  readonly drilled?: number;
  /** What this stack has only once. */
  readonly has: ReadonlySet<AwsRule['each'] | AwsAlarm>;
}

/**
 * The number of resources in the stacks of the first account that AWS bills by the month. The constructs in `lib` make them;
 * a test compares the two.
 */
export function deployedOf(config: Config): Deployed {
  const groups = nodeGroups(config);
  const sources = groups.flatMap(({ captures }) => Object.values(captures).flatMap((each) => Object.values(each)));
  const chains = config.nodes.filter(isChainNode).length;
  const members = (config.members ?? []).some((member) => 'account' in member);
  const drilled = drilledNodes(config).length;
  const stacks: readonly Watched[] = [
    ...groups.map((group, index) => ({ nodes: watchedIn(group), has: hasOf(index === 0, sources, config) })),
    ...Array.from({ length: chains }, () => CHAIN),
    ...(members ? [{ nodes: [], has: new Set(['members'] as const) }] : []),
    ...(drilled > 0 ? [{ nodes: [], drilled, has: new Set(['drills'] as const) }] : []),
  ];
  const alarms = stacks.map((stack) => awsAlarms.map((name) => ({ name, count: alarmsOf(name, stack) })));
  const paging = alarms.map((each) => sum(each.filter(({ name }) => ruleOf(name).pages)));
  const secrets = sources.filter(isKept).length;
  const nodes = stacks.flatMap((stack) => stack.nodes);
  return {
    alarms: sum(alarms.flat()),
    composites: paging.reduce((total, count) => total + (count === 0 ? 0 : Math.ceil(count / ALARMS_A_RULE) + 1), 0),
    metrics:
      metricsOf('network') +
      metricsOf('node') * nodes.length +
      nodes.filter(({ replicated }) => replicated === true).length +
      stacks.flatMap((stack) => (stack.chain === true ? stack.nodes : [])).length +
      sum(nodes.map(({ components: count }) => ({ count }))),
    // For the bucket, for data keys, for signatures, for alarms. Secrets have one more.
    keys: secrets > 0 ? 5 : 4,
    secrets,
  };
}

/** Most alarms in one composite alarm, as in `lib/alarms/alarms.ts`. */
const ALARMS_A_RULE = 50;

/** Identities or keys, of which Secrets Manager has a copy. */
const isKept = (source: CaptureSource): boolean => 'identities' in source || 'fetched' in source;

const watchedIn = ({ nodes, captures }: NodeGroup): Watched['nodes'] =>
  nodes
    .filter(({ enabled }) => enabled)
    .map(({ run: { node, components }, replication }) => {
      const keeps = Object.values(captures[node] ?? {}).some(isKept);
      const secrets = keeps || secretsOf(captures[node] ?? {}).length > 0;
      return { components: components.length, keeps, secrets, replicated: replication !== undefined };
    });

const OF_EACH_WORKFLOW = ['workflow', 'SCHEDULE_UNDELIVERED'] as const;
const CHAIN: Watched = {
  nodes: [{ components: 1, keeps: false, secrets: false }],
  chain: true,
  has: new Set(OF_EACH_WORKFLOW),
};

function hasOf(first: boolean, sources: readonly CaptureSource[], { aws, secondVault }: Config): Watched['has'] {
  const has = new Set<AwsRule['each'] | AwsAlarm>(OF_EACH_WORKFLOW);
  if (!first) return has;
  for (const each of ['retention', 'RETENTION_FAILED', 'KEY_ENDANGERED', 'WATCHDOG_SILENT'] as const) has.add(each);
  if (sources.some((source) => 'rds' in source)) has.add('SNAPSHOT_QUOTA');
  if (aws !== undefined && secondVault?.s3 !== undefined && secondVault.s3.endpoint === undefined)
    has.add('second vault');
  return has;
}

function alarmsOf(name: AwsAlarm, { nodes, chain, drilled = 0, has }: Watched): number {
  const { each, metric } = ruleOf(name);
  const watched = nodes.filter(({ keeps, secrets }) => {
    if (name === 'IDENTITIES_MISSING') return keeps;
    return name !== 'IDENTITY_UNREADABLE' || secrets;
  });
  if (each === 'component') return sum(watched.map(({ components: count }) => ({ count })));
  if (each === 'node') return watched.length;
  if (each === 'drilled node') return drilled;
  if (each === 'replicated node') return nodes.filter(({ replicated }) => replicated === true).length;
  if (each === 'chain') return chain === true ? nodes.length : 0;
  return has.has(each) || has.has(name) ? ('names' in metric ? metric.names.length : 1) : 0;
}

/** Metrics that each of these has. Only some nodes have `ReplicationFaults`, and only chains `Replacements`. */
const metricsOf = (dimension: Dimension): number =>
  Object.entries(GAUGES).filter(
    ([name, { of }]) => of.at(-1) === dimension && !['ReplicationFaults', 'Replacements'].includes(name),
  ).length;

const sum = (items: readonly { readonly count: number }[]): number =>
  items.reduce((total, { count }) => total + count, 0);
