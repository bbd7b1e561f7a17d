import type { CliContext } from '../../../cli/command.ts';
import { formatBytes } from '../../../core/format-bytes.ts';
import { quoteShellArg } from '../../../core/shell-quote.ts';
import { connectReplica, type Replica } from '../connect.ts';
import { TargetAway } from '../errors.ts';
import { getDatabasePath, type LightningdOption, readLightningdConfig } from '../plugin/lightningd-config.ts';
import { createNoReplicaError, type PluginSettings, readSettings } from '../plugin/settings.ts';
import { getSpoolFolder, inspectSpool } from '../plugin/spool.ts';

/** They say which folder lightningd works in. */
export const LIGHTNINGD_ARGUMENTS = ['[lightningd...]', 'after `--`: the arguments of lightningd'] as const;

/** What follows a printed command, so that it finds the same folder. */
export const formatLightningdArgs = (args: readonly string[]): string =>
  args.length === 0 ? '' : ` -- ${args.map(quoteShellArg).join(' ')}`;

export interface OwnReplica {
  /** Of the node's network: its database and the plugin's settings are in it. */
  readonly folder: string;
  readonly options: readonly LightningdOption[];
  readonly settings: PluginSettings;
  /** The file of its database, whether it exists or not. */
  readonly database: string;
  /** `lease`: to write, too. Rejects with `TargetAway`, `WriteRefused`, or `SettingsUnusable` if they name no replica. */
  connect(lease?: number): Promise<Replica>;
}

/** The replica that the settings of this machine's node name. Rejects with `SettingsUnusable`. */
export async function replicaOf({ cwd, env }: CliContext, args: readonly string[]): Promise<OwnReplica> {
  const config = await readLightningdConfig({ args, cwd, home: env['HOME'] ?? cwd });
  const { folder, options } = config;
  const settings = await readSettings(folder);
  const { replica, key, node } = settings;
  const connect = async (lease = 0) => {
    if (replica === undefined) throw createNoReplicaError(folder);
    try {
      return await connectReplica({ ...replica, key, node, lease });
    } catch (error) {
      throw error instanceof TargetAway ? withSpool(error, getSpoolFolder(folder, node)) : error;
    }
  };
  return { folder, options, settings, database: getDatabasePath(config), connect };
}

/** While the replica is away, the node may go on alone. */
function withSpool(away: TargetAway, folder: string): TargetAway {
  const { size = 0 } = inspectSpool(folder) ?? {};
  if (size === 0) return away;
  const alarm = `ALARM: only ${folder} has the newest changes of this node (${formatBytes(size)})`;
  return new TargetAway(`${away.message}. ${alarm}`, away.remedy, { cause: away });
}
