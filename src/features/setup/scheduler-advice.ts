import { existsSync } from 'node:fs';
import { getIntervalSeconds } from '#config/sets/every.ts';
import { quoteShellPath } from '#core/text/shell-quote.ts';
import { getAgeSeconds } from '#core/time/age.ts';
import { type Heartbeat, isServiceRunning } from '#core/time/heartbeat.ts';
import { readTextFile } from '#io/system/text-file.ts';
import type { RunResult } from '../restore/run/run.ts';
import type { Context } from '../shared/context.ts';
import { readHeartbeat, toHeartbeat } from '../shared/schedules/schedules.ts';
import { isReadOnly } from '../shared/vaults.ts';
import { getServiceUnitFile } from './paths.ts';
import { listVaultFolders, writeServiceUnit } from './service-unit.ts';

/** Ends a recovery with the commands that start the scheduled backups, unless this machine is seen to run them. */
export async function askForScheduler(ctx: Context, result: RunResult): Promise<RunResult> {
  const { status, recovery } = result;
  const hasBackup = recovery.steps.some(({ id }) => id.startsWith('backup-'));
  if (status !== 'RECOVERED' || !hasBackup || ctx.config.aws !== undefined || isReadOnly(ctx.config.vault))
    return result;

  const { stored } = await readHeartbeat(ctx);
  if (stored !== undefined && isSchedulerSeen(ctx, toHeartbeat(stored))) return result;

  const advice = await describeStart(ctx, stored === undefined);
  return { ...result, recovery: { ...recovery, after: [...recovery.after, advice] } };
}

function isSchedulerSeen({ config, clock }: Context, { at, service }: Heartbeat): boolean {
  if (service !== undefined) return isServiceRunning(service, clock.now());
  return getAgeSeconds(at, clock.now()) < Math.min(...config.nodes.map(getIntervalSeconds));
}

async function describeStart(ctx: Context, isNewMachine: boolean): Promise<string> {
  if (ctx.childEnv['KUBERNETES_SERVICE_HOST'] !== undefined)
    return 'Start the scheduled backups. With the chart, empty `restore.args`, so that `serve` runs again: see docs/containers.md#restore';

  const configFile = ctx.resolvePath(ctx.configFile);
  const unit = getServiceUnitFile(configFile);
  const folders = listVaultFolders(ctx.config, ctx.path);
  // The node is back, so a folder that cannot be written must not fail the command.
  if (isNewMachine && !existsSync(unit)) await writeServiceUnit(ctx, configFile, folders).catch(() => null);

  const start = `Start the scheduled backups, unless they run elsewhere: \`${ctx.formatCommand(['serve'])}\``;
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- it only chooses the advice
  const text = await readTextFile(unit).catch(() => undefined);
  if (text === undefined) return start;

  // The config may have got another vault since `init` wrote the unit.
  const unwritable = folders.filter((folder) => !text.includes(folder.replace(/^-/, '')));
  const edit = unwritable.length === 0 ? '' : `, after you add ${unwritable.join(' ')} to ReadWritePaths in its unit`;
  return `${start}, or as a service${edit}: \`sudo systemctl enable --now ${quoteShellPath(unit)}\``;
}
