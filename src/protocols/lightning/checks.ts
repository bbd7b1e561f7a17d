import { readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { type CheckFinding, toFailFinding, toWarnFinding } from '#core/checks/results.ts';
import { formatSetId } from '#core/names.ts';
import { REQUIRED_OPTION } from '#core/replication/lightning-option.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import { ignoreMissingFile, ignoreMissingOrThrowUnreadable } from '#io/system/file-errors.ts';
import type { NodeCheck } from '../contracts/ledger.ts';
import { NodeInfo, readOrThrow } from './captures.ts';
import { describeNewFundings } from './channel-backups.ts';
import { HsmSecretUnusable } from './errors.ts';
import { PLUGIN_FILE, readOptions } from './options.ts';
import { identifyReplica, isReplicaChanged, parseReplicaFacts } from './replica-facts.ts';
import { createLightningRpc } from './rpc.ts';
import type { LightningNode } from './schema.ts';
import { deriveNodeId, detectSecretFormat } from './secret.ts';
import { SETTINGS_FILE } from './settings.ts';
import { readNodeOptions } from './socket.ts';

/** Checks that the `hsm_secret` in the node's folder belongs to the running node. */
export const secretCheck: NodeCheck<LightningNode> = {
  id: 'lightning-secret',
  title: 'hsm_secret',
  run: async ({ name, folder }, { signal }) => {
    const { id } = await createLightningRpc({ folder }, signal)('getinfo', {}, NodeInfo);
    const path = join(folder, 'hsm_secret');
    const bytes = await readOrThrow(path, HsmSecretUnusable);
    const form = detectSecretFormat(bytes);
    const owner = deriveNodeId(bytes);
    bytes.fill(0);
    if (form === undefined || (owner !== undefined && owner !== id)) {
      const text = `${name}: ${path} is not the secret of the running node ${id}`;
      return [
        {
          problem: 'HSM_SECRET_DIFFERS',
          level: 'fail',
          text,
          remedy: 'Do not stop the node: find its own hsm_secret first.',
        },
      ];
    }
    const verified = owner === undefined ? 'only its format could be checked' : `belongs to ${id}`;
    return [{ level: 'ok', text: `${name}: hsm_secret (${form}), ${verified}` }];
  },
};

/** Checks that the newest backup leads to the node's replica and database, and that the node needs the plugin. */
export const databaseCheck: NodeCheck<LightningNode> = {
  id: 'lightning-database',
  title: 'Lightning database',
  run: async (node, { signal, newestSet }) => {
    const { name, folder } = node;
    const file = join(folder, SETTINGS_FILE);
    const current = identifyReplica((await readFile(file, 'utf8').catch(ignoreMissingOrThrowUnreadable(file))) ?? '');
    const newest = await newestSet();
    if (newest === undefined) return checkRunningPlugin(node, signal);

    const stored = parseReplicaFacts(newest.facts);
    if (isReplicaChanged(stored, current)) {
      // An earlier replica has an old state, which must never be restored.
      const toFinding = stored.replica === undefined ? toWarnFinding : toFailFinding;
      const finding = toFinding(
        'REPLICA_NOT_IN_BACKUP',
        `${name}: its newest backup does not lead to its replica`,
        `Run \`ledgerhold backup --node ${name}\`.`,
      );
      return [{ ...finding, endsWithBackup: true }];
    }

    if (stored.wentBackTo === undefined) return checkRunningPlugin(node, signal);
    return [
      toFailFinding(
        'DATABASE_WENT_BACK',
        `${name}: its database has gone back from version ${stored.databaseVersion} to ${stored.wentBackTo}, so its channels may be in a revoked state, and a restore refuses it`,
        'Close no channel yourself before its peer has confirmed it. If the newer database is lost, replicate this one under a new name with `ledgerhold lightning setup --node NAME`.',
      ),
    ];
  },
};

async function checkRunningPlugin({ name, folder }: LightningNode, signal: AbortSignal): Promise<CheckFinding[]> {
  const options = await readOptions(createLightningRpc({ folder }, signal), folder);
  const names = options.filter(({ value = '' }) => PLUGIN_FILE.test(value)).map((option) => option.name);
  if (names.includes('plugin') && !names.includes('important-plugin')) {
    const text = `${name}: it would continue without its replica: the plugin is set with plugin=, not important-plugin=`;
    return [toWarnFinding('PLUGIN_OPTIONAL', text, 'Run `ledgerhold lightning setup`, and restart the node.')];
  }

  // Only a plugin that ends lightningd when it dies defines this option.
  const isDefined = options.some((option) => option.name === REQUIRED_OPTION);
  if (isDefined || !names.includes('important-plugin')) return [];

  // Without the line, the replica's check has the warning, and `setup` comes before the restart.
  const configured = (await readNodeOptions(folder)) ?? [];
  if (!configured.some((option) => option.name === REQUIRED_OPTION)) return [];

  const text = `${name}: lightningd still runs an older plugin. If that is killed, lightningd may commit changes that its replica lacks`;
  return [toWarnFinding('PLUGIN_OUTDATED', text, 'Restart lightningd.')];
}

/** Checks that the newest backup could close every channel. That matters only if the database is lost, replica included. */
export const channelsCheck: NodeCheck<LightningNode> = {
  id: 'lightning-channels',
  title: 'Lightning channels',
  run: async ({ name, folder, acceptLoss = [] }, { signal, newestSet }) => {
    const newest = await newestSet();
    if (newest === undefined) return [];

    const added = await describeNewFundings(createLightningRpc({ folder }, signal), newest.facts);
    if (added === undefined) return [];

    const reliesOnBackup = acceptLoss.includes('channels');
    const finding = (reliesOnBackup ? toFailFinding : toWarnFinding)(
      'CHANNELS_NOT_BACKED_UP',
      `${formatSetId(name, newest.seq)} lacks ${added}: without the node’s database, it could not recover those funds`,
      `Run \`ledgerhold backup --node ${name}\`.`,
    );
    return [{ ...finding, endsWithBackup: true }];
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
    const names = (await readdir(spool, { recursive: true }).catch(ignoreMissingFile)) ?? [];
    // The plugin may delete a spool file between the listing and the `stat`.
    const readSpoolFileSizeOrZero = async (file: string) =>
      (await stat(join(spool, file)).catch(ignoreMissingOrThrowUnreadable(spool)))?.size ?? 0;
    const sizes = await Promise.all(names.filter((each) => each.endsWith('.log')).map(readSpoolFileSizeOrZero));
    const size = sizes.reduce((sum, each) => sum + each, 0);
    if (size === 0) return [{ level: 'ok', text: `${name}: no changes are waiting to be sent to its replica` }];
    const text = `${name}: it is running without its replica, and ${formatBytes(size)} of changes are only in ${spool}`;
    return [
      {
        problem: 'REPLICA_ABSENT',
        level: 'fail',
        alarm: 'REPLICA_FAILING',
        text,
        remedy: 'Start the replica. If this folder is lost before then, the channels can only be closed.',
      },
    ];
  },
};
