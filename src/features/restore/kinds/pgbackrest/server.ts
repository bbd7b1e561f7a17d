import { dirname, resolve } from 'node:path/posix';
import { catchLedgerholdError, readOrElse } from '#core/errors.ts';
import { formatIsoSeconds } from '#core/names.ts';
import type { ServiceControl } from '#core/restore/deployments.ts';
import { formatRecoveryOptions, type LoggedServer } from '#core/restore/server-steps.ts';
import { DONE, type StepCheck } from '#core/restore/steps.ts';
import type { PgBackRestNeeds, Setting } from '#core/sets/pgbackrest-needs.ts';
import { quoteShellArg as quote } from '#core/text/shell-quote.ts';
import type { PostgresSource } from '#io/postgres/connection.ts';
import {
  findPgCtl,
  readFreeBytes,
  readServerLayout,
  type ServerLayout,
  writeConfigFiles,
} from '#io/postgres/wal/data-folder.ts';
import { explainLoggedEnd } from '#io/postgres/wal/logged-end.ts';
import { KeptSettingMissing, readSettings, readStartCommand } from '#io/postgres/wal/needs.ts';
import { LONG_TIMEOUT_SECONDS, PgBackRestFailed } from '#io/postgres/wal/repository.ts';
import { readRecoveryStatus } from '#io/postgres/wal/restored.ts';
import { openServerShell, readServerFiles, ServerCommandFailed } from '#io/postgres/wal/server-shell.ts';
import { listOldPlaces, listUnlinkedTablespaces, type OldPlace, setAside } from '#io/postgres/wal/set-aside.ts';
import { listObstacles, RestoreObstructed } from '#io/postgres/wal/write-needs.ts';
import { pause } from '#local/timers.ts';
import { PERMISSIONS_CHECK, type Run, type RunState, type TestCopy } from '../../contracts/recovery.ts';
import { isWaived } from '../../shared/confirmations.ts';
import { NoRoomToRestore, ROOM_CONDITION } from '../../shared/room.ts';
import { addMissingStanza, getServerOptions, readStoredNeeds, type ServerPart } from './needs.ts';
import type { ArchivedServer } from './plan/servers.ts';
import { adoptPort, assertServerWillStart, listLimitArgs, raiseLimits, type StartingServer } from './start.ts';
import { checkLoggedTablespaces, listLoggedTablespaces } from './tablespaces.ts';

/** A server that is restored in place. Its stanza, folder and commands come from the config. */
export interface Server extends LoggedServer, ArchivedServer {
  /** One of its databases. */
  readonly part: ServerPart;
  /** Undefined in a restore test, which must not know the live server. */
  readonly source: PostgresSource | undefined;
  /** All databases of a restore by the log, by part id. */
  readonly databases?: ReadonlyMap<string, PostgresSource>;
  /** Where a restore test restores it instead. */
  readonly copy?: TestCopy;
  /** The planned backup. Undefined for a restore by the log. */
  readonly seq: number | undefined;
  readonly plannedAt: string;
  /** The operator has given a time, and has not said where to stop if the log passes it twice. */
  readonly isStopOpen?: boolean;
  /** Default: `pg_ctl`. */
  readonly control: ServiceControl | undefined;
}

/** A custom setting with the plan's date. It tells this restore from an earlier one of the same backup. */
const RESTORE_PLAN = 'ledgerhold.restore_plan';

const getOptions = ({ copy }: Server, { ctx }: RunState) => copy?.options ?? getServerOptions(ctx);

export const openShell = (server: Server, run: RunState) => openServerShell(server, getOptions(server, run));

const readNeeds = ({ part, seq, copy }: Server, { ctx, identity }: RunState) =>
  copy?.prepare() ?? readStoredNeeds(ctx, identity, part, seq);

async function readLayout(server: Server, run: RunState) {
  const { recovery, data, copy } = server;
  const repository = { ...server, repo: recovery.repo };
  const layout = await readServerLayout(repository, recovery.backup, data, getOptions(server, run));
  // The targets of the links and tablespaces are the live server's.
  return copy === undefined ? layout : { ...layout, links: [], tablespaces: [] };
}

/** What the data folder shows. pgBackRest writes `pg_control` last, and then deletes its manifest. */
export async function readFolderState(server: Server, run: RunState) {
  const shell = openShell(server, run);
  const found = await shell(`if cd ${quote(server.data)} 2>/dev/null; then
  ls -d backup.manifest global/pg_control recovery.signal 2>/dev/null || true
  if grep -qsF ${quote(`${RESTORE_PLAN} = '${server.plannedAt}'`)} postgresql.auto.conf; then echo planned; fi
  if grep -qsx "archive_mode = 'off'" postgresql.auto.conf; then echo unarchived; fi
  if pid=$(head -n 1 postmaster.pid) && kill -0 "$pid"; then echo running; echo "pid=$pid"; fi 2>/dev/null
fi`);
  const has = (word: string) => found.split('\n').includes(word);
  return {
    isRestored: has('planned') && has('global/pg_control') && !has('backup.manifest'),
    isInterrupted: has('backup.manifest') && !has('global/pg_control'),
    isRecovering: has('recovery.signal'),
    isArchivingOff: has('unarchived'),
    isRunning: has('running'),
    isContainer: has('pid=1'),
  };
}

/** Whether the config's address leads to a server that has reached the planned time, and was started for this plan. */
export const isPromoted = async (server: Server, run: RunState): Promise<boolean> =>
  ((await tryReadStatus(server, run))?.since ?? 0) >= Date.parse(server.plannedAt);

async function tryReadStatus({ source, at }: Server, { ctx }: RunState) {
  if (source === undefined) return undefined;
  const read = () => readRecoveryStatus(source, formatIsoSeconds(at), ctx.childEnv);
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- a server that does not answer never counts as restored
  return readOrElse(read, () => undefined);
}

/** Rejects if the restored server could not start. Resolves to the reason if only a person can restore it. */
export async function prepareServer(server: Server, run: RunState): Promise<string | undefined> {
  const { stanza, data } = server;
  const shell = openShell(server, run);
  if (run.isDryRun !== true) await (server.copy?.prepare() ?? addMissingStanza(run.ctx, run.identity, server.part));
  const settings = await readSettings(shell, stanza);
  if (settings.some(({ name }) => name === 'pg1-host'))
    return '`via` leads to the repository’s host, not to the server';
  const path = settings.find(({ name }) => name === 'pg1-path')?.value ?? data;
  if (resolve(path) !== resolve(data))
    throw new PgBackRestFailed(
      stanza,
      `its pg1-path is ${path}, but the config has ${data}`,
      'Write the server’s data folder into both.',
    );
  const { layout, needs, starting } = await readPrograms(server, run);
  if ((await readFolderState(server, run)).isContainer) return 'its container ends with PostgreSQL';
  if ((await shell('id -u')).trim() === '0') return 'our commands would run as root there, not as PostgreSQL’s user';
  if ((await listOldPlaces(shell, layout)).some(({ canRename }) => !canRename))
    return 'PostgreSQL’s user cannot rename its folders, as with a mount point';
  await assertRoom(server, run, layout.bytes);
  const kept = (needs?.files ?? []).flatMap(({ path: file, text }) => (text === undefined ? file : []));
  const present = await readServerFiles(shell, kept.map(quote));
  if (present.size < kept.length)
    throw new KeptSettingMissing(
      stanza,
      kept.filter((file) => !present.has(file)),
    );
  if (server.copy === undefined)
    await Promise.all([assertUnobstructed(server, run, settings, layout), assertServerWillStart(starting, run)]);
  return undefined;
}

async function assertUnobstructed(
  server: Server,
  run: RunState,
  settings: readonly Setting[],
  { data, links, tablespaces }: ServerLayout,
): Promise<void> {
  if (isWaived(run, PERMISSIONS_CHECK)) return;

  const paths = [data, ...links, ...tablespaces, ...(server.control === undefined ? [getLogPath(server)] : [])];
  const obstacles = await listObstacles(openShell(server, run), server.stanza, settings, paths);
  if (obstacles.length > 0) throw new RestoreObstructed(server.stanza, obstacles, `--done ${PERMISSIONS_CHECK}`);
}

/** The old files stay on the disk. A restore that has begun has taken a part of its room already. */
async function assertRoom(server: Server, run: RunState, needed: number | undefined): Promise<void> {
  if (needed === undefined || isWaived(run, ROOM_CONDITION)) return;
  const free = await readFreeBytes(openShell(server, run), server.data);
  if (free === undefined || free >= needed) return;
  const { isInterrupted, isRestored } = await readFolderState(server, run);
  if (!isInterrupted && !isRestored) throw new NoRoomToRestore(server.data, { free, needed });
}

export async function readPrograms(server: Server, run: RunState) {
  const shell = openShell(server, run);
  const [layout, needs] = await Promise.all([readLayout(server, run), readNeeds(server, run)]);
  const [program, ...args] =
    needs?.command[0] === undefined ? await readStartCommand(shell, server.data) : needs.command;
  const { stanza, data } = server;
  const pgCtl = await findPgCtl(shell, stanza, layout.major, program);
  const starting: StartingServer = { stanza, data, shell, needs, args, tools: dirname(pgCtl) };
  return { layout, needs, args, starting, pgCtl: quote(pgCtl) };
}

export async function stopServer(server: Server, run: Run): Promise<void> {
  if (server.control !== undefined) return run.execute(server.control.stop);
  if (!(await readFolderState(server, run)).isRunning) return;
  const { pgCtl } = await readPrograms(server, run);
  await openShell(server, run)(`${pgCtl} stop -D ${quote(server.data)} -m fast -t 600`, LONG_TIMEOUT_SECONDS);
}

export async function restoreServer(server: Server, run: Run): Promise<void> {
  const { stanza, data, plannedAt, copy } = server;
  const shell = openShell(server, run);
  const { layout, needs } = await readPrograms(server, run);
  // The pgBackRest of a run that was killed may still be writing.
  const lock = `if [ -d ${quote(data)} ] && command -v flock; then exec 9< ${quote(data)}; flock 9; fi`;
  await shell(lock, LONG_TIMEOUT_SECONDS);
  const { isInterrupted, isRunning, isRestored } = await readFolderState(server, run);
  if (isRestored) return;
  if (isRunning) throw new ServerCommandFailed(stanza, `something has started PostgreSQL in ${data} again`);

  const created = mayCreateTablespaces(server, layout, needs) ? await listLoggedTablespaces(run.ctx, server) : [];
  const createLocations = created.map((location) => `mkdir -p -m 700 ${quote(location)}`);
  const written = { ...layout, tablespaces: [...layout.tablespaces, ...created] };
  const old = isInterrupted ? await listUnlinkedTablespaces(shell, written) : await listOldPlaces(shell, written);
  await keepOldFiles(server, run, old);
  if (needs !== undefined) await writeConfigFiles(shell, needs);

  const links =
    copy === undefined
      ? '--link-all --reset-tablespace-map-all'
      : `--no-link-all --tablespace-map-all=${quote(copy.tablespaces)}`;
  // Only the files of an interrupted restore may be overwritten, and only in the places that were set aside.
  const places = `--${isInterrupted ? '' : 'no-'}delta --reset-link-map --reset-tablespace-map ${links}`;
  const options = `${formatRecoveryOptions(server)} --recovery-option=${quote(`${RESTORE_PLAN}=${plannedAt}`)} ${places}`;
  const restore = `${formatPgBackRest(server)} ${options} --archive-mode=off restore >&2`;
  await shell(
    // A location may be in the data folder, which pgBackRest must find empty.
    [`mkdir -p -m 700 ${quote(data)}`, lock, restore, ...createLocations].join('\n'),
    LONG_TIMEOUT_SECONDS,
    // A test's restore that outlived us would go on writing decrypted data.
    copy !== undefined,
  );
  if (copy === undefined) await adoptPort((await readPrograms(server, run)).starting, run);
}

/** A restore from a backup must work without the archive. It replays only the log that was written during the backup. */
function mayCreateTablespaces(
  { seq, copy }: Server,
  layout: ServerLayout,
  needs: PgBackRestNeeds | undefined,
): boolean {
  // A restore test begins with an empty folder, and refuses a log that creates a tablespace.
  if (copy !== undefined) return false;
  return seq === undefined || needs?.tablespaces?.some((oid) => !layout.oids.includes(oid)) === true;
}

export async function checkTablespacesKnown(server: Server, run: RunState): Promise<StepCheck> {
  const [layout, needs] = await Promise.all([readLayout(server, run), readNeeds(server, run)]);
  return mayCreateTablespaces(server, layout, needs) ? checkLoggedTablespaces(run.ctx, server) : DONE;
}

/** Renames nothing unless it can rename everything. */
async function keepOldFiles(server: Server, run: Run, places: readonly OldPlace[]): Promise<void> {
  const { stanza } = server;
  const shell = openShell(server, run);

  for (const { path, isUsed, canRename } of places) {
    if (isUsed)
      throw new ServerCommandFailed(stanza, `the restore would write into ${path}, which a running PostgreSQL uses`);
    if (!canRename) throw new ServerCommandFailed(stanza, `the restore would write into ${path}, and cannot rename it`);
  }

  const undoFile = await setAside(shell, places);
  if (undoFile === undefined) return;
  const message = `the old files of ${stanza} are kept. To return to them, stop the node and PostgreSQL, and run \`sh ${quote(undoFile)}\` as PostgreSQL’s user`;
  run.ctx.report({ type: 'progress', message });
}

const formatPgBackRest = ({ stanza, data }: Server): string =>
  `pgbackrest --stanza=${stanza} --pg1-path=${quote(data)}`;

const getLogPath = ({ data }: Server): string => `${resolve(data)}.log`;

/** A restore test's server gets the limits of its log from the start. */
const tryRaiseLimits = async (server: Server, run: Run): Promise<boolean> =>
  server.copy === undefined &&
  (await readFolderState(server, run)).isRecovering &&
  raiseLimits((await readPrograms(server, run)).starting, run);

/** Starts the server again whenever its log has ended it for a limit that is too low. */
export async function startServer(server: Server, run: Run): Promise<void> {
  await tryRaiseLimits(server, run);
  const failure = await catchLedgerholdError(launchServer(server, run));
  if (failure === undefined) return;
  if (!(await tryRaiseLimits(server, run))) throw failure;
  await startServer(server, run);
}

/** Without a command in the config, starts the server with the arguments that it last had. */
async function launchServer(server: Server, run: Run): Promise<void> {
  if (server.control !== undefined) return run.execute(server.control.start);
  const { pgCtl, args, needs, starting } = await readPrograms(server, run);
  // `-D` may name a folder that has only the config files.
  const home = args.find((word) => needs?.files.some(({ path }) => path === resolve(word, 'postgresql.conf')));
  const others = args.filter(
    (word, at) => word !== '-D' && args[at - 1] !== '-D' && !/^--(data_directory=|archive_mode=off$)/.test(word),
  );
  const all = [...others, `--data_directory=${server.data}`];
  // An argument that turns archiving on would override the restore's setting.
  const namesArchiving = others.some((word) => /archive[_-]mode=/.test(word));
  if (namesArchiving && (await readFolderState(server, run)).isArchivingOff) all.push('--archive_mode=off');
  if (server.copy !== undefined) return server.copy.start(['-D', home ?? server.data, ...all]);
  const options = quote([...all, ...(await listLimitArgs(starting))].map(quote).join(' '));
  const log = quote(getLogPath(server));
  const start = `${pgCtl} start -D ${quote(home ?? server.data)} -o ${options} -l ${log} -t ${LONG_TIMEOUT_SECONDS}`;
  // The lines that give the cause, or else the end of the log.
  const explain = `tail -n 10 ${log} | grep -E 'FATAL|PANIC|DETAIL|HINT|invalid|error|unrecognized' || tail -n 10 ${log}`;
  await openShell(server, run)(`${start} || { { ${explain}; } >&2; exit 1; }`, LONG_TIMEOUT_SECONDS);
}

/** Why the restored server has ended. Undefined unless we have started it, and its log says so. */
export async function explainServerEnd(server: Server, run: RunState): Promise<string | undefined> {
  const log = quote(getLogPath(server));
  const isOfEarlierRestore = `[ ${quote(`${server.data}/recovery.signal`)} -nt ${log} ]`;
  return explainLoggedEnd(
    await openShell(server, run)(`${isOfEarlierRestore} || tail -n 200 ${log} 2>/dev/null || true`),
  );
}

/** The log can take hours, so this has no time limit. Rejects if the server ends or pauses. */
export async function waitForPromotion(server: Server, run: Run): Promise<void> {
  for (let seconds = 0.1; ; seconds = Math.min(seconds * 2, 5)) {
    const { isRunning, isRecovering } = await readFolderState(server, run);
    const isPaused = isRunning && isRecovering && (await tryReadStatus(server, run))?.isPaused === true;
    if ((isPaused || !isRunning) && (await tryRaiseLimits(server, run))) {
      await stopServer(server, run);
      await startServer(server, run);
      continue;
    }

    if (!isRunning) {
      const why = (await explainServerEnd(server, run)) ?? 'its log says why';
      throw new ServerCommandFailed(server.stanza, `PostgreSQL has ended: ${why}`);
    }
    if (!isRecovering) return;
    if (isPaused)
      throw new ServerCommandFailed(
        server.stanza,
        'PostgreSQL has paused. If its log names a setting that was raised after the backup, such as max_connections, restart it with that value',
      );
    await pause(seconds, run.ctx.signal);
  }
}

/** Later restores need the new timeline's history, and a new standby would promote itself at the recovery target. */
export async function resumeArchiving(server: Server, run: Run): Promise<void> {
  const shell = openShell(server, run);
  const pgBackRest = formatPgBackRest(server);
  // If another server has had the stanza meanwhile, an upgrade gives it back, and keeps the backups of both.
  // Otherwise the upgrade changes nothing. The exit code does not tell the two apart.
  await shell(`cd ${quote(server.data)}
push() { ${pgBackRest} --no-archive-async archive-push "$PWD/$1" >&2; }
for file in pg_wal/*.history; do
  push "$file" || { ${pgBackRest} stanza-upgrade >&2 && push "$file"; } || exit 1
done
umask 077; grep -Ev "^(recovery_target|restore_command|archive_mode = 'off')" postgresql.auto.conf > postgresql.auto.conf.tmp
mv postgresql.auto.conf.tmp postgresql.auto.conf`);
  await stopServer(server, run);
  await startServer(server, run);
}

export async function takeBaseBackup(server: Server, run: Run): Promise<void> {
  const command = `pgbackrest --stanza=${server.stanza} --repo=${server.recovery.repo} --type=full --no-expire-auto backup >&2`;
  await openShell(server, run)(command, LONG_TIMEOUT_SECONDS);
}
