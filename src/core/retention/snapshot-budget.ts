import { getCloudWatchAlarmRule } from '../alarms/alarms.ts';
import { type CaptureSources, listRdsSources } from '../aws/capture-sources.ts';
import { MAX_CONCURRENT_COPIES } from '../copies/copies.ts';
import { formatRetention, type RetentionPolicy } from '../sets/retention-policy.ts';
import { formatQuotaRequest, getQuotaWithRoom, type SnapshotNeeds } from '../snapshots/quota.ts';
import { type SnapshotKind, toRdsRef } from '../snapshots/snapshots.ts';
import { ASSUMED_TURN_SECONDS } from '../snapshots/turns.ts';
import { formatCount } from '../text/format-count.ts';
import { formatShortList } from '../text/format-list.ts';
import { countMaxSets, countSetsAfterDays, type RetainedSchedule } from './retention-estimate.ts';
import {
  countLateSets,
  countSetsPerHour,
  countTestedSets,
  getHeldShareOfDay,
  type TimedNode,
} from './snapshot-peak.ts';

/** A scheduled node, with the number of snapshots that each run takes. */
export interface SnapshotNode extends Readonly<Record<SnapshotKind, number>>, Omit<TimedNode, 'keep'> {
  readonly name: string;
  /** Its own policy, which replaces the network's. */
  readonly keep?: RetentionPolicy | undefined;
  readonly maxGapHours?: number | undefined;
  readonly hasIntermediateCopies?: boolean;
}

/** An account's quota of manual snapshots in a Region, by kind. */
export type SnapshotLimits = Readonly<Record<SnapshotKind, number>>;

/** The default quotas of AWS: https://docs.aws.amazon.com/AmazonRDS/latest/UserGuide/CHAP_Limits.html */
export const LIMITS: SnapshotLimits = { instance: 100, cluster: 100 };

const KINDS = ['instance', 'cluster'] as const;

/** It depends on no setting, so that no change of a config deletes backups that nobody has given up. */
export const DEFAULT_RETENTION: RetentionPolicy = { keepLast: 12, daily: 14, weekly: 4 };

/** The policies that advice offers, from the most to the fewest backups. */
export const SUGGESTED_POLICIES: readonly RetentionPolicy[] = [
  DEFAULT_RETENTION,
  { keepLast: 12, daily: 7, weekly: 2 },
  { keepLast: 6, daily: 7 },
  { keepLast: 6, daily: 3 },
  { keepLast: 3, daily: 2 },
  { keepLast: 2 },
  { keepLast: 1 },
];

interface Scheduled extends Omit<SnapshotNode, SnapshotKind | 'name'> {
  readonly run: { readonly node: string };
  readonly enabled: boolean;
  /** How long it may wait for a shared server. */
  readonly queueSeconds?: number | undefined;
}

/** The enabled nodes with databases in RDS. */
export const listSnapshotNodes = (nodes: readonly Scheduled[], captures: CaptureSources): SnapshotNode[] =>
  nodes
    .filter(({ enabled }) => enabled)
    .map(({ run, everySeconds, keep, maxGapHours, testEveryDays, queueSeconds = 0 }) => {
      const kinds = listRdsSources(captures[run.node] ?? {}).map((rds) => toRdsRef(rds).kind);
      const { instance = [], cluster = [] } = Object.groupBy(kinds, (kind) => kind);
      const runSeconds = queueSeconds + kinds.length * ASSUMED_TURN_SECONDS;
      return {
        name: run.node,
        everySeconds,
        keep,
        maxGapHours,
        testEveryDays,
        runSeconds,
        instance: instance.length,
        cluster: cluster.length,
      };
    })
    .filter(({ instance, cluster }) => instance + cluster > 0);

/** Counts the snapshots that the policy keeps, plus those taken between retention's hourly runs. */
export const countMaxSnapshots = (nodes: readonly SnapshotNode[], keep: RetentionPolicy, kind: SnapshotKind): number =>
  sumSnapshots(nodes, keep, kind, (schedule) => countMaxSets(schedule) + countSetsPerHour(schedule));

/** Counts the snapshots that will exist at one time, however fast runs and restore tests are. */
const countCertainSnapshots = (nodes: readonly SnapshotNode[], keep: RetentionPolicy, kind: SnapshotKind): number =>
  countMaxSnapshots(nodes, keep, kind) + sumSnapshots(nodes, keep, kind, countTestedSets);

/** Counts the snapshots that may exist at one time, if restore tests are slow and retention comes at the worst moment. */
function countPeakSnapshots(nodes: readonly SnapshotNode[], keep: RetentionPolicy, kind: SnapshotKind): number {
  const holding = nodes
    .map((node) => ({ snapshots: node[kind], share: getHeldShareOfDay({ ...node, keep: node.keep ?? keep }) }))
    .filter(({ share }) => share > 0)
    .sort((a, b) => b.snapshots - a.snapshots);
  const atOnce = Math.ceil(nodes.length * Math.max(0, ...holding.map(({ share }) => share)));
  const held = holding.slice(0, atOnce).reduce((sum, { snapshots }) => sum + snapshots, 0);

  const late = sumSnapshots(nodes, keep, kind, countLateSets);
  return countCertainSnapshots(nodes, keep, kind) + late + held + countIntermediateCopies(nodes, kind);
}

/** A config does not show a database's key, so each counts. These copies wait for room, and so never fail a run. */
function countIntermediateCopies(nodes: readonly SnapshotNode[], kind: SnapshotKind): number {
  const copied = nodes.filter((node) => node.hasIntermediateCopies === true);
  const databases = copied.reduce((sum, node) => sum + node[kind], 0);
  // An instance's last copy stays until its successor has reached the second account.
  const kept = kind === 'instance' ? databases : 0;

  return kept + Math.min(databases, MAX_CONCURRENT_COPIES[kind]);
}

/** The most snapshots that backups add before retention runs again. */
export const countNextSnapshots = (nodes: readonly SnapshotNode[]): SnapshotNeeds => ({
  instance: sumSnapshots(nodes, {}, 'instance', countSetsPerHour),
  cluster: sumSnapshots(nodes, {}, 'cluster', countSetsPerHour),
});

const countSnapshotsAfterDays = (
  days: number,
  nodes: readonly SnapshotNode[],
  keep: RetentionPolicy,
  kind: SnapshotKind,
): number =>
  sumSnapshots(nodes, keep, kind, (schedule) =>
    Math.min(
      countSetsAfterDays(days, { ...schedule, keep: {} }),
      countSetsAfterDays(days, schedule) + countSetsPerHour(schedule) + countTestedSets(schedule),
    ),
  );

const sumSnapshots = (
  nodes: readonly SnapshotNode[],
  keep: RetentionPolicy,
  kind: SnapshotKind,
  countSets: (schedule: RetainedSchedule & TimedNode) => number,
): number =>
  nodes
    .filter((node) => node[kind] > 0)
    .reduce((sum, node) => sum + node[kind] * countSets({ ...node, keep: node.keep ?? keep }), 0);

/** Finds the first day on which a condition holds that then stays true. With `yearly` that may take decades. */
function findFirstDay(holds: (day: number) => boolean): number {
  let day = 1;
  while (!holds(day)) day *= 2;
  let before = Math.floor(day / 2);
  while (day - before > 1) {
    const middle = Math.floor((before + day) / 2);
    if (holds(middle)) day = middle;
    else before = middle;
  }
  return day;
}

/** The projected use of an account's snapshot quota. */
export interface SnapshotBudget {
  readonly kind: SnapshotKind;
  /** The peak number of snapshots. Null if it is unbounded, because none is ever removed. */
  readonly most: number | null;
  readonly limit: number;
  /** The first day on which runs fail, from 1. Absent if all snapshots fit, or all but those of slow runs and tests. */
  readonly failsOnDay?: number;
}

/** Computes a budget for each kind of snapshot that these nodes need. An undefined `keep` keeps all sets. */
export const computeSnapshotBudgets = (
  nodes: readonly SnapshotNode[],
  keep: RetentionPolicy = {},
  limits: SnapshotLimits = LIMITS,
): SnapshotBudget[] =>
  KINDS.filter((kind) => nodes.some((node) => node[kind] > 0)).map((kind) => {
    const peak = countPeakSnapshots(nodes, keep, kind);
    const limit = limits[kind];
    const found = { kind, most: Number.isFinite(peak) ? peak : null, limit };
    if (countCertainSnapshots(nodes, keep, kind) <= limit) return found;
    return { ...found, failsOnDay: findFirstDay((day) => countSnapshotsAfterDays(day, nodes, keep, kind) > limit) };
  });

export const describeSnapshotBudget = ({ kind, most: peak, limit }: SnapshotBudget): string =>
  peak === null
    ? `an unlimited number of manual snapshots of ${kind}s, and the quota is ${limit}`
    : `at most ${peak} manual snapshots of ${kind}s at a time; the quota is ${limit}`;

/** The quota to ask AWS for, and the command that does so. */
export interface QuotaRequest {
  readonly quota: number;
  readonly command: string;
}

/** Undefined if the peak stays below the quota's alarm, or if no quota would suffice. */
export function findQuotaRequest({ kind, most, limit }: SnapshotBudget, region?: string): QuotaRequest | undefined {
  if (most === null || 100 * most <= limit * Number(getCloudWatchAlarmRule('SNAPSHOT_QUOTA').threshold))
    return undefined;

  const quota = getQuotaWithRoom(most);
  return { quota, command: formatQuotaRequest(kind, quota, region) };
}

export const describeQuotaRequest = ({ quota, command }: QuotaRequest): string =>
  `Ask Service Quotas for a quota of ${quota}, which leaves room below its alarm: \`${command}\`. Once it is granted, write \`snapshotQuota: ${quota}\` under \`aws\`, or in the construct’s props.`;

/** Such as `the newest 6, and the last of each of 7 days`. Covers only the rules that count backups. */
export function describeKeptBackups({ keepLast = 1, daily, weekly, monthly, yearly }: RetentionPolicy): string {
  const periods = Object.entries({ day: daily, week: weekly, month: monthly, year: yearly }).flatMap(([unit, count]) =>
    count === undefined ? [] : formatCount(count, unit),
  );

  const newest = keepLast === 1 ? 'the newest' : `the newest ${keepLast}`;
  return periods.length === 0 ? newest : `${newest}, and the last of each of ${periods.join(' and ')}`;
}

/**
 * The most generous policy for the nodes without their own that stays below the quota's alarm, or else the shortest if
 * that fits. The alarm is judged without restore tests and gaps, as by the releases that chose a policy themselves, so
 * that the advice deletes no backup that those have kept.
 */
export function suggestRetention(nodes: readonly SnapshotNode[], limits: SnapshotLimits): RetentionPolicy | undefined {
  const fitting = SUGGESTED_POLICIES.filter((keep) =>
    KINDS.every((kind) => countCertainSnapshots(nodes, keep, kind) <= limits[kind]),
  );

  const withoutGaps = nodes.map((node) => ({ ...node, maxGapHours: undefined }));
  const percent = Number(getCloudWatchAlarmRule('SNAPSHOT_QUOTA').threshold);
  const staysBelowAlarm = (keep: RetentionPolicy) =>
    KINDS.every((kind) => 100 * countMaxSnapshots(withoutGaps, keep, kind) <= percent * limits[kind]);

  return fitting.find(staysBelowAlarm) ?? fitting.at(-1);
}

/** A policy of the network would also delete the dumps of its other nodes, so this advises one for each node. */
function describeShorterRetention(nodes: readonly SnapshotNode[], limits: SnapshotLimits): string {
  const withoutOwn = nodes.filter(({ keep }) => keep === undefined);
  const allWithoutOwn = nodes.map((node) => ({ ...node, keep: undefined }));
  const forSome = withoutOwn.length === 0 ? undefined : suggestRetention(nodes, limits);
  const policy = forSome ?? suggestRetention(allWithoutOwn, limits);
  if (policy === undefined) return 'run the nodes less often and keep fewer backups';

  const changed = forSome === undefined ? nodes : withoutOwn;
  const names = formatShortList(changed.map(({ name }) => name));
  const whom = changed.length === 1 ? `the node ${names}` : `each of the nodes ${names}`;
  return `give ${whom} the prop or config key \`retention: { ${formatRetention(policy)} }\`. Within an hour, that deletes all of such a node’s backups except ${describeKeptBackups(policy)}. Other nodes keep their backups`;
}

/** The problem of a budget that is exceeded, and what to change. */
export function describeBudgetOverrun(
  budget: SnapshotBudget,
  nodes: readonly SnapshotNode[],
  limits: SnapshotLimits,
  region?: string,
) {
  const { kind, most: peak, limit, failsOnDay } = budget;
  const request = findQuotaRequest(budget, region);
  const fewer = describeShorterRetention(nodes, limits);

  return {
    text: `from day ${failsOnDay} on every run fails: the backups need ${peak ?? 'an unlimited number of'} manual RDS snapshots of ${kind}s, and the quota is ${limit}`,
    remedy:
      request === undefined ? `No quota is high enough, so ${fewer}.` : `${describeQuotaRequest(request)} Or ${fewer}.`,
  };
}
