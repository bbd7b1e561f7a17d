import { isDeepStrictEqual } from 'node:util';
import type { SetNode } from '#config/nodes.ts';
import { tryRead } from '#core/errors.ts';
import { formatIsoSeconds } from '#core/names.ts';
import type { RestorableLog } from '#core/restore/choose-points.ts';
import { type ClockStepChoice, FIRST_STOP, findClockStepChoice } from '#core/restore/clock-step.ts';
import { type DatabasePlan } from '#core/restore/database-plan.ts';
import { choosePointsWithLeaders } from '#core/restore/leading-points.ts';
import { listReaderSourcePairs } from '#core/restore/network-plan.ts';
import {
  assertClockSkewWithinMargin,
  expandLostComponents,
  LogMissing,
  type Point,
  SOURCE_MARGIN_SECONDS,
} from '#core/restore/points.ts';
import type { Invariant } from '#core/sets/positions.ts';
import { memoize } from '#io/async/memoize.ts';
import { readTimelines } from '#vault/sets/discarded.ts';
import type { Context } from '../../shared/context.ts';
import { parseRequestTime } from '../../shared/requests/request-time.ts';
import { type LogSource, type PointOptions, parseTimelineChoices, type TransactionLog } from '../contracts/logs.ts';
import { readUnlessVaultLost } from '../shared/unread.ts';
import { loadGroupRules } from '../survey/group-rules.ts';
import type { ConfiguredPart } from '../survey/parts.ts';
import { createSurvivorCheck, type PlannedLog } from '../survey/survivors.ts';
import { findLog } from './kinds.ts';
import { warnOfOldStates } from './pgbackrest/plan/age.ts';

export interface Points {
  /** The point in time that each component is restored to, by part id (`node/component`). */
  readonly points: ReadonlyMap<string, Point>;
  /** The requested time; undefined for `latest`. */
  readonly at?: number;
  /** By part id: why the component has no transaction log to restore from. */
  readonly unlogged: ReadonlyMap<string, string>;
  /** The survivors that are not ahead of their sources' points. */
  readonly staying: ReadonlySet<string>;
}

/**
 * Queries RDS and pgBackRest for how far the logs reach, and chooses the points of the `lost` parts and of the other
 * `parts` that would be ahead of them. Call it before slower work, so that it rejects early.
 */
export async function resolveRestorePoints(
  ctx: Context,
  options: PointOptions,
  parts: readonly ConfiguredPart[],
  invariants: readonly Invariant[],
  lost: ReadonlySet<string> = new Set(parts.map(({ id }) => id)),
): Promise<Points> {
  const { at = 'latest', apart, timeline = [] } = options;
  const time = at === 'latest' ? at : parseRequestTime(at, ctx.config.timeZone).getTime();
  const servers = mapPartIdsToWalArchiveServers(parts);
  const timelines = parseTimelineChoices(timeline, servers);
  const read = memoize((part: ConfiguredPart) => readLog(ctx, part, time, timelines.get(getLogKey(part))));
  const mayStay = createSurvivorCheck(ctx, options, invariants);
  const pairs = listReaderSourcePairs(parts, invariants);
  const lone = await listLoneCompanions(ctx, parts);
  const stop = findChosenStop(options);
  // Each survivor that must go back is a source for others, so the points are chosen again with it.
  for (let ids = lost; ;) {
    const moving = expandLostComponents(ids, servers, (same) => same);
    const { back = [], others = [] } = Object.groupBy(parts, ({ id }) => (moving.has(id) ? 'back' : 'others'));
    const { planned, unlogged } = await planLogs(back, { read, pairs, time, apart, lone, stop });
    const ahead = new Set<string>();
    for (const reader of others)
      for (const source of back.filter(({ id }) => pairs.some((pair) => pair[0] === reader.id && pair[1] === id))) {
        const log = getLogKey(reader) === getLogKey(source) ? undefined : planned.get(source.id);
        if (log === undefined || !(await mayStay(reader, source, log))) ahead.add(reader.id);
      }
    ids = new Set([...moving, ...ahead]);
    if (ahead.size > 0) continue;
    const [first] = unlogged;
    if (planned.size === 0 && first !== undefined) throw new LogMissing(...first);
    for (const [id, { point, isLogEnd }] of planned)
      if (isLogEnd && time !== 'latest')
        ctx.report({ type: 'warning', message: `the log of ${id} reaches only ${formatIsoSeconds(point.at)}` });
    const points = new Map([...planned].map(([id, { point }]) => [id, keepRestoredServer(id, point, options)]));
    await warnOfOldStates(ctx, back, points);
    return { points, unlogged, staying: new Set(others.map(({ id }) => id)), ...(time !== 'latest' && { at: time }) };
  }
}

/** A plan that names the loss of the first stop has chosen that stop, also for the plans that replace it. */
function findChosenStop({ accept, replaces }: PointOptions): ClockStepChoice | undefined {
  const hasFirstStop = replaces?.recoveries.some(({ recovery }) => recovery.clockStepAt !== undefined);
  return hasFirstStop === true ? FIRST_STOP : findClockStepChoice(accept);
}

type Log = TransactionLog & Pick<RestorableLog, 'discarded'>;

interface LogPlanning {
  readonly read: (part: ConfiguredPart) => Promise<Log | string>;
  readonly pairs: ReturnType<typeof listReaderSourcePairs>;
  readonly time: number | 'latest';
  readonly apart: number | undefined;
  /** By the id of an orderer that has no peer: the id of its sequencer. */
  readonly lone: ReadonlyMap<string, string>;
  readonly stop: ClockStepChoice | undefined;
}

async function planLogs(parts: readonly ConfiguredPart[], { read, pairs, time, apart, lone, stop }: LogPlanning) {
  const groups = await Promise.all(
    [...Map.groupBy(parts, getLogKey).values()].map(async (same) => {
      const ids = same.map(({ id }) => id);
      return { id: ids.join(' and '), ids, log: same[0] === undefined ? '' : await read(same[0]) };
    }),
  );
  const logs = groups.flatMap(({ log, ...group }) => (typeof log === 'string' ? [] : { ...log, ...group }));
  const linked = logs.map((log) => {
    const sources = pairs.flatMap(([reader, source]) => (log.ids.includes(reader) ? source : []));
    const others = logs.filter((each) => each !== log && each.ids.some((id) => sources.includes(id)));
    return { ...log, sources: others.map(({ id }) => id) };
  });
  assertClockSkewWithinMargin(
    new Map(logs.flatMap(({ id, clock }) => (clock === undefined ? [] : [[id, clock]]))),
    linked.flatMap(({ id, sources }) => sources.map((source) => [id, source] as const)),
    apart ?? SOURCE_MARGIN_SECONDS,
  );
  const leaders = linked.flatMap(({ id, ids: [orderer = '', another], sources }) => {
    const sequencer = linked.find((each) => sources.includes(each.id) && each.ids.includes(lone.get(orderer) ?? ''));
    return sequencer === undefined || another !== undefined ? [] : { id, sequencer: sequencer.id };
  });
  const chosen = choosePointsWithLeaders(time, linked, leaders, apart);
  const planned = new Map<string, PlannedLog>();
  const unlogged = new Map<string, string>();
  for (const { id, ids, log } of groups) {
    const { at, isLogEnd = false } = chosen.get(id) ?? {};
    if (typeof log === 'string' || at === undefined) {
      for (const each of ids)
        unlogged.set(each, typeof log === 'string' ? log : 'its log has no time that is early enough');
      continue;
    }
    const point = await log.planPoint(at, isLogEnd, stop);
    for (const each of ids) planned.set(each, { point, isLogEnd, completeUntil: log.completeUntil });
  }
  return { planned, unlogged };
}

/** The same for the databases on one self-hosted server, and for those of a node in one RDS database. */
export const getLogKey = (part: ConfiguredPart): string => findLog(part)?.key ?? part.id;

/** Reads a component's log, or returns why it has none. */
async function readLog(
  ctx: Context,
  part: ConfiguredPart,
  time: number | 'latest',
  timeline: number | undefined,
): Promise<Log | string> {
  const source = findLog(part);
  if (source === undefined) return 'neither RDS nor pgBackRest has its log';
  const log = await source.read(ctx, part, time, timeline);
  if (typeof log === 'string' || !source.isOfServer || timeline !== undefined) return log;
  // The log restores a server without the vault, which may have been lost with it.
  const timelines = await readUnlessVaultLost(ctx.openVault, async () =>
    readTimelines(await ctx.openVault(), part.node),
  );
  const now = time === 'latest' ? ctx.clock.now().getTime() : time;
  return { ...log, discarded: timelines?.get(part.component)?.listDiscarded(now) };
}

/** The plan's recovery of a component's server, if it ends at exactly this point. */
export const findSameRecovery = (plan: DatabasePlan | undefined, id: string, { at, server }: Point) =>
  plan?.recoveries.find(
    (each) => each.parts.includes(id) && each.at === at && isDeepStrictEqual(each.recovery, server?.recovery),
  );

function keepRestoredServer(id: string, point: Point, { replaces }: PointOptions): Point {
  const same = findSameRecovery(replaces, id, point);
  if (same === undefined || point.server === undefined) return point;
  return { ...point, server: { ...point.server, plannedAt: same.plannedAt ?? replaces?.createdAt } };
}

/** Picks the points of one node's parts, keyed by component name instead of part id. */
export const mapPointsByComponent = (
  parts: readonly ConfiguredPart[],
  points: Points['points'] | undefined,
): Map<string, Point> =>
  new Map(
    parts.flatMap(({ id, component }) => {
      const point = points?.get(id);
      return point === undefined ? [] : [[component, point] as const];
    }),
  );

/** Maps each component whose WAL is archived to the key of its self-hosted server. */
export const mapPartIdsToWalArchiveServers = (parts: readonly ConfiguredPart[]): ReadonlyMap<string, string> =>
  new Map(
    parts.flatMap((part) => {
      const log = findLog(part);
      return log?.isOfServer === true ? [[part.id, log.key] as const] : [];
    }),
  );

/** Measures how many seconds each component's log is behind. Only for databases with a log in RDS or in an archive. */
export async function measureLogLagSeconds(
  ctx: Context,
  node: SetNode,
): Promise<{ answer: Readonly<Record<string, number>>; unasked?: string }> {
  const read = await tryRead(async () => {
    const behind: Record<string, number> = {};
    const ends = new Map<string, Awaited<ReturnType<LogSource['readEnd']>>>();
    for (const component of Object.keys(node.components)) {
      const log = findLog({ config: node, component });
      if (log === undefined) continue;

      // The databases of one server share its log.
      const end = ends.get(log.key) ?? (await log.readEnd(ctx));
      ends.set(log.key, end);
      if (typeof end === 'object') behind[component] = Math.max(0, Math.round((end.now - end.to) / 1000));
    }
    return behind;
  });
  return read.failure === undefined ? { answer: read.value } : { answer: {}, unasked: read.failure.message };
}

async function listLoneCompanions(ctx: Context, parts: readonly ConfiguredPart[]): Promise<Map<string, string>> {
  const groups = await loadGroupRules(ctx);
  return (await groups?.listLoneCompanions(ctx, parts)) ?? new Map();
}
