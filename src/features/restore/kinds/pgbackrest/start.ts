import { tryRead } from '#core/errors.ts';
import type { PgBackRestNeeds } from '#core/sets/pgbackrest-needs.ts';
import { quoteShellArg as quote } from '#core/text/shell-quote.ts';
import { readSettings } from '#io/postgres/wal/needs.ts';
import { formatLimits, type Limits, readLoggedLimits, selectHigherLimits } from '#io/postgres/wal/recovery-limits.ts';
import type { ServerShell } from '#io/postgres/wal/server-shell.ts';
import {
  listMissingStartNeeds,
  readConfigValues,
  type ServerFolders,
  StartNeedsMissing,
} from '#io/postgres/wal/start-needs.ts';
import { PERMISSIONS_CHECK, type RunState } from '../../contracts/recovery.ts';
import { isWaived } from '../../shared/confirmations.ts';

/** A server that is restored in place, as its shell sees it. */
export interface StartingServer extends ServerFolders {
  readonly stanza: string;
  readonly shell: ServerShell;
  readonly needs: PgBackRestNeeds | undefined;
}

/** Before the stop. Rejects with `StartNeedsMissing`. A check that cannot be made is a warning. */
export async function assertServerWillStart(server: StartingServer, run: RunState): Promise<void> {
  const { stanza } = server;
  const warn = (message: string) => run.ctx.report({ type: 'warning', message });

  const read = await tryRead(() => predictStart(server));
  if (read.failure !== undefined)
    return warn(`it is not checked whether the server of ${stanza} will start: ${read.failure.message}`);

  const answer = read.value;
  if (answer.missing.length > 0 && !isWaived(run, PERMISSIONS_CHECK))
    throw new StartNeedsMissing(stanza, answer.missing, `--done ${PERMISSIONS_CHECK}`);

  if (answer.higher.length > 0)
    warn(
      `the server of ${stanza} last ran with ${formatLimits(answer.higher)}, and its restored config has less. The recovery raises each limit as far as the log needs it`,
    );
}

async function predictStart(server: StartingServer): Promise<{ missing: string[]; higher: Limits }> {
  const { shell, tools, data, needs } = server;
  const values = await readConfigValues(shell, server, needs);
  const missing = await listMissingStartNeeds(shell, server, values);

  // Without any config file, nothing is known about the restored limits.
  const logged = values.size === 0 ? [] : await readLoggedLimits(shell, tools, data);
  return { missing, higher: selectHigherLimits(logged, values) };
}

/** The limits that a recovering server's log needs so far, and that its config and arguments do not reach. */
async function readLackingLimits(server: StartingServer): Promise<Limits> {
  const { shell, tools, data } = server;
  const isRecovering = (await shell(`ls ${quote(`${data}/recovery.signal`)} 2>/dev/null || true`)) !== '';
  if (!isRecovering) return [];

  return selectHigherLimits(await readLoggedLimits(shell, tools, data), await readConfigValues(shell, server));
}

/**
 * Gives a restored server the limits that its log needs so far. Only the log knows a limit that was raised after the
 * base backup. PostgreSQL copies it into the control file before it pauses or ends. Resolves to false if nothing was raised.
 */
export async function raiseLimits(server: StartingServer, { ctx }: RunState): Promise<boolean> {
  const { stanza, shell, data } = server;
  const file = quote(`${data}/postgresql.auto.conf`);
  const lacking = await readLackingLimits(server);
  if (lacking.length === 0) return false;

  // An argument overrides the file, so a limit can be lacking although it was written before.
  const written = (await shell(`cat ${file}`)).split('\n');
  const added = lacking.filter((limit) => !written.includes(formatLimits([limit])));
  if (added.length === 0) return false;

  await shell(`printf '\\n%s\\n' ${added.map((limit) => quote(formatLimits([limit]))).join(' ')} >> ${file}`);
  const message = `the log of ${stanza} needs ${formatLimits(added)}, which was added to postgresql.auto.conf. After the recovery, ALTER SYSTEM RESET removes it`;
  ctx.report({ type: 'warning', message });
  return true;
}

/** The restored config has the port of the backup's time. pgBackRest's `pg1-port` is the one that the server needs now. */
export async function adoptPort(server: StartingServer, { ctx }: RunState): Promise<void> {
  const { stanza, shell, data } = server;
  const port = (await readSettings(shell, stanza)).find(({ name }) => name === 'pg1-port')?.value;
  const restored = (await readConfigValues(shell, server)).get('port') ?? '5432';
  if (port === undefined || port === restored) return;

  await shell(`printf '\\n%s\\n' ${quote(`port = ${port}`)} >> ${quote(`${data}/postgresql.auto.conf`)}`);
  const message = `${stanza} had the port ${restored} at the backup, so port = ${port} was added to postgresql.auto.conf`;
  ctx.report({ type: 'warning', message });
}

/** After `raiseLimits`: arguments that override the lower limits among the server's own arguments. */
export const listLimitArgs = async (server: StartingServer): Promise<string[]> =>
  (await readLackingLimits(server)).map(([name, value]) => `--${name}=${value}`);
