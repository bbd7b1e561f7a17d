import { dirname, join, resolve } from 'node:path';
import * as z from 'zod';
import type { LedgerCopy } from '#core/sets/ledger-copies.ts';
import type { LightningRpc } from './rpc.ts';
import { readNodeOptions } from './socket.ts';

/** An option of the running lightningd. `source` is `default`, `cmdline` or FILE:LINE. A flag has no value. */
export interface RunningOption {
  readonly name: string;
  readonly value: string | undefined;
  readonly source: string;
  /** The path of the plugin that has this option. */
  readonly plugin?: string | undefined;
}

const Configs = z.object({
  configs: z.record(
    z.string(),
    z.looseObject({
      source: z.string().optional(),
      sources: z.array(z.string()).optional(),
      plugin: z.string().optional(),
    }),
  ),
});

/** What `listconfigs` shows instead of a value that may be a secret. From 26.06.9 on, that includes `wallet`. */
export const HIDDEN = '...';

/** A hidden value is read where lightningd has read it. It stays `HIDDEN` if it is not found there. */
export async function readOptions(rpc: LightningRpc, folder: string): Promise<RunningOption[]> {
  const shown = await listShownOptions(rpc);
  if (!shown.some(({ value }) => value === HIDDEN)) return shown;

  // The process may have a relative path.
  const conf = toCommandLine(shown.filter(({ name }) => name === 'conf'));
  const written = (await readNodeOptions(folder, conf)) ?? [];
  const findWritten = ({ name, source }: RunningOption) =>
    written.findLast((each) => each.name === name && (each.location === undefined) === (source === 'cmdline'))?.value;
  return shown.map((each) => (each.value === HIDDEN ? { ...each, value: findWritten(each) ?? HIDDEN } : each));
}

async function listShownOptions(rpc: LightningRpc): Promise<RunningOption[]> {
  const { configs } = await rpc('listconfigs', {}, Configs);
  return Object.entries(configs).flatMap(([name, { source = 'default', sources = [], plugin, ...fields }]) => {
    const [, found] = Object.entries(fields).find(([key]) => key.startsWith('value')) ?? [];
    const values = found === undefined ? [undefined] : [found].flat().map(String);
    return values.map((value, at) => ({ name, value, source: sources[at] ?? source, plugin }));
  });
}

export const toCommandLine = (options: readonly RunningOption[]): string[] =>
  options
    .filter(({ source }) => source === 'cmdline')
    .map(({ name, value }) => `--${name}${value === undefined ? '' : `=${value}`}`);

export const PLUGIN_FILE = /(?:^|\/)ledgerhold-lightning-plugin(?:\.js)?$/;

const Plugins = z.object({ plugins: z.array(z.object({ name: z.string() })) });

const listRunningPlugins = async (rpc: LightningRpc): Promise<string[]> =>
  (await rpc('plugin', { subcommand: 'list' }, Plugins)).plugins.map(({ name }) => name);

export const isPluginRunning = async (rpc: LightningRpc): Promise<boolean> =>
  (await listRunningPlugins(rpc)).some((name) => PLUGIN_FILE.test(name));

/** The plugins that do not come with lightningd, wherever it has found them. It refuses the options of a missing one. */
export async function listNeededPlugins(
  rpc: LightningRpc,
  options: readonly RunningOption[],
  folder: string,
): Promise<string[]> {
  const running = await listRunningPlugins(rpc);
  const builtIn = dirname(running.find((path) => path.endsWith('/topology')) ?? '');
  const given = options.filter(({ source }) => source !== 'default');
  const named = given.map(({ name, value, plugin }) => (/^(important-)?plugin$/.test(name) ? value : plugin));
  const folders = options.flatMap(({ name, value }) => (name === 'plugin-dir' && value) || []);
  const isLoadedAtStart = (path: string) =>
    named.includes(path) ||
    [...folders, join(dirname(folder), 'plugins')].some((each) => path.startsWith(join(resolve(folder, each), '/')));
  return running.filter((path) => isLoadedAtStart(path) && dirname(path) !== builtIn && !PLUGIN_FILE.test(path));
}

const StaticBackup = z.object({ scb: z.array(z.unknown()).optional() });

export const toChannelsCopy = (state: LedgerCopy['state'], text: string): LedgerCopy => ({
  part: 'channels',
  state,
  text,
});

export const UNREAD_REPLICA = toChannelsCopy('unconfirmed', 'its replica was not read');

/** What lightningd itself knows about a copy of its database. */
export async function readChannelsCopy(rpc: LightningRpc, folder: string): Promise<LedgerCopy> {
  const options = await readOptions(rpc, folder);
  const running = await listRunningPlugins(rpc);
  // Never print it: it can contain a password.
  const wallet = options.find(({ name }) => name === 'wallet')?.value ?? '';
  if (wallet.startsWith('postgres'))
    return {
      ...toChannelsCopy('unconfirmed', 'its database is on PostgreSQL, which was not read'),
      cause: 'postgres',
      isExternal: true,
    };
  if (running.some((name) => PLUGIN_FILE.test(name))) return UNREAD_REPLICA;
  if (wallet === HIDDEN) {
    const why = 'lightningd hides `wallet`, and its config or command line cannot be read here. Run this as its user';
    return {
      ...toChannelsCopy('unconfirmed', `its database is not checked: ${why}`),
      isExternal: true,
      isUnchecked: true,
    };
  }
  if (/^sqlite3:\/\/.+:/.test(wallet) || running.some((name) => /\/backup(\.py)?$/.test(name)))
    return {
      ...toChannelsCopy('unconfirmed', 'its database is copied by other means, which are not tested'),
      isExternal: true,
    };
  if ((await rpc('staticbackup', {}, StaticBackup)).scb?.length === 0)
    return toChannelsCopy('unconfirmed', 'its database is not replicated, and it has no channel yet');
  // `disable-plugin` and `clear-plugins` remove even an important plugin, and lightningd still starts.
  const why = options.some(({ value = '' }) => PLUGIN_FILE.test(value))
    ? 'the config has the plugin, but lightningd runs without it'
    : 'if its disk fails, every channel must be closed';
  return { ...toChannelsCopy('missing', `its database is not replicated: ${why}`), cause: 'not-replicated' };
}
