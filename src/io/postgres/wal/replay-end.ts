import { dirname } from 'node:path/posix';
import type { PositionStop } from '#core/restore/log-stop.ts';
import { RESTORED_TO, type ServerRecovery } from '#core/restore/server-steps.ts';
import { quoteShellArg as quote } from '#core/text/shell-quote.ts';
import { type PostgresSource, parseConnection } from '../connection.ts';
import { openSession } from '../sessions/session.ts';
import { findPgCtl } from './data-folder.ts';
import { readStartCommand } from './needs.ts';
import type { ServerShell } from './server-shell.ts';

// Sets and reads the position at which a restored server ends its replay.

/** For a restored data folder whose server is down. */
export async function writeRecoveryTarget(
  shell: ServerShell,
  data: string,
  { stop, timeline }: Pick<ServerRecovery, 'timeline'> & { readonly stop: PositionStop },
): Promise<void> {
  const target = stop === 'immediate' ? "recovery_target = 'immediate'" : `recovery_target_lsn = '${stop.lsn}'`;
  const lines = [target, `recovery_target_timeline = '${timeline ?? 'current'}'`];

  await shell(`cd ${quote(data)}; umask 077
grep -Ev '^recovery_target(_time|_lsn|_timeline)? *=' postgresql.auto.conf > postgresql.auto.conf.tmp
printf '%s\\n' ${lines.map(quote).join(' ')} >> postgresql.auto.conf.tmp
mv postgresql.auto.conf.tmp postgresql.auto.conf`);
}

/** The first of the folders in which a server runs that was restored to `time`. */
export async function findRestoredFolder(
  shell: ServerShell,
  folders: readonly string[],
  time: string,
): Promise<string | undefined> {
  const found = await shell(`for folder in ${folders.map(quote).join(' ')}; do
  if grep -qsF ${quote(`${RESTORED_TO} = '${time}'`)} "$folder/postgresql.auto.conf" &&
    kill -0 "$(head -n 1 "$folder/postmaster.pid")"; then echo "$folder"; break; fi 2>/dev/null
done`);
  return found.trim() || undefined;
}

/** The folder of the programs that fit a data folder. */
export async function findToolsOfFolder(shell: ServerShell, stanza: string, data: string): Promise<string> {
  const major = await shell(`cat ${quote(`${data}/PG_VERSION`)}`);
  const [program] = await readStartCommand(shell, data);
  return dirname(await findPgCtl(shell, stanza, major.trim(), program));
}

/** Where a server's last recovery to a target has ended. Its history has a line for that, and for each later promotion. */
export async function readBranchPosition(shell: ServerShell, data: string): Promise<string | undefined> {
  const history = await shell(`newest=$(ls ${quote(`${data}/pg_wal`)}/*.history 2>/dev/null | tail -n 1)
if [ -n "$newest" ]; then cat "$newest"; fi`);
  return [...history.matchAll(/^\d+\s+([\dA-F]+\/[\dA-F]+)\t(?!no recovery target)/gm)].at(-1)?.[1];
}

/** The same from a server whose folder is not known. Undefined once it has been restarted. */
export async function queryReplayedPosition(
  source: PostgresSource,
  environment: NodeJS.ProcessEnv,
): Promise<string | undefined> {
  await using session = await openSession(parseConnection(source), { environment });
  const [[position] = []] = await session.queryRows('SELECT pg_last_wal_replay_lsn()');
  return position ?? undefined;
}
