import { readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import * as z from 'zod';
import type { CheckFinding } from '../../core/checks/results.ts';
import { formatBytes } from '../../core/format-bytes.ts';
import { getFileErrorCodeOrFallback } from '../../io/file-errors.ts';
import type { NodeCheck } from '../ledger.ts';
import { NodeInfo } from './captures.ts';
import { HsmSecretUnusable } from './errors.ts';
import { createLightningRpc } from './rpc.ts';
import type { LightningNode } from './schema.ts';
import { deriveNodeId, detectSecretFormat } from './secret.ts';

/** Checks that the `hsm_secret` in the node's folder belongs to the running node. */
export const secretCheck: NodeCheck<LightningNode> = {
  id: 'lightning-secret',
  title: 'hsm_secret',
  run: async ({ name, folder }, { signal }) => {
    const { id } = await createLightningRpc({ folder }, signal)('getinfo', {}, NodeInfo);
    const path = join(folder, 'hsm_secret');
    const bytes = await readFile(path).catch((error: unknown) => {
      throw new HsmSecretUnusable(path, getFileErrorCodeOrFallback(error));
    });
    const form = detectSecretFormat(bytes);
    const owner = deriveNodeId(bytes);
    bytes.fill(0);
    if (form === undefined || (owner !== undefined && owner !== id)) {
      const text = `${name}: ${path} is not the secret of the running node ${id}`;
      return [{ level: 'fail', text, remedy: 'Do not stop the node: find its own hsm_secret first.' }];
    }
    const verified = owner === undefined ? 'only its format could be checked' : `belongs to ${id}`;
    return [{ level: 'ok', text: `${name}: hsm_secret (${form}), ${verified}` }];
  },
};

const Setting = z.object({ value_str: z.string().optional(), values_str: z.array(z.string()).optional() });
/** The response of `listconfigs`. */
const Settings = z.object({
  configs: z.object({
    wallet: Setting.optional(),
    plugin: Setting.optional(),
    'important-plugin': Setting.optional(),
  }),
});

/** The response of `plugin list`: the running plugins. */
const Plugins = z.object({ plugins: z.array(z.object({ name: z.string() })) });

/** Checks that every database change is replicated to another machine before it is committed. */
export const databaseCheck: NodeCheck<LightningNode> = {
  id: 'lightning-database',
  title: 'Lightning database',
  run: async ({ name, folder }, { signal }) => {
    const rpc = createLightningRpc({ folder }, signal);
    const { configs } = await rpc('listconfigs', {}, Settings);
    // Do not print the wallet URL: it can contain a password.
    if (configs.wallet?.value_str?.startsWith('postgres://') === true) return [buildPostgresNotReplicatedWarning(name)];
    const isPluginInSetting = (setting: 'plugin' | 'important-plugin') =>
      configs[setting]?.values_str?.some((path) => PLUGIN_FILE.test(path)) === true;
    if (isPluginInSetting('important-plugin')) {
      const { plugins } = await rpc('plugin', { subcommand: 'list' }, Plugins);
      return plugins.some((plugin) => PLUGIN_FILE.test(plugin.name))
        ? [{ level: 'ok', text: `${name}: the plugin sends each change of its database to a replica` }]
        : [buildPluginRemovedFinding(name)];
    }
    const text = isPluginInSetting('plugin')
      ? `${name}: it would continue without its replica: ${PLUGIN} is set with plugin=, not important-plugin=`
      : `${name}: its database is not replicated: if its disk fails, every channel must be closed`;
    return [{ level: 'warn', text, remedy: 'Run `ledgerhold lightning setup`, and restart the node.' }];
  },
};

/**
 * Checks that no changes are waiting in the spool, where the plugin may queue them while its replica is unreachable.
 */
export const spoolCheck: NodeCheck<LightningNode> = {
  id: 'lightning-spool',
  title: 'Lightning spool',
  run: async ({ name, folder }) => {
    const spool = join(folder, 'ledgerhold-spool');
    const names = await readdir(spool, { recursive: true }).catch((error: unknown) => {
      if (getFileErrorCodeOrFallback(error) === 'ENOENT') return [];
      throw error;
    });
    // The plugin may delete a spool file between the listing and the `stat`.
    const readSpoolFileSizeOrZero = (file: string) =>
      stat(join(spool, file)).then(
        ({ size }) => size,
        () => 0,
      );
    const sizes = await Promise.all(names.filter((each) => each.endsWith('.log')).map(readSpoolFileSizeOrZero));
    const size = sizes.reduce((sum, each) => sum + each, 0);
    if (size === 0) return [{ level: 'ok', text: `${name}: no changes are waiting to be sent to its replica` }];
    const text = `${name}: it is running without its replica, and ${formatBytes(size)} of changes are only in ${spool}`;
    return [
      {
        level: 'fail',
        alarm: 'REPLICA_FAILING',
        text,
        remedy: 'Start the replica. If this folder is lost before then, the channels can only be closed.',
      },
    ];
  },
};

const PLUGIN = 'ledgerhold-lightning-plugin';
const PLUGIN_FILE = /(?:^|\/)ledgerhold-lightning-plugin(?:\.js)?$/;

/** `disable-plugin` and `clear-plugins` remove even an important plugin, and lightningd still starts. */
const buildPluginRemovedFinding = (name: string): CheckFinding => ({
  level: 'fail',
  text: `${name}: its database is not replicated: the config has ${PLUGIN}, but lightningd runs without it`,
  remedy:
    'Stop the node. `ledgerhold lightning check` names the line that removes the plugin; then run `ledgerhold lightning snapshot`.',
});

const buildPostgresNotReplicatedWarning = (name: string): CheckFinding => ({
  level: 'warn',
  text: `${name}: its database is on PostgreSQL, where lightningd does not report changes to plugins: Ledgerhold cannot replicate it`,
  remedy: 'Let PostgreSQL replicate it synchronously, such as RDS Multi-AZ. Never restore an older state of it.',
});
