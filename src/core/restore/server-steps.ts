import * as z from 'zod';
import { formatIsoSeconds } from '../names.ts';
import { quoteShellArg, quoteShellPath } from '../text/shell-quote.ts';
import type { Command } from './plan.ts';

/** The base backup that a server's recovery begins with, and where it stops. */
export const ServerRecovery = z.strictObject({
  /** The number of pgBackRest's repository, and the label of the backup in it. */
  repo: z.int(),
  backup: z.string(),
  /** The timeline to follow. Absent if it is the backup's own, unless the stop is `immediate`. */
  timeline: z.int().optional(),
  /** Where recovery stops: before the first later commit, at the position of the last wanted one, or at the backup's end. */
  stop: z.union([z.enum(['time', 'immediate']), z.strictObject({ lsn: z.string() })]),
  /** The segments near the stop that the plan could not read. */
  unread: z.array(z.string()).optional(),
  /** The time of the last wanted commit, if the plan has seen that commits after the stop are stamped before the time. */
  clockStepAt: z.int().optional(),
  /** The stop is where the log last passes the time, so commits before it may be stamped later. */
  keepsLaterCommits: z.literal(true).optional(),
});
export type ServerRecovery = z.infer<typeof ServerRecovery>;

/** A PostgreSQL server whose log pgBackRest archives. */
export interface SelfHostedServer {
  readonly stanza: string;
  /** The server's current data directory. */
  readonly data: string;
  readonly recovery: ServerRecovery;
  /** A WAL file that is missing from the archive. No later time can be restored. */
  readonly missing?: string | undefined;
  /** The time of the archive's last commit, if the latest time was asked for. */
  readonly logEnd?: number | undefined;
  /** The date of the plan that first had this point, if the run has planned again since. */
  readonly plannedAt?: string | undefined;
}

/** A self-hosted server that is restored to a point in time from its archived WAL. */
export interface LoggedServer extends SelfHostedServer {
  /** Ids of the components whose databases are on this server. */
  readonly parts: readonly string[];
  readonly at: number;
}

/** The manual steps on a server, in order. The old server can still be started afterwards. */
export interface ServerSteps {
  readonly restore: Command[];
  /** Commands that turn WAL archiving back on. Run after the positions were compared, before the nodes start. */
  readonly archive: Command[];
  /** Commands that take a new full backup once the nodes are running again. */
  readonly backup: Command[];
}

/** A custom setting that records the planned time. PostgreSQL ignores it, so it can outlive the recovery target. */
export const RESTORED_TO = 'ledgerhold.restored_to';

/** PostgreSQL's recovery target settings. A standby that inherits one promotes itself at the first commit. */
export const RECOVERY_TARGETS = ['', '_time', '_lsn', '_xid', '_name'].map((kind) => `recovery_target${kind}`);

/** Formats `psql` arguments that reset the recovery settings which a pgBackRest restore wrote. */
export const formatRecoverySettingResetArgs = (targets: readonly string[]): string =>
  [...targets, 'recovery_target_action', 'recovery_target_timeline', 'restore_command']
    .map((name) => `-c 'ALTER SYSTEM RESET ${name}'`)
    .join(' ');

/** The options of `pgbackrest restore` that choose the backup and the end of the recovery, for a shell. */
export function formatRecoveryOptions({ recovery, at }: LoggedServer): string {
  const time = formatIsoSeconds(at);
  // pgBackRest rejects `--target-timeline` if recovery stops right at the end of the base backup (`immediate`).
  const timeline = recovery.stop === 'immediate' ? '' : ` --target-timeline=${recovery.timeline ?? 'current'}`;
  return [
    `${buildRecoveryTargetOptions(recovery, time).options} --target-action=promote${timeline}`,
    `--repo=${recovery.repo} --set=${quoteShellArg(recovery.backup)} --recovery-option=${RESTORED_TO}=${time}`,
  ].join(' ');
}

/** The new data folder of a restore by hand. */
export const getManualRestoreFolder = ({ data, at }: Pick<LoggedServer, 'data' | 'at'>): string =>
  `${data.replace(/\/+$/, '')}-${formatIsoSeconds(at).replaceAll(/[-:]/g, '').toLowerCase()}`;

/**
 * A replay of `CREATE TABLESPACE` writes to the original location, whatever pgBackRest has mapped. So this moves the
 * files of the old server, and of earlier restores by hand, into a subfolder there. Their links follow, so they still start.
 */
function formatTablespaceMove(data: string): string {
  const old = quoteShellPath(data.replace(/\/+$/, ''));
  const links = `${old}/pg_tblspc/* ${old}-????????t??????z/pg_tblspc/*`;
  const files = '"$link"/PG_$(cat "${link%/*}/../PG_VERSION")_?????????';
  const move = 'kept=$(mktemp -d "$(readlink -f "$link")/kept-XXXX") && mv "$files" "$kept" && ln -sfn "$kept" "$link"';
  return `(for link in ${links}; do [ -L "$link" ] || continue; for files in ${files}; do [ ! -d "$files" ] || { ${move}; } || exit; done; done)`;
}

export function buildPgBackRestRestoreSteps(logged: LoggedServer): ServerSteps {
  const { stanza, data, recovery, parts, at } = logged;
  const time = formatIsoSeconds(at);
  const restoreDir = getManualRestoreFolder(logged);
  const folder = quoteShellPath(restoreDir);
  const backrest = `pgbackrest --stanza=${stanza} --pg1-path=${folder}`;
  const target = buildRecoveryTargetOptions(recovery, time);
  const restore = [
    `${backrest} ${formatRecoveryOptions(logged)}`,
    `--tablespace-map-all=${quoteShellPath(`${restoreDir}-tablespaces`)}`,
    // WAL archiving stays off, so that the restored server cannot write to the archive before it is verified.
    '--archive-mode=off restore',
  ].join(' ');
  // The machine may run several servers. Lines 4 and 5 of `postmaster.pid` give the restored one's port and socket.
  const psql = `psql -h "$(sed -n 5p ${folder}/postmaster.pid)" -p "$(sed -n 4p ${folder}/postmaster.pid)" -d postgres`;
  const server = `on the server of ${parts.join(', ')}`;
  const there = 'there, as PostgreSQL’s user';
  return {
    restore: [
      { run: `# ${server}: stop PostgreSQL, and its standbys`, why: `its data in ${data} is kept` },
      {
        run: `${formatTablespaceMove(data)} && mkdir -p -m 700 ${folder} && ${restore}`,
        why: `${there}: back to ${time}. The folder must be empty, and on a persistent disk with room for the whole server: if ${data} is a mount point, first mount a new volume as this folder. The loop moves the old server’s tablespaces into subfolders, because the log may write to their locations. If ${data} is lost, first rename the PG_* folders that are left there`,
      },
      { run: `# there: start PostgreSQL with data_directory = ${restoreDir}`, why: 'it reads its log up to that time' },
    ],
    archive: [
      {
        run: `# ${server}: write pg1-path=${restoreDir} into pgbackrest.conf, and that folder into pgbackrest.data of Ledgerhold’s config`,
        why: 'this is its folder now',
      },
      {
        run: `for file in ${folder}/pg_wal/*.history; do ${backrest} --no-archive-async archive-push "$file"; done`,
        why: `${there}: a later restore needs the history of the new timeline`,
      },
      {
        // Not RESET, which would turn archiving off if it had been enabled with ALTER SYSTEM.
        run: `${psql} -c 'ALTER SYSTEM SET archive_mode = on' ${formatRecoverySettingResetArgs([target.setting])}`,
        why: `${there}: the restore has switched archiving off, and with its recovery target a new standby would promote itself`,
      },
      { run: '# there: restart PostgreSQL', why: 'from then on it archives its log' },
      { run: '# if it had standbys: rebuild each from it', why: 'the old ones have commits that are undone' },
    ],
    backup: [
      {
        run: `pgbackrest --stanza=${stanza} --type=full backup`,
        why: `${server}, as PostgreSQL’s user (or on the repository host, if there is one)`,
      },
    ],
  };
}

/** The options of `pgbackrest restore`, and the setting that it writes for them. */
function buildRecoveryTargetOptions(
  { stop }: ServerRecovery,
  time: string,
): { readonly options: string; readonly setting: string } {
  if (stop === 'immediate') return { options: '--type=immediate', setting: 'recovery_target' };
  if (stop !== 'time')
    return { options: `--type=lsn --target=${quoteShellArg(stop.lsn)}`, setting: 'recovery_target_lsn' };
  const target = time.replace('T', ' ').replace('Z', '+00');
  return { options: `--type=time --target='${target}'`, setting: 'recovery_target_time' };
}

/** The steps on several servers, in their order. */
export function buildRestoreStepsForAllServers(servers: readonly LoggedServer[]): ServerSteps {
  const steps = servers.map(buildPgBackRestRestoreSteps);
  return {
    restore: steps.flatMap(({ restore }) => restore),
    archive: steps.flatMap(({ archive }) => archive),
    backup: steps.flatMap(({ backup }) => backup),
  };
}

export function describeServerDataLoss({ parts, at, missing, recovery }: LoggedServer): string {
  const gap = missing === undefined ? '' : `. The archive has a gap: it lacks ${missing}, and cannot restore beyond it`;
  const unread = recovery.unread === undefined ? '' : `. Not checked: ${describeUnreadLog(recovery)}`;
  const step = recovery.clockStepAt === undefined ? '' : `, and ${describeClockStepLoss(recovery.clockStepAt)}`;
  const kept = recovery.keepsLaterCommits === true ? ', except before the server’s clock stepped back' : '';
  return `${parts.join(', ')}: what was committed after ${formatIsoSeconds(at)}${step}${kept}${gap}${unread}`;
}

/** Follows the planned time. `lastKeptAt`: the time of the last commit that is restored, if one follows the base backup. */
export function describeClockStepLoss(lastKeptAt: number | undefined): string {
  const kept = lastKeptAt === undefined ? 'the base backup' : `the commit of ${formatIsoSeconds(lastKeptAt)}`;
  return `commits with earlier times that follow ${kept}: the server’s clock has stepped back, and a replay ends before the first commit with a later time`;
}

export function describeUnreadLog({ unread = [], stop }: ServerRecovery): string {
  const effect =
    stop === 'time'
      ? 'The printed command fails if PostgreSQL finds no later commit, and may repeat a DROP DATABASE'
      : 'The printed command stops before that, and loses the commits from there on';
  return `Ledgerhold cannot read the log file ${unread.join(', ')}. ${effect}. \`restore run\` first asks pg_waldump where to stop`;
}
