import { formatIsoSeconds } from '#core/names.ts';
import { MANUAL_SERVER_REASON } from '#core/restore/notes/databases.ts';
import { buildPgBackRestRestoreSteps } from '#core/restore/server-steps.ts';
import { byHand, cannotTell, DONE, notDone, type StepCheck } from '#core/restore/steps.ts';
import { parseConnection } from '#io/postgres/connection.ts';
import { openSession } from '#io/postgres/sessions/session.ts';
import { readArchiver } from '#io/postgres/wal/archiver.ts';
import { readRecoveryStatus } from '#io/postgres/wal/restored.ts';
import type { Run, RunCondition, RunState, Step } from '../../contracts/recovery.ts';
import { assertStopChosen } from './clock-step.ts';
import { assertDatabasesPresent } from './missing-databases.ts';
import { readSoundArchive } from './plan/sound-archive.ts';
import {
  checkTablespacesKnown,
  explainServerEnd,
  isPromoted,
  prepareServer,
  readFolderState,
  restoreServer,
  resumeArchiving,
  type Server,
  startServer,
  stopServer,
  takeBaseBackup,
  waitForPromotion,
} from './server.ts';
import { correctTarget } from './stop-check.ts';
import { nameLoggedTablespaces } from './tablespaces.ts';

type ServerStepName = 'check' | 'stop' | 'restore' | 'start' | 'promote' | 'archive' | 'backup';
type Action = (server: Server, run: Run) => Promise<void>;
type Check = (server: Server, run: RunState) => Promise<StepCheck>;

const KEEP_DOWN = 'Keep its service manager from starting PostgreSQL, and run this again.';
const START_OVER = 'Run `ledgerhold restore run --abandon`, and then `ledgerhold restore run`.';
const READ_LOG = 'Correct what PostgreSQL’s log names, and run this again.';

export const getLogEndId = ({ part }: Server): string => `log-end-${part.node}-${part.component}`;

/**
 * Our actions restore a server in place. The directions restore it into a new folder, which also works where we cannot
 * act, and the checks accept either.
 */
export function buildStepsOfServer(server: Server): Readonly<Record<ServerStepName, Step>> {
  const { stanza, data, control, seq, part, copy } = server;
  const { restore, archive, backup } = buildPgBackRestRestoreSteps(server);
  const phase = seq === undefined ? 'restore' : 'stop';
  const getId = (name: ServerStepName) => `${name}-server-${part.node}-${part.component}`;
  const aim = (name: string, act: (server: Server, run: Run) => Promise<unknown>): Step['test'] =>
    copy && { action: (run) => copy.record(name, () => act(server, run)) };
  const define = (name: ServerStepName, title: string, act: Action, check: Check) => ({
    id: getId(name),
    title,
    action: async (run: Run) => {
      if ((await explainByHand(server, run)) === undefined) await act(server, run);
    },
    check: async (run: RunState) => {
      const why = await explainByHand(server, run);
      if (why === undefined) return check(server, run);
      const isDone = (await isPromoted(server, run)) && (name !== 'archive' || (await check(server, run)) === DONE);
      return isDone && name !== 'backup'
        ? DONE
        : cannotTell(`do this by hand: ${why}. Or correct that, and start again after --abandon`);
    },
  });
  // A server that a person restores is in a folder that we do not know.
  const toCondition = (
    name: 'stop' | 'restore' | 'start',
    title: string,
    check: Check,
    remedy: string,
  ): RunCondition => ({
    id: `after-${getId(name)}`,
    title,
    read: async (run) => ((await explainByHand(server, run)) === undefined ? check(server, run) : DONE),
    remedy,
  });
  const stopped: RunCondition = {
    ...toCondition('stop', `the old server of ${stanza} is down`, checkStopped, KEEP_DOWN),
    // It may have archived more commits meanwhile.
    restoredBy: [getId('stop'), 'points', getLogEndId(server)],
  };
  const tablespacesKnown: RunCondition = {
    ...toCondition(
      'restore',
      `the replay of ${stanza} writes into no old tablespace`,
      checkTablespacesKnown,
      START_OVER,
    ),
    id: `tablespaces-${part.node}-${part.component}`,
  };
  const restored = toCondition('restore', `${data} has the restored files`, checkRestored, START_OVER);
  const running: RunCondition = {
    ...toCondition('start', `the restored server of ${stanza} runs`, checkStarted, READ_LOG),
    restoredBy: [getId('start'), getId('promote')],
  };
  const route = seq === undefined ? `to ${formatIsoSeconds(server.at)}` : `from ${server.recovery.backup}`;
  return {
    check: {
      id: getId('check'),
      phase: 'check',
      test: aim(`check the repository of ${stanza}`, prepareServer),
      title: `Check the repository and PostgreSQL’s version for ${stanza}`,
      action: async (run) => {
        const needsApproval = seq === undefined && (run.ctx.config.restore?.people ?? 1) > 1;
        const why = needsApproval
          ? 'the config asks for a second person, and a restore by the log has no approval'
          : ((await explainByHand(server, run)) ?? (await prepareServer(server, run)));
        if (why !== undefined) run.notes.set(MANUAL_SERVER_REASON, server.part.id, why);

        await assertStopChosen(server, run);
        if (why !== undefined && seq === undefined && !(await isPromoted(server, run)))
          await nameLoggedTablespaces(run.ctx, server);
      },
    },
    stop: {
      ...define('stop', `Stop the server of ${stanza}`, stopServer, checkStopped),
      phase,
      directions: [...restore.slice(0, 1), ...(control?.stop ?? [])],
      runsCommands: true,
    },
    restore: {
      ...define(
        'restore',
        `Restore ${stanza} ${route}, and keep the old files of ${data}`,
        restoreServer,
        checkRestored,
      ),
      phase,
      directions: restore.slice(1, 2),
      requires: [stopped, tablespacesKnown],
      test: aim(`restore the files of ${stanza}`, restoreServer),
    },
    start: {
      ...define('start', `Start the server of ${stanza}`, startWithCheckedTarget, checkStarted),
      phase,
      directions: [...restore.slice(2), ...(control?.start ?? [])],
      requires: [restored],
      test: aim(`start the server of ${stanza}`, startServer),
      runsCommands: true,
    },
    promote: {
      ...define('promote', `Wait until ${stanza} has read its log`, waitForPromotion, checkPromoted),
      requires: [restored, running],
      test: aim(`wait for the log of ${stanza}`, waitForPromotion),
    },
    archive: {
      ...define('archive', `Let ${stanza} archive its log again`, resumeArchiving, checkArchiving),
      phase: seq === undefined ? 'archive' : 'start',
      directions: archive,
      requires: [restored, running],
      alwaysActs: true,
    },
    backup: {
      ...define(
        'backup',
        `Take a base backup of ${stanza}, with which later restores begin`,
        takeBaseBackup,
        async () => DONE,
      ),
      phase: 'backup',
      directions: backup,
      alwaysActs: true,
      isSkippable: true,
    },
  };
}

async function startWithCheckedTarget(server: Server, run: Run): Promise<void> {
  await correctTarget(server, run);
  await startServer(server, run);
}

/** A server that ran while the plan was made archives its last commits when it stops. A saved plan lacks them. */
export function buildLogEndSteps(server: Server): Step[] {
  const { logEnd, part, stanza, recovery } = server;
  if (logEnd === undefined) return [];
  const check = async (run: RunState): Promise<StepCheck> => {
    if ((await isPromoted(server, run)) || (await readFolderState(server, run)).isRestored) return DONE;
    const { to } = await readSoundArchive(run.ctx, part.node, server, {
      timeline: recovery.timeline,
      of: recovery,
      findsVanished: true,
    });
    return to <= logEnd
      ? DONE
      : notDone(`the archive now has commits until ${formatIsoSeconds(to)}, which this plan would lose`);
  };
  const direction = byHand(
    'if it has, end this run and plan again, with `ledgerhold restore run --abandon` and `ledgerhold restore run`',
    'skip this step only to give up those commits',
  );
  return [
    {
      id: getLogEndId(server),
      title: `Check that ${stanza} has archived no commit since the plan`,
      action: 'person',
      directions: [direction],
      check,
      isSkippable: true,
    },
  ];
}

/** Why we leave the server alone. Undefined if we act on it. */
async function explainByHand(server: Server, run: RunState): Promise<string | undefined> {
  const { id } = server.part;
  if (
    !run.notes.has(MANUAL_SERVER_REASON, id) &&
    (await isPromoted(server, run)) &&
    !(await readFolderState(server, run)).isRestored
  )
    run.notes.set(MANUAL_SERVER_REASON, id, 'a person has restored this server');
  return run.notes.get(MANUAL_SERVER_REASON, id);
}

const checkStopped: Check = async (server, run) => {
  const { isRestored, isRunning } = await readFolderState(server, run);
  return isRestored || !isRunning ? DONE : notDone(`PostgreSQL runs in ${server.data}`);
};

const checkRestored: Check = async (server, run) =>
  (await readFolderState(server, run)).isRestored ? DONE : notDone(`${server.data} is not restored`);

const checkStarted: Check = async (server, run) => {
  const { isRestored, isRunning } = await readFolderState(server, run);
  if (isRestored && isRunning) return DONE;

  const why = isRestored ? await explainServerEnd(server, run) : undefined;
  return notDone(`no restored server runs in ${server.data}${why === undefined ? '' : `: ${why}`}`);
};

const checkPromoted: Check = async (server, run) => {
  const { source, databases, at, part } = server;
  if (source === undefined) return cannotTell();

  if (databases !== undefined) {
    const { isRestored, isRunning, isRecovering } = await readFolderState(server, run);
    if (isRestored && isRunning && !isRecovering) await assertDatabasesPresent(databases, at, run);
  }

  const { why } = await readRecoveryStatus(source, formatIsoSeconds(at), run.ctx.childEnv);
  return why === undefined ? DONE : notDone(`the server at the address of ${part.id} ${why}`);
};

const checkArchiving: Check = async ({ source }, { ctx }) => {
  if (source === undefined) return cannotTell();
  await using session = await openSession(parseConnection(source), { environment: ctx.childEnv });
  return (await readArchiver(session)).isOn ? DONE : notDone('archive_mode is off: turn it on, and restart PostgreSQL');
};
