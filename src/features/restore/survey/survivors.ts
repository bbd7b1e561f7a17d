import { formatIsoSeconds } from '#core/names.ts';
import { type Point, SOURCE_MARGIN_SECONDS } from '#core/restore/points.ts';
import { compareSurvivor, findNewestEventTime } from '#core/restore/survivors.ts';
import { getReadingIfKnown, type Invariant, type KnownReading } from '#core/sets/positions.ts';
import { memoize } from '#io/async/memoize.ts';
import { formatSourceWithoutCredentials, type PostgresSource } from '#io/postgres/connection.ts';
import { readRecoveryStatus } from '#io/postgres/wal/restored.ts';
import type { Context } from '../../shared/context.ts';
import { openDatabase } from '../../shared/databases/database-readers.ts';
import type { PointOptions } from '../contracts/logs.ts';
import { readOrWarn } from '../shared/unread.ts';
import { tryReadNewestEndReceipt } from './members.ts';
import { type ConfiguredPart, prepareNodeWithNewestSetFallback, readCurrentPosition } from './parts.ts';

export interface PlannedLog {
  readonly point: Point;
  readonly isLogEnd: boolean;
  readonly completeUntil: number | undefined;
}

interface LiveDatabase {
  /** Undefined in RDS. */
  readonly source: PostgresSource | undefined;
  readonly reading: KnownReading;
}

/** Reads the database that the config names. Undefined if it has no position. */
export async function queryLiveDatabase(ctx: Context, part: ConfiguredPart): Promise<LiveDatabase | undefined> {
  const prepared = await prepareNodeWithNewestSetFallback(ctx, part.config, await ctx.openVault());
  const { readPositions } = openDatabase(ctx, prepared, part.component);
  const reading = getReadingIfKnown(await readCurrentPosition(part, prepared, readPositions));
  return reading && { source: prepared.databases.get(part.component), reading };
}

/** Like `queryLiveDatabase`, but also undefined if the database is gone, or after a warning. */
export const readLiveDatabase = (ctx: Context, part: ConfiguredPart): Promise<LiveDatabase | undefined> =>
  readOrWarn(ctx, `the position of ${part.id}`, () => queryLiveDatabase(ctx, part));

/** Creates the check whether a surviving reader may stay as it is, while its source goes back to a point in time. */
export function createSurvivorCheck(
  ctx: Context,
  { at = 'latest', apart = SOURCE_MARGIN_SECONDS, timeline = [], stage }: PointOptions,
  invariants: readonly Invariant[],
): (reader: ConfiguredPart, source: ConfiguredPart, log: PlannedLog) => Promise<boolean> {
  const read = memoize((part: ConfiguredPart) => readLiveDatabase(ctx, part));
  return async (reader, source, { point, isLogEnd, completeUntil }) => {
    const own = (await read(reader))?.reading;
    if (own === undefined) return false;
    // Read after its reader, because a running network advances between the reads.
    const live = (await read(source)) && (await readLiveDatabase(ctx, source));
    const isPresentEnd = isLogEnd && at === 'latest' && timeline.length === 0;
    const isExact = live !== undefined && (await isAtPoint(ctx, live, point, isPresentEnd));
    // A source that still runs hands over its last commits when it is stopped.
    const willCatchUp = live !== undefined && isPresentEnd && stage === 'running';
    const until = Math.min(point.at, completeUntil ?? point.at - (isExact ? 0 : apart * 1000));
    const known = {
      until: willCatchUp ? Number.POSITIVE_INFINITY : until,
      exact: isExact || willCatchUp ? live.reading : undefined,
      earlier: getReadingIfKnown((await tryReadNewestEndReceipt(await ctx.openVault(), source))?.reading),
    };
    const isReviewed = stage !== undefined && isPresentEnd && point.server !== undefined;
    return invariants
      .filter(({ lower, upper }) => lower.role === reader.role && upper.role === source.role)
      .map((invariant) => compareSurvivor(own, known, invariant))
      .every((answer) => answer === 'behind' || (answer === 'unknown' && isReviewed));
  };
}

/** Whether the database is as it will be restored: it has no event after the point, and no other history before it. */
async function isAtPoint(
  ctx: Context,
  { source, reading }: LiveDatabase,
  point: Point,
  isPresentEnd: boolean,
): Promise<boolean> {
  const newest = findNewestEventTime(reading);
  if (point.server === undefined || source === undefined)
    return isPresentEnd && newest !== undefined && newest < point.at;
  const at = formatIsoSeconds(point.at);
  const status = await readOrWarn(ctx, `whether ${formatSourceWithoutCredentials(source)} is restored to ${at}`, () =>
    readRecoveryStatus(source, at, ctx.childEnv),
  );
  return status?.since !== undefined && (newest ?? 0) < status.since;
}
