import { appendFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import { REQUIRED_OPTION } from '#core/replication/lightning-option.ts';
import type { Environment } from '#features/shared/context.ts';
import type { LightningdConfig } from '#protocols/lightning/lightningd-config.ts';
import { PLUGIN_FILE } from '#protocols/lightning/options.ts';
import { probePlugin } from '../start/probe.ts';

const LINES = `
# Keeps lightningd from starting without the Ledgerhold plugin. Without it, a restore could lose the channels' funds.
${REQUIRED_OPTION}
`;

/**
 * Adds the option without which lightningd could start without the plugin. Resolves to whether the config now has it.
 * Adds nothing unless the config names a plugin that defines the option, because lightningd would not start at all.
 */
export async function requirePlugin({ folder, file, options }: LightningdConfig, env: Environment): Promise<boolean> {
  if (options.some(({ name }) => name === REQUIRED_OPTION)) return true;

  const plugin = options.find(({ name, value }) => name === 'important-plugin' && PLUGIN_FILE.test(value));
  if (plugin === undefined) return false;

  const problem = await probePlugin(resolve(folder, plugin.value), { cwd: folder, env }, true);
  if (problem !== undefined) return false;

  await appendFile(file, LINES, { flush: true });
  return true;
}
