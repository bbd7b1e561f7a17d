import { readOrElse } from '#core/errors.ts';
import type { LogStop } from '#core/restore/log-stop.ts';
import { parseLsn } from '#core/restore/lsn.ts';
import type { LoggedServer } from '#core/restore/server-steps.ts';
import type { Context } from '#features/shared/context.ts';
import { listReplayedLog } from '#io/postgres/wal/archive.ts';
import { createPgBackRestClient } from '#io/postgres/wal/backrest.ts';
import { openServerShell } from '#io/postgres/wal/server-shell.ts';
import { parseSegmentStart } from '#io/postgres/wal/timelines.ts';
import { findStopWithWaldump, type WaldumpRequest } from '#io/postgres/wal/waldump.ts';
import { getServerOptions } from './needs.ts';
import type { ArchivedServer } from './plan/servers.ts';

export interface PlannedServer extends ArchivedServer, Pick<LoggedServer, 'recovery' | 'at' | 'logEnd'> {
  readonly plannedAt: string;
}

const END_OF_TIME = Date.UTC(9999, 0);

type FindPlace = () => Promise<Pick<WaldumpRequest, 'data' | 'tools'>>;

/** Has `pg_waldump` read the archived log on the server. A failure is the answer's `unread`. */
export async function queryLogStop(ctx: Context, server: PlannedServer, findPlace: FindPlace): Promise<LogStop> {
  return readOrElse(
    () => listLogStop(ctx, server, findPlace),
    ({ message }) => ({ unread: message }),
  );
}

async function listLogStop(ctx: Context, server: PlannedServer, findPlace: FindPlace): Promise<LogStop> {
  const { stanza, recovery, at, logEnd } = server;
  const log = await listReplayedLog(createPgBackRestClient(server, ctx.childEnv), recovery);
  if (typeof log === 'string') return { unread: log };

  // `latest` and a last stop want every commit up to their position. Otherwise, a clock step may hide a later commit anywhere.
  const { segmentBytes, stopLsn, missing } = log;
  const wantsAllBefore = logEnd !== undefined || recovery.keepsLaterCommits === true;
  const fromLsn = wantsAllBefore && typeof recovery.stop === 'object' ? parseLsn(recovery.stop.lsn) + 1 : 0;
  const names = log.names.filter((name) => parseSegmentStart(name, segmentBytes) + segmentBytes > fromLsn);
  if (names.length === 0) return { unread: 'the archive does not reach the planned position' };

  // The time of `latest` covers only the part of the log that we could read.
  const time = logEnd !== undefined && recovery.unread !== undefined ? END_OF_TIME : at;
  const request = { stanza, ...(await findPlace()), names, segmentBytes, fromLsn, time };
  const { firstLater, lastWanted, unread } = await findStopWithWaldump(
    openServerShell(server, getServerOptions(ctx)),
    request,
    (done) =>
      ctx.report({
        type: 'progress',
        message: `pg_waldump reads the log of ${stanza}: file ${done + 1} of ${names.length}`,
      }),
  );

  const isAfterBackup = lastWanted !== undefined && parseLsn(lastWanted.lsn) >= stopLsn;
  const gap = firstLater === undefined && missing !== undefined ? `the archive lacks ${missing}` : undefined;
  return { firstLater, lastWanted: isAfterBackup ? lastWanted : undefined, unread: unread ?? gap };
}
