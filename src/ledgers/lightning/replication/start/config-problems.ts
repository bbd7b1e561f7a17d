import { existsSync } from 'node:fs';
import { basename, resolve } from 'node:path';
import { REQUIRED_OPTION } from '#core/replication/lightning-option.ts';
import type { CommandContext } from '#io/process/command.ts';
import {
  getLastOptionValue,
  type LightningdConfig,
  type LightningdOption,
} from '#protocols/lightning/lightningd-config.ts';
import { probePlugin } from './probe.ts';

const isLedgerholdPlugin = ({ value }: LightningdOption): boolean =>
  /^ledgerhold-lightning-plugin(\.js)?$/.test(basename(value));

const QUOTED_OR_COMMENTED = /ledgerhold-lightning-plugin(\.js)?(['"]|\s*#)/;

/** Lists why lightningd, started with this config and environment, would not replicate its database. */
export async function listConfigProblems(config: LightningdConfig, env: CommandContext['env']): Promise<string[]> {
  return [...(await findPluginProblems(config, env)), ...listPostgresWalletProblems(config.options)];
}

const describeOptionSource = ({ location }: LightningdOption): string => location ?? 'the command line';

/**
 * Whether the `clear-plugins` option at this index may remove our plugin: it removes all plugins listed before it.
 * lightningd versions differ in whether they read the command line before the config files.
 */
function mayClearOurPlugin(options: readonly LightningdOption[], clearPluginsIndex: number): boolean {
  const isGiven = options[clearPluginsIndex]?.location === undefined;
  const isAddedAfterClearPlugins = ({ name, location }: LightningdOption, optionIndex: number) =>
    name === 'important-plugin' && optionIndex > clearPluginsIndex && (location === undefined) === isGiven;
  return !options.some((option, own) => isLedgerholdPlugin(option) && isAddedAfterClearPlugins(option, own));
}

async function findPluginProblems(
  { options, folder }: LightningdConfig,
  env: CommandContext['env'],
): Promise<string[]> {
  const pluginOptions = options.filter(isLedgerholdPlugin);
  const important = pluginOptions.find(({ name }) => name === 'important-plugin');
  const disabled = pluginOptions.find(({ name }) => name === 'disable-plugin');
  if (disabled !== undefined) return [`${describeOptionSource(disabled)} disables the plugin`];
  if (important === undefined) {
    const garbled = options.find(({ name, value }) => name === 'important-plugin' && QUOTED_OR_COMMENTED.test(value));
    if (garbled !== undefined)
      return [`${describeOptionSource(garbled)} has quotes or a comment, which lightningd takes as part of the path`];
    return pluginOptions.some(({ name }) => name === 'plugin')
      ? [
          'the config has the plugin as `plugin=`, so lightningd continues without it if it exits: write `important-plugin=`',
        ]
      : ['the config has no line `important-plugin=` with the plugin: `ledgerhold lightning setup` prints it'];
  }
  const cleared = options.find((option, at) => option.name === 'clear-plugins' && mayClearOurPlugin(options, at));
  if (cleared !== undefined) {
    return [
      `${describeOptionSource(cleared)} has \`clear-plugins\`, which removes the plugin: write \`important-plugin=\` after it`,
    ];
  }
  // Before the first `setup` there is no folder to start the plugin in. That problem is reported separately.
  if (!existsSync(folder)) return [];
  const isRequired = options.some(({ name }) => name === REQUIRED_OPTION);
  const problem = await probePlugin(resolve(folder, important.value), { cwd: folder, env }, isRequired);
  return problem === undefined ? [] : [problem];
}

function listPostgresWalletProblems(options: readonly LightningdOption[]): string[] {
  return getLastOptionValue(options, 'wallet')?.startsWith('postgres') === true
    ? ['the database is in PostgreSQL, and lightningd does not say what it changes there: replicate it synchronously']
    : [];
}
