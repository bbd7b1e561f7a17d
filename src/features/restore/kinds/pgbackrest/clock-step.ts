import { readOrElse } from '#core/errors.ts';
import { formatIsoSeconds } from '#core/names.ts';
import { ClockSteppedBack } from '#core/restore/clock-step.ts';
import { parseLsn } from '#core/restore/lsn.ts';
import { MANUAL_SERVER_REASON } from '#core/restore/notes/databases.ts';
import { KNOWN_LOSS, UNMADE_CHECK } from '#core/restore/notes/run.ts';
import { describeClockStepLoss } from '#core/restore/server-steps.ts';
import { DONE } from '#core/restore/steps.ts';
import type { Context } from '#features/shared/context.ts';
import type { PostgresSource } from '#io/postgres/connection.ts';
import { listReplayedLog, type ReplayedLog } from '#io/postgres/wal/archive.ts';
import { createPgBackRestClient } from '#io/postgres/wal/backrest.ts';
import type { Commit } from '#io/postgres/wal/segment.ts';
import { readLastEarlierCommit } from '#io/postgres/wal/stop-point.ts';
import { parseSegmentStart } from '#io/postgres/wal/timelines.ts';
import type { RunCondition, RunState } from '../../contracts/recovery.ts';
import type { PlannedServer } from './log-stop.ts';
import { readReplay } from './replay.ts';
import { isPromoted, readFolderState, type Server } from './server.ts';
import { describeUncheckedStop, findReplayEnd } from './stop-check.ts';

// If a server's clock was ahead for a moment, a replay ends there, however long before its time that was. A plan reads
// only the log around that time, so a run reads all of it before the stop, and asks the restored server afterwards.

/** The servers whose logs were read before the stop, and need not be read again while the node is down. */
const withoutStep = new WeakSet<Server>();

/** Rejects with `ClockSteppedBack` if the replay would leave out commits that are stamped before its time. */
export async function assertStopChosen(server: Server, run: RunState): Promise<void> {
  const { stanza, at, recovery, isStopOpen } = server;
  const isChosenByPlan = recovery.clockStepAt !== undefined || recovery.keepsLaterCommits === true;
  if (isStopOpen !== true || isChosenByPlan || (await hasBegunRestore(server, run))) return;

  const { log, firstLater, lastKept } = await readReplay(run.ctx, server);
  if (log === undefined || firstLater === undefined) return;

  const lastEarlier = await readLastEarlierCommit(log.stored, 0, at);
  if (lastEarlier !== undefined && lastEarlier.lsn > firstLater.lsn)
    throw new ClockSteppedBack(stanza, at, lastKept?.time);
  withoutStep.add(server);
}

async function hasBegunRestore(server: Server, run: RunState): Promise<boolean> {
  if (await isPromoted(server, run)) return true;
  return !run.notes.has(MANUAL_SERVER_REASON, server.part.id) && (await readFolderState(server, run)).isRestored;
}

interface ClockStepLoss {
  /** A sentence, if the server has left out commits that are stamped before its time. */
  readonly loss?: string;
  /** Why that is not known. */
  readonly unchecked?: string;
}

export async function findClockStepLoss(
  ctx: Context,
  server: PlannedServer,
  source: PostgresSource,
): Promise<ClockStepLoss> {
  const { stanza, at, logEnd, recovery } = server;
  if (logEnd !== undefined) return {};

  const { replayedTo } = await findReplayEnd(ctx, server, source);
  if (replayedTo === undefined) return { unchecked: 'the server does not say where its replay has ended' };

  const log = await listReplayedLog(createPgBackRestClient(server, ctx.childEnv), recovery);
  if (typeof log === 'string') return { unchecked: log };

  const lastEarlier = await readLastEarlierCommit(log.stored, 0, at);
  const position = parseLsn(replayedTo);
  if (lastEarlier === undefined || lastEarlier.lsn < position) return {};

  // A server that has stopped before a wanted commit is wrong for another reason.
  const next = await findCommitFrom(log, position);
  if (next === undefined || next.time <= at) return {};

  const lastKept = await findCommitBefore(log, position);
  const lost = describeClockStepLoss(lastKept?.time);
  return { loss: `${stanza} lacks what was committed after ${formatIsoSeconds(at)}, and ${lost}` };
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
    if (isAsked || withoutStep.has(server)) return DONE;
    isAsked = true;

    const { loss, unchecked } = await readOrElse(
      () => findClockStepLoss(ctx, server, source),
      ({ message }): ClockStepLoss => ({ unchecked: message }),
    );
    if (unchecked !== undefined) {
      notes.set(UNMADE_CHECK, id, `Make sure that ${stanza} has every commit until ${formatIsoSeconds(server.at)}`);
      ctx.report({ type: 'warning', message: describeUncheckedStop(server, unchecked) });
      return { ...DONE, isUnchecked: true };
    }
    notes.set(UNMADE_CHECK, id, '');
    if (loss === undefined) return DONE;

    notes.set(KNOWN_LOSS, id, loss);
    ctx.report({ type: 'warning', message: loss });
    return DONE;
  };
  return [{ id, title: `a step of the clock of ${stanza} is named`, remedy: 'Run this again.', read }];
}
