import { ignoreError, LedgerholdError } from '../../../../../core/errors.ts';
import type { ClockRange } from '../../../../../core/restore/points.ts';
import { memoize } from '../../../../../io/async/memoize.ts';
import { measureClockOffset } from '../../../../../io/postgres/wal/clock.ts';
import type { Context } from '../../../../shared/context.ts';
import { resolvePostgresSource } from '../../../../shared/nodes.ts';
import type { TransactionLog } from '../../../contracts/logs.ts';
import type { ConfiguredPart } from '../../../survey/parts.ts';
import { type ArchivedServer, getServerKey } from './servers.ts';
import { readSoundArchive } from './sound-archive.ts';
import { followLiveTimeline } from './timelines.ts';

/** Reads a server's archive along the chosen timeline, or else the one that was live at `time`. */
export async function readArchivedLog(
  ctx: Context,
  part: ConfiguredPart,
  server: ArchivedServer,
  time: number | 'latest',
  chosenTimeline: number | undefined,
): Promise<TransactionLog> {
  const warn = memoize((message: string) => ctx.report({ type: 'warning', message }));
  const read = (timeline?: number) => readSoundArchive(ctx, part.node, server, { timeline, findsVanished: true, warn });
  const [archive, clock] = await Promise.all([
    chosenTimeline === undefined ? followLiveTimeline(ctx, part, time, read) : read(chosenTimeline),
    // A lost server does not answer.
    measureServerClockOffset(ctx, part).catch(ignoreError(LedgerholdError)),
  ]);
  for (const repo of archive.unusable) warn(`${part.id}: pgBackRest cannot restore from ${repo}, so it is left out`);
  const isClosed = 'isClosed' in archive && archive.isClosed === true;
  return {
    // An archive's span includes its end.
    spans: archive.spans.map(({ from, to }) => ({ from, to: to + 1 })),
    isClosed,
    clock,
    completeUntil: archive.completeUntil,
    planPoint: async (at, isLogEnd) => ({
      source: getServerKey(server),
      at,
      server: {
        stanza: server.stanza,
        data: server.data,
        recovery: await archive.planRecovery(at),
        missing: archive.spans.findLast(({ from }) => from <= at)?.missing,
        ...(isLogEnd && time === 'latest' && { logEnd: archive.to }),
      },
    }),
  };
}

/** Measures the clock offset of a self-hosted server. */
async function measureServerClockOffset(ctx: Context, part: ConfiguredPart): Promise<ClockRange | undefined> {
  const postgres = part.config.components[part.component]?.postgres;
  if (postgres === undefined) return undefined;
  return measureClockOffset(await resolvePostgresSource(ctx, postgres), () => ctx.clock.now().getTime(), ctx.childEnv);
}
