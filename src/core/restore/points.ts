import type { Digest } from '../canonical.ts';
import { defineError } from '../errors.ts';
import { formatIsoSeconds, Instant } from '../names.ts';
import type { SnapshotKind } from '../snapshots/snapshots.ts';
import { formatCount } from '../text/format-count.ts';
import type { Part, State } from './fit.ts';
import { buildRestoredInstanceName, type RestorePlan } from './plan.ts';
import type { LoggedServer, SelfHostedServer } from './server-steps.ts';

/** A database in RDS, by its identifier. */
export interface LogSource {
  readonly kind: SnapshotKind;
  readonly id: string;
  /** Default: the Region of the credentials. */
  readonly region?: string | undefined;
}

/** The times to which a database can be restored by its transaction log. Milliseconds since 1970. */
export interface LogWindow {
  readonly from: number;
  readonly to: number;
  /** The time on the RDS clock when it responded. */
  readonly now: number;
  /** The resource id of a deleted database, whose log RDS has retained. */
  readonly deleted?: string;
}

/** Reads how far transaction logs reach. Undefined if RDS keeps none. Rejects with `RdsUnavailable` or `RdsRefused`. */
export type ReadLogWindow = (source: LogSource) => Promise<LogWindow | undefined>;

/** The usual delay before RDS has archived a transaction log. */
export const RDS_LOG_LAG_SECONDS = 300;

/** A reader stays this far before its source, to cover clock skew and the time until a commit is visible. */
export const SOURCE_MARGIN_SECONDS = 60;

export const LogMissing = defineError('LogMissing', 'usage', (component: string, why: string) => [
  `${component} cannot be restored to a point in time: ${why}`,
  'Restore the newest backup, without --at. With --lost, only this component comes from a backup.',
]);

export const OutsideLog = defineError('OutsideLog', 'usage');

export const ClockOff = defineError('ClockOff', 'refused', (by: string) => [
  `the clock of this machine is ${by} that of RDS`,
  'Set this machine’s clock, and run it again.',
]);

/** The largest difference between the local clock and that of RDS that a plan tolerates. */
const MAX_CLOCK_SKEW_MS = 30_000;

/** Throws `ClockOff` if the times of this machine and of RDS cannot be compared. */
export function assertClockMatchesRds(localNowMs: number, { now: rdsNow }: LogWindow): void {
  const skewMs = Math.abs(localNowMs - rdsNow);
  if (skewMs <= MAX_CLOCK_SKEW_MS) return;
  const by =
    skewMs < 120_000 ? `${formatCount(Math.round(skewMs / 1000), 'second')}` : `${Math.round(skewMs / 60_000)} minutes`;
  throw new ClockOff(`${by} ${localNowMs < rdsNow ? 'behind' : 'ahead of'}`);
}

/** Bounds for how many milliseconds another clock is ahead of ours. Latency prevents an exact value. */
export interface ClockRange {
  readonly least: number;
  readonly most: number;
}

export const ClocksApart = defineError('ClocksApart', 'refused', (source: string, reader: string, seconds: number) => [
  `the clock of ${source} is ${formatCount(seconds, 'second')} ahead of that of ${reader}: restored to the same time, it would be behind`,
  `Correct the clocks. Their logs so far still differ: plan with --apart ${seconds + SOURCE_MARGIN_SECONDS}.`,
]);

/** Throws `ClocksApart` if clock skew would restore a source to an older state than its reader. */
export function assertClockSkewWithinMargin(
  clocks: ReadonlyMap<string, ClockRange>,
  readerSourcePairs: readonly (readonly [string, string])[],
  marginSeconds: number,
): void {
  for (const [reader, source] of readerSourcePairs) {
    const ahead = (clocks.get(source)?.least ?? Number.NaN) - (clocks.get(reader)?.most ?? Number.NaN);
    if (ahead > marginSeconds * 1000) throw new ClocksApart(source, reader, Math.ceil(ahead / 1000));
  }
}

/** The database of a component, and the time that it is restored to. */
export interface Point {
  /** The database's RDS identifier, or the name of its self-hosted server. */
  readonly source: string;
  /** The database's self-hosted server. Absent for RDS. */
  readonly server?: SelfHostedServer | undefined;
  readonly at: number;
  /** The RDS resource id of the database if it was deleted, by which its retained log is found. */
  readonly deleted?: string | undefined;
}

/**
 * Adds each component's restore point as a candidate state, preferred over its sets. Sets newer than `notAfter` are
 * ruled out. The restore takes the database's settings from the first usable set of `orderForSettings`.
 * `staying`: the survivors that are not ahead of their sources' points. `newerBackups`: the parts that prefer a set
 * from after their point.
 */
export function addPointInTimeStates(
  parts: readonly Part[],
  points: ReadonlyMap<string, Point>,
  notAfter: number | undefined,
  staying: ReadonlySet<string> = new Set(),
  newerBackups: readonly string[] = [],
): Part[] {
  return parts.map((part) => {
    const times = parts.flatMap(({ id, node }) => (node === part.node ? (points.get(id)?.at ?? []) : []));
    const first = Math.min(...times);
    const stays = part.states
      .filter(({ choice }) => choice.kind === 'stay')
      .map((state) => ({ ...state, isBehindPoints: staying.has(part.id) }));
    const sets = part.states.filter(({ choice }) => choice.kind === 'set');
    const allowed = sets.map((state): State => {
      // A dump shows the moment of its start. A snapshot or a base backup may have commits until its end.
      const newest = state.snapshot === undefined ? state.at : (state.until ?? state.at);
      if (notAfter === undefined || newest <= notAfter || state.against !== undefined) return state;
      return { ...state, against: `it is newer than ${formatIsoSeconds(notAfter)}` };
    });
    const point = points.get(part.id);
    const after = point !== undefined && newerBackups.includes(part.id) ? point.at : Number.POSITIVE_INFINITY;
    const { newer = [], older = [] } = Object.groupBy(allowed, ({ at }) => (at > after ? 'newer' : 'older'));
    return {
      ...part,
      states: [...stays, ...newer, ...toPointInTimeStates(point, sets, first), ...older],
    };
  });
}

/**
 * Orders sets, given newest first, by how well they supply the settings for a restore to `time`: those before it from
 * the newest on, and then the later ones from the oldest on. Retention may have left only later ones.
 */
export function orderForSettings(setStates: readonly State[], time: number): State[] {
  const { before = [], after = [] } = Object.groupBy(setStates, ({ at, until = at }) =>
    until <= time ? 'before' : 'after',
  );
  return [...before, ...after.toReversed()];
}

function toPointInTimeStates(point: Point | undefined, setStates: readonly State[], earliestPointMs: number): State[] {
  if (point === undefined) return [];
  const { at, server } = point;
  if (server !== undefined) return [{ choice: { kind: 'time', at: formatIsoSeconds(at) }, at }];

  // One set for the whole node gives one plan.
  const base = orderForSettings(setStates, earliestPointMs).find(({ against }) => against === undefined);
  const set = base?.choice.kind === 'set' ? base.choice.set : '';
  const against = set === '' ? 'the restore needs the settings of a good backup, and there is none' : undefined;
  return [{ choice: { kind: 'time', at: formatIsoSeconds(at), set }, at, ...(against !== undefined && { against }) }];
}

/** Sets that are newer than the point in time of their component. One sentence each, by component. */
export function describeSetsNewerThanRestorePoint(
  parts: readonly Part[],
  points: ReadonlyMap<string, Point>,
): Map<string, string> {
  const newer = new Map<string, string>();
  for (const { id, states } of parts) {
    const point = points.get(id);
    const newest = states.find(({ choice, against }) => choice.kind === 'set' && against === undefined);
    if (point === undefined || newest?.choice.kind !== 'set' || newest.at <= point.at) continue;
    newer.set(id, `${newest.choice.set} is newer than its log reaches: it was taken at ${formatIsoSeconds(newest.at)}`);
  }
  return newer;
}

/** Groups these components by the self-hosted server that restores them. Components on RDS are skipped. */
export function groupPointsByServer(
  points: ReadonlyMap<string, Point>,
  componentIds: readonly string[],
): LoggedServer[] {
  const placed = componentIds.flatMap((id) => {
    const { source, server, at } = points.get(id) ?? {};
    return source === undefined || server === undefined || at === undefined ? [] : [{ id, source, server, at }];
  });
  return [...Map.groupBy(placed, ({ source }) => source).values()].flatMap((same) => {
    const [first] = same;
    return first === undefined ? [] : [{ ...first.server, at: first.at, parts: same.map(({ id }) => id) }];
  });
}

/** Restores these components of a plan to points in time instead of from their snapshots. */
export function toPointInTimePlan(plan: RestorePlan, points: ReadonlyMap<string, Point>, digest: Digest): RestorePlan {
  const components = plan.components.map((planned) => {
    const point = points.get(planned.component);
    if (planned.target.kind !== 'rds' || point === undefined) return planned;
    const stamp = formatIsoSeconds(point.at).replaceAll(/[-:]/g, '').toLowerCase();
    const beside = buildRestoredInstanceName(
      { ...planned.target.snapshot, source: point.source },
      `${plan.node}-${stamp}`,
      digest,
    );
    const { source, deleted } = point;
    const log = { source, to: Instant.parse(formatIsoSeconds(point.at)), ...(deleted !== undefined && { deleted }) };
    return { ...planned, target: { ...planned.target, beside, log } };
  });
  return { ...plan, components };
}

const listRestorePoints = ({ components }: Pick<RestorePlan, 'components'>): Instant[] =>
  components
    .flatMap(({ target }) => (target.kind === 'rds' ? (target.log?.to ?? []) : []))
    .toSorted((a, b) => Date.parse(a) - Date.parse(b));

/** The earliest point in time of a plan; undefined if it restores a set. */
export const findEarliestRestorePoint = (plan: Pick<RestorePlan, 'components'>): Instant | undefined =>
  listRestorePoints(plan)[0];

/** The point that was asked for. Readers go to an earlier one, and catch up. */
export const findLatestRestorePoint = (plan: Pick<RestorePlan, 'components'>): Instant | undefined =>
  listRestorePoints(plan).at(-1);

export const ServersCrossed = defineError('ServersCrossed', 'usage', (server: string) => [
  `no order of points in time fits: the server of ${server} both reads from another server’s databases and is read by them`,
  'Plan from backups with `ledgerhold restore plan --lost NODE`, and run that plan.',
]);

/** Expands the lost components to all that must be restored too: their readers, and all on the same servers. */
export function expandLostComponents(
  lost: ReadonlySet<string>,
  serverByComponent: ReadonlyMap<string, string>,
  expandToReaders: (lost: ReadonlySet<string>) => ReadonlySet<string>,
): ReadonlySet<string> {
  const servers = new Set([...lost].map((id) => serverByComponent.get(id)));
  const more = expandToReaders(
    new Set([...lost, ...[...serverByComponent].flatMap(([id, at]) => (servers.has(at) ? [id] : []))]),
  );
  return more.size === lost.size ? lost : expandLostComponents(more, serverByComponent, expandToReaders);
}
