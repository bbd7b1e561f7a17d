import { SYSTEM_ID_NOTE, WAL_SEGMENT_NOTE } from '#core/restore/server-lineage.ts';
import type { PostgresSource } from '#io/postgres/connection.ts';
import { queryServerMark } from '#io/postgres/wal/server-mark.ts';
import { parseTimelineId } from '#io/postgres/wal/timelines.ts';
import { createDirectReader } from '#protocols/readers/database-reader.ts';
import { getProtocol } from '#protocols/registry.ts';
import type { Inspection, RunState } from '../../contracts/recovery.ts';
import { readOrWarn } from '../../shared/unread.ts';
import {
  assertNoLoggedLoss,
  type LoggedLoss,
  type LoggedState,
  listLoggedLosses,
  readLoggedDatabase,
} from '../../survey/fallen-log.ts';
import { listConfiguredDatabasesWithInvariants } from '../../survey/parts.ts';
import { readSoundArchive } from './plan/sound-archive.ts';
import type { Server } from './server.ts';

/**
 * A log ends as its server is now, so a server that still runs shows before the stop whether that end lacks data. Of a
 * server that does not answer, the recovery learns that after the replay.
 */
export async function inspectLogEnds(run: RunState, servers: readonly Server[]): Promise<Inspection> {
  const losses: LoggedLoss[] = [];
  for (const server of servers.filter(({ logEnd }) => logEnd !== undefined)) {
    const own = await listLoggedLosses(run, await readPresentStates(run, server));
    const source = own[0] && server.databases?.get(own[0].part.id);
    if (source !== undefined && (await isAtEndOfPlannedLog(run, server, source))) losses.push(...own);
  }

  assertNoLoggedLoss(run, losses, 'before-stop');
  return { summary: [], checks: [] };
}

async function readPresentStates({ ctx }: RunState, { databases }: Server): Promise<LoggedState[]> {
  const states: LoggedState[] = [];
  for (const part of listConfiguredDatabasesWithInvariants(ctx)) {
    const source = databases?.get(part.id);
    if (source === undefined) continue;

    const { readPositions } = createDirectReader(source, getProtocol(part.config.protocol), ctx.childEnv);
    const found = await readOrWarn(ctx, `the position of ${part.id}`, () => readLoggedDatabase(part, readPositions));
    if (found !== undefined) states.push({ part, at: ctx.clock.now().getTime(), found });
  }
  return states;
}

/** Whether the running server writes the log that the plan replays. False, after a warning, if that cannot be read. */
async function isAtEndOfPlannedLog({ ctx }: RunState, server: Server, source: PostgresSource): Promise<boolean> {
  const { part, recovery } = server;
  const planned = { timeline: recovery.timeline, of: recovery };
  const archive = await readOrWarn(ctx, `the log of ${part.id}`, () =>
    readSoundArchive(ctx, part.node, server, planned),
  );
  const readMark = () => queryServerMark(source, { environment: ctx.childEnv });
  const mark = await readOrWarn(ctx, `the server of ${part.id}`, readMark);
  if (archive === undefined || mark === undefined) return false;

  // The log of a replaced server does not have what happens to its successor.
  if (Number(mark[SYSTEM_ID_NOTE]) !== archive.server?.systemId) return false;

  // A server whose files went back, as with a disk snapshot, is behind its own log.
  const segment = mark[WAL_SEGMENT_NOTE] ?? '';
  return parseTimelineId(segment) === archive.timeline && segment >= archive.newest;
}
