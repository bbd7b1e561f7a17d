import { ignoreError, LedgerholdError } from '../../../../core/errors.ts';
import { formatIsoSeconds } from '../../../../core/names.ts';
import { parseLsn } from '../../../../core/restore/lsn.ts';
import { KNOWN_LOSS } from '../../../../core/restore/notes/run.ts';
import { describeClockStepLoss } from '../../../../core/restore/server-steps.ts';
import { DONE } from '../../../../core/restore/steps.ts';
import type { PostgresSource } from '../../../../io/postgres/connection.ts';
import { listReplayedLog, type ReplayedLog } from '../../../../io/postgres/wal/archive.ts';
import { createPgBackRestClient } from '../../../../io/postgres/wal/backrest.ts';
import type { Commit } from '../../../../io/postgres/wal/segment.ts';
import { findStopPoint } from '../../../../io/postgres/wal/stop-point.ts';
import { parseSegmentStart } from '../../../../io/postgres/wal/timelines.ts';
import type { Context } from '../../../shared/context.ts';
import type { RunCondition, RunState } from '../../contracts/recovery.ts';
import type { PlannedServer } from './log-stop.ts';
import type { Server } from './server.ts';
import { findReplayEnd } from './stop-check.ts';

// If a server's clock was ahead for a moment, a replay ends there, however long before its time that was. A plan reads
// only the log around that time, so the restored server is asked.

/** A sentence, if the server has left out commits that are stamped before its time. */
export async function findClockStepLoss(
  ctx: Context,
  server: PlannedServer,
  source: PostgresSource,
): Promise<string | undefined> {
  const { stanza, at, logEnd, recovery, plannedAt } = server;
  if (logEnd !== undefined) return undefined;

  const { replayedTo } = await findReplayEnd(ctx, server, source);
  if (replayedTo === undefined) return undefined;

  const log = await listReplayedLog(createPgBackRestClient(server, ctx.childEnv), recovery, Date.parse(plannedAt));
  if (typeof log === 'string') return undefined;

  const { lastEarlier } = await findStopPoint(log.stored, 0, at);
  const position = parseLsn(replayedTo);
  if (lastEarlier === undefined || lastEarlier.lsn < position) return undefined;

  // A server that has stopped before a wanted commit is wrong for another reason.
  const next = await findCommitFrom(log, position);
  if (next === undefined || next.time <= at) return undefined;

  const lastKept = await findCommitBefore(log, position);
  return `${stanza} lacks what was committed after ${formatIsoSeconds(at)}, and ${describeClockStepLoss(lastKept?.time)}`;
}

async function findCommitBefore(
  { names, stored, segmentBytes }: ReplayedLog,
  lsn: number,
): Promise<Commit | undefined> {
  for (const [index, name] of [...names.entries()].toReversed()) {
    if (parseSegmentStart(name, segmentBytes) >= lsn) continue;
    const found = (await stored.scan(index)).commits.findLast((commit) => commit.lsn < lsn);
    if (found !== undefined) return found;
  }
  return undefined;
}

async function findCommitFrom({ names, stored, segmentBytes }: ReplayedLog, lsn: number): Promise<Commit | undefined> {
  for (const [index, name] of names.entries()) {
    if (parseSegmentStart(name, segmentBytes) + segmentBytes <= lsn) continue;
    const found = (await stored.scan(index)).commits.find((commit) => commit.lsn >= lsn);
    if (found !== undefined) return found;
  }
  return undefined;
}

/** The stop is right, so the run continues. Its result lists the loss. */
export function listClockStepNotices(server: Server): RunCondition[] {
  const { stanza, part, source, databases } = server;
  if (source === undefined || databases === undefined) return [];

  const id = `clock-step-${part.node}-${part.component}`;
  let isAsked = false;

  const read = async ({ ctx, notes }: RunState) => {
    if (isAsked) return DONE;
    isAsked = true;

    const loss = await findClockStepLoss(ctx, server, source).catch(ignoreError(LedgerholdError));
    if (loss === undefined) return DONE;

    notes.set(KNOWN_LOSS, id, loss);
    ctx.report({ type: 'warning', message: loss });
    return DONE;
  };
  return [{ id, title: `a step of the clock of ${stanza} is named`, remedy: 'Run this again.', read }];
}
