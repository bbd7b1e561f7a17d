import { basename, dirname } from 'node:path';
import { formatBytes } from '#core/text/format-bytes.ts';
import { quoteShellArg } from '#core/text/shell-quote.ts';
import type { BaseContext } from '#features/shared/context.ts';
import {
  getDatabasePath,
  type LightningdConfig,
  type LightningdOption,
  readLightningdConfig,
} from '#protocols/lightning/lightningd-config.ts';
import { connectReplica, type Replica } from '../connect.ts';
import { TargetAway } from '../errors.ts';
import { createNoReplicaError, type PluginSettings, readSettings } from '../plugin/settings.ts';
import { getSpoolFolder, readSpoolSummary } from '../plugin/spool.ts';

export interface NodeRequest {
  /** The arguments that lightningd is started with. They determine its folder. */
  readonly args: readonly string[];
}

/** The suffix for a printed command that makes it find the same lightningd folder. */
export const formatLightningdArgsSuffix = (args: readonly string[]): string =>
  args.length === 0 ? '' : ` -- ${args.map(quoteShellArg).join(' ')}`;

/** The arguments that lead to a network's folder, and to the config and database of this command line. They have no secret. */
export const listFolderArgs = (folder: string, commandLine: readonly string[]): string[] => [
  `--lightning-dir=${dirname(folder)}`,
  `--network=${basename(folder)}`,
  ...commandLine.filter((arg) => /^--(conf=|rpc-file=|wallet=sqlite3:|important-plugin=)/.test(arg)),
];

/** The Lightning node on this machine. */
export interface LocalNode {
  /** The node's network folder, which has its database and the plugin's settings. */
  readonly folder: string;
  readonly options: readonly LightningdOption[];
  readonly settings: PluginSettings;
  /** The path of the database file, whether it exists or not. */
  readonly database: string;
  /**
   * Connects to the node's replica; read-only without `lease`. Rejects with `TargetAway`, `WriteRefused`, or
   * `SettingsUnusable` if the settings name no replica.
   */
  connect(lease?: number): Promise<Replica>;
}

export function loadLightningdConfig(
  ctx: BaseContext,
  args: readonly string[],
  root?: string,
): Promise<LightningdConfig> {
  const cwd = ctx.resolvePath('.');
  return readLightningdConfig({ args, cwd, root, home: ctx.childEnv['HOME'] ?? cwd });
}

/** Reads lightningd's config and the plugin's settings. Rejects with `SettingsUnusable`. */
export async function loadConfiguredNode(ctx: BaseContext, args: readonly string[]): Promise<LocalNode> {
  const config = await loadLightningdConfig(ctx, args);
  const { folder, options } = config;
  const settings = await readSettings(folder);
  const { replica, key, node } = settings;
  const connect = async (lease = 0) => {
    if (replica === undefined) throw createNoReplicaError(folder);
    try {
      return await connectReplica({ ...replica, key, node, lease });
    } catch (error) {
      throw error instanceof TargetAway ? addAlarmIfSpoolHasChanges(error, getSpoolFolder(folder, node)) : error;
    }
  };
  return { folder, options, settings, database: getDatabasePath(config), connect };
}

/** Adds an alarm to the error if the node has spooled changes while its replica is unreachable. */
function addAlarmIfSpoolHasChanges(error: TargetAway, folder: string): TargetAway {
  const { size = 0 } = readSpoolSummary(folder) ?? {};
  if (size === 0) return error;
  const alarm = `ALARM: only ${folder} has the newest changes of this node (${formatBytes(size)})`;
  return new TargetAway(`${error.message}. ${alarm}`, error.remedy, { cause: error });
}
