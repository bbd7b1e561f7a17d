import { dropFailure } from '#core/errors.ts';
import { formatIsoSeconds } from '#core/names.ts';
import {
  correctStop,
  describeUnreadLoss,
  findWrongStop,
  type LogStop,
  needsStopCheck,
  type WrongStop,
} from '#core/restore/log-stop.ts';
import { LOG_STOP } from '#core/restore/notes/databases.ts';
import { KNOWN_LOSS, UNMADE_CHECK } from '#core/restore/notes/run.ts';
import { getManualRestoreFolder } from '#core/restore/server-steps.ts';
import { cannotTell, DONE, type StepCheck } from '#core/restore/steps.ts';
import type { Context } from '#features/shared/context.ts';
import type { PostgresSource } from '#io/postgres/connection.ts';
import {
  findRestoredFolder,
  findToolsOfFolder,
  queryReplayedPosition,
  readBranchPosition,
  writeRecoveryTarget,
} from '#io/postgres/wal/replay-end.ts';
import { openServerShell, ServerCommandFailed } from '#io/postgres/wal/server-shell.ts';
import type { RunCondition, RunState } from '../../contracts/recovery.ts';
import { type PlannedServer, queryLogStop } from './log-stop.ts';
import { getServerOptions } from './needs.ts';
import { openShell, readFolderState, readPrograms, type Server } from './server.ts';

// A position in a plan comes from our reader of the log. So `pg_waldump` checks it before the replay, and the restored
// server is compared with its answer.

const isChecked = ({ databases, recovery }: Server): boolean => databases !== undefined && needsStopCheck(recovery);

function findNotedStop({ part, plannedAt }: Server, { notes }: RunState): LogStop | undefined {
  const noted = notes.get(LOG_STOP, part.id);
  return noted?.plannedAt === plannedAt ? noted : undefined;
}

/** Before a restored server first starts: gives it the target that `pg_waldump` finds for the planned time. */
export async function correctTarget(server: Server, run: RunState): Promise<void> {
  const { stanza, data, part, plannedAt, recovery } = server;
  if (!isChecked(server) || !(await readFolderState(server, run)).isRecovering) return;

  const findPlace = async () => ({ data, tools: (await readPrograms(server, run)).starting.tools });
  const listed = findNotedStop(server, run) ?? (await queryLogStop(run.ctx, server, findPlace));
  run.notes.set(LOG_STOP, part.id, { ...listed, plannedAt });

  const stop = correctStop(server, listed);
  if (stop === undefined) return;

  await writeRecoveryTarget(openShell(server, run), data, { ...recovery, stop });
  const place = stop === 'immediate' ? 'at the end of its base backup' : `after the commit at ${stop.lsn}`;
  const message = `pg_waldump shows that the plan's target does not restore ${stanza} to ${formatIsoSeconds(server.at)}, so it stops ${place} instead`;
  run.ctx.report({ type: 'warning', message });
}

export interface ReplayEnd {
  /** The restored server's folder. */
  readonly data: string;
  /** The end of the last record that it has replayed, if it can tell. */
  readonly replayedTo: string | undefined;
}

/** Prefers the timeline's history, because a server forgets the end of its replay when it is restarted. */
export async function findReplayEnd(ctx: Context, server: PlannedServer, source: PostgresSource): Promise<ReplayEnd> {
  const shell = openServerShell(server, getServerOptions(ctx));
  const folders = [server.data, getManualRestoreFolder(server)];
  const time = formatIsoSeconds(server.at);
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- without a shell, the server itself is asked
  const folder = await findRestoredFolder(shell, folders, time).catch(dropFailure(ServerCommandFailed));

  if (folder === undefined) return { data: server.data, replayedTo: await queryReplayedPosition(source, ctx.childEnv) };
  return { data: folder, replayedTo: await readBranchPosition(shell, folder) };
}

export interface StopComparison {
  readonly listed: LogStop;
  readonly wrong?: WrongStop | undefined;
  /** Why the stop is not confirmed, if it is not known to be wrong. */
  readonly unchecked?: string | undefined;
}

/** For a server that has been promoted, by us or by a person. `known`: an earlier answer for the same plan. */
export async function compareStop(
  ctx: Context,
  server: PlannedServer,
  source: PostgresSource,
  known?: LogStop,
): Promise<StopComparison> {
  const { data, replayedTo } = await findReplayEnd(ctx, server, source);

  const shell = openServerShell(server, getServerOptions(ctx));
  const findPlace = async () => ({ data, tools: await findToolsOfFolder(shell, server.stanza, data) });
  const listed = known ?? (await queryLogStop(ctx, server, findPlace));
  if (replayedTo === undefined) return { listed, unchecked: 'the server does not say where its replay has ended' };

  const wrong = findWrongStop(server, listed, replayedTo);
  return wrong === undefined ? { listed, unchecked: listed.unread } : { listed, wrong };
}

export const describeUncheckedStop = ({ stanza, at }: PlannedServer, why: string): string =>
  `it is not checked whether ${stanza} has every archived commit until ${formatIsoSeconds(at)}: ${why}`;

const RESTORE_AGAIN =
  'To restore it again, run `ledgerhold restore run --abandon`, and start again without a saved plan. That gives up what the node has written since';

/** `logEndId`: the step whose skip gives up the commits that were archived after the plan. */
export function listStopConditions(server: Server, logEndId: string): RunCondition[] {
  const { stanza, part, source, plannedAt } = server;
  if (!isChecked(server) || source === undefined) return [];

  const id = `log-stop-${part.node}-${part.component}`;
  const title = `${stanza} has exactly the archived commits until ${formatIsoSeconds(server.at)}`;

  const check = async (run: RunState): Promise<StepCheck> => {
    const { ctx, notes } = run;
    const { listed, wrong, unchecked } = await compareStop(ctx, server, source, findNotedStop(server, run));
    notes.set(LOG_STOP, part.id, { ...listed, plannedAt });
    const loss = wrong === undefined || wrong.kind === 'late' ? describeUnreadLoss(server, listed) : wrong.text;
    notes.set(KNOWN_LOSS, id, loss === undefined ? '' : `${stanza} ${loss}`);
    notes.set(UNMADE_CHECK, id, unchecked === undefined ? '' : `Make sure that ${title}`);

    // A person may accept it, as when the node has been running on this state.
    if (wrong !== undefined) return cannotTell(`the restored server of ${stanza} ${wrong.text}. ${RESTORE_AGAIN}`);
    if (unchecked === undefined) return DONE;

    ctx.report({ type: 'warning', message: describeUncheckedStop(server, unchecked) });
    return { ...DONE, isUnchecked: true };
  };

  // The end of a replay does not change, so later steps need no further commands.
  let seen: StepCheck | undefined;
  const read = async (run: RunState) => (seen ??= await check(run));
  return [
    { id, title, remedy: `${RESTORE_AGAIN}.`, read, answeredBy: server.logEnd === undefined ? undefined : logEndId },
  ];
}
