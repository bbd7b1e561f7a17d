import { getCloudWatchAlarmRule } from '../alarms/alarms.ts';
import { formatCount } from '../format-count.ts';
import { formatRetention, type RetentionPolicy } from '../sets/retention-policy.ts';
import { type CaptureSources, listRdsSources } from '../snapshots/capture-sources.ts';
import { type SnapshotKind, toRdsRef } from '../snapshots/snapshots.ts';
import { countMaxSets, countSetsAfterDays, type RetainedSchedule } from './retention-estimate.ts';

/** A scheduled node, with the number of snapshots that each run takes. */
export interface SnapshotNode extends Readonly<Record<SnapshotKind, number>> {
  readonly everySeconds: number;
  /** Its own policy, which replaces the network's. */
  readonly keep?: RetentionPolicy | undefined;
  readonly maxGapHours?: number | undefined;
}

/** An account's quota of manual snapshots in a Region, by kind. */
export type SnapshotLimits = Readonly<Record<SnapshotKind, number>>;

/** The default quotas of AWS: https://docs.aws.amazon.com/AmazonRDS/latest/UserGuide/CHAP_Limits.html */
export const LIMITS: SnapshotLimits = { instance: 100, cluster: 100 };

const KINDS = ['instance', 'cluster'] as const;
const HOUR = 3600;

/** Candidates for the default retention, from the most to the fewest sets. */
const DEFAULTS: readonly RetentionPolicy[] = [
  { keepLast: 12, daily: 14, weekly: 4 },
  { keepLast: 12, daily: 7, weekly: 2 },
  { keepLast: 6, daily: 7 },
  { keepLast: 6, daily: 3 },
  { keepLast: 3, daily: 2 },
  { keepLast: 2 },
  { keepLast: 1 },
];

interface Scheduled extends Omit<SnapshotNode, SnapshotKind> {
  readonly run: { readonly node: string };
  readonly enabled: boolean;
}

/** The enabled nodes with databases in RDS. */
export const listSnapshotNodes = (nodes: readonly Scheduled[], captures: CaptureSources): SnapshotNode[] =>
  nodes
    .filter(({ enabled }) => enabled)
    .map(({ run, everySeconds, keep, maxGapHours }) => {
      const kinds = listRdsSources(captures[run.node] ?? {}).map((rds) => toRdsRef(rds).kind);
      const { instance = [], cluster = [] } = Object.groupBy(kinds, (kind) => kind);
      return { everySeconds, keep, maxGapHours, instance: instance.length, cluster: cluster.length };
    })
    .filter(({ instance, cluster }) => instance + cluster > 0);

/**
 * Chooses the default retention: the most generous one that stays below the alarm threshold of AWS's default quota.
 * Undefined if no node with snapshots needs one. Then all sets are kept.
 */
export function chooseDefaultRetention(nodes: readonly SnapshotNode[]): RetentionPolicy | undefined {
  if (nodes.every(({ keep }) => keep !== undefined)) return undefined;
  // Setting `pruningWindow` asks for more backups, so it must not lower the default.
  const withoutGaps = nodes.map((node) => ({ ...node, maxGapHours: undefined }));
  const share = Number(getCloudWatchAlarmRule('SNAPSHOT_QUOTA').threshold) / 100;
  const staysBelowQuotaAlarm = (keep: RetentionPolicy) =>
    KINDS.every((kind) => countMaxSnapshots(withoutGaps, keep, kind) <= share * LIMITS[kind]);
  return DEFAULTS.find(staysBelowQuotaAlarm) ?? DEFAULTS.at(-1);
}

/** Counts the peak number of snapshots: those that retention keeps, plus those taken between its hourly runs. */
export const countMaxSnapshots = (nodes: readonly SnapshotNode[], keep: RetentionPolicy, kind: SnapshotKind): number =>
  sumSnapshots(nodes, keep, kind, (schedule) => countMaxSets(schedule) + countSetsPerHour(schedule));

const countSnapshotsAfterDays = (
  days: number,
  nodes: readonly SnapshotNode[],
  keep: RetentionPolicy,
  kind: SnapshotKind,
): number =>
  sumSnapshots(nodes, keep, kind, (schedule) =>
    Math.min(
      countSetsAfterDays(days, { ...schedule, keep: {} }),
      countSetsAfterDays(days, schedule) + countSetsPerHour(schedule),
    ),
  );

const countSetsPerHour = ({ everySeconds }: RetainedSchedule): number => Math.ceil(HOUR / everySeconds);

const sumSnapshots = (
  nodes: readonly SnapshotNode[],
  keep: RetentionPolicy,
  kind: SnapshotKind,
  countSets: (schedule: RetainedSchedule) => number,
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
  /** The first day on which runs fail, from 1. Absent if all snapshots fit. */
  readonly failsOnDay?: number;
}

/** Computes a budget for each kind of snapshot that these nodes need. An undefined `keep` keeps all sets. */
export const computeSnapshotBudgets = (
  nodes: readonly SnapshotNode[],
  keep: RetentionPolicy = {},
  limits: SnapshotLimits = LIMITS,
): SnapshotBudget[] =>
  KINDS.filter((kind) => nodes.some((node) => node[kind] > 0)).map((kind) => {
    const peak = countMaxSnapshots(nodes, keep, kind);
    const limit = limits[kind];
    const found = { kind, most: Number.isFinite(peak) ? peak : null, limit };
    if (peak <= limit) return found;
    return { ...found, failsOnDay: findFirstDay((day) => countSnapshotsAfterDays(day, nodes, keep, kind) > limit) };
  });

export const describeSnapshotBudget = ({ kind, most: peak, limit }: SnapshotBudget): string =>
  peak === null
    ? `an unlimited number of manual snapshots of ${kind}s, and the quota is ${limit}`
    : `at most ${peak} manual snapshots of ${kind}s at a time; the quota is ${limit}`;

/** The warning for a default retention that the quota has cut to a day or less. Undefined if it keeps more. */
export function describeShortHistory(nodes: readonly SnapshotNode[]) {
  const keep = chooseDefaultRetention(nodes);
  if (keep === undefined || keep.daily !== undefined) return undefined;
  const intervals = nodes.filter((node) => node.keep === undefined).map(({ everySeconds }) => everySeconds);
  const hours = ((keep.keepLast ?? 1) * Math.min(...intervals)) / HOUR;
  if (hours > 24) return undefined;
  const wanted = { keepLast: 6, daily: 7 };
  const needed = Math.max(...KINDS.map((kind) => countMaxSnapshots(nodes, wanted, kind)));
  const quota = Math.ceil((100 * needed) / Number(getCloudWatchAlarmRule('SNAPSHOT_QUOTA').threshold));
  return {
    text: `to fit the default quota of RDS snapshots, the default retention { ${formatRetention(keep)} } keeps at most ${formatCount(Math.ceil(hours), 'hour')} of history: damage that is noticed later cannot be undone`,
    remedy: `For a week, ask Service Quotas for ${quota} manual snapshots, and write \`retention: { ${formatRetention(wanted)} }\`.`,
  };
}

/** The warning for a budget that is exceeded, and what to change. */
export function describeBudgetOverrun(
  { kind, most: peak, limit, failsOnDay }: SnapshotBudget,
  nodes: readonly SnapshotNode[],
) {
  const fitting = chooseDefaultRetention(nodes);
  const staysBelowQuotaAlarm = fitting !== undefined && countMaxSnapshots(nodes, fitting, kind) <= limit;
  const higher = peak === null ? 'a higher quota' : `a quota of ${peak}`;
  return {
    text: `from day ${failsOnDay} on every run fails: the backups need ${peak ?? 'an unlimited number of'} manual RDS snapshots of ${kind}s, and the quota is ${limit}`,
    remedy: staysBelowQuotaAlarm
      ? `Write \`retention: { ${formatRetention(fitting)} }\`, or ask Service Quotas for ${higher}.`
      : `Ask Service Quotas for ${higher}, or run the nodes less often and keep fewer backups.`,
  };
}
