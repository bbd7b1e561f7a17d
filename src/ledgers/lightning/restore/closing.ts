import * as z from 'zod';
import { REQUIRED_OPTION } from '#core/replication/lightning-option.ts';
import { CLOSING_ASKED, WALLET_FIRST_BLOCK } from '#core/restore/notes/ledgers.ts';
import { byHand, cannotTell, DONE, guardSteps, notDone } from '#core/restore/steps.ts';
import type { RunCondition, RunState, Step } from '#features/restore/contracts/recovery.ts';
import { getDatabasePath } from '#protocols/lightning/lightningd-config.ts';
import { readOptions } from '#protocols/lightning/options.ts';
import { isNodeRunning } from '../replication/node-running.ts';
import { findProcessUsing } from '../replication/start/local-database.ts';
import { buildSyncStep } from './bitcoind.ts';
import { hasPluginLine, LOST_AGAIN_REMEDY, requireAlive, requireDown, requireFiles } from './conditions.ts';
import { checkReplicaLost, checkReplicaSilence, forgetReplica, namesOldWallet, prepareClosing } from './files.ts';
import {
  hasDatabase,
  isDatabaseExternal,
  type LightningTarget,
  openRpc,
  readConfig,
  readStoredSettings,
  WALLET_ARG,
} from './target.ts';

const requirePluginOff = (target: LightningTarget): RunCondition => ({
  id: 'plugin-off',
  title: 'the folder is prepared for closing the channels',
  read: async (run) => {
    const isRequired = (await readConfig(run, target)).options.some(({ name }) => name === REQUIRED_OPTION);
    return isRequired || (await hasPluginLine(run, target)) ? notDone('the config has the plugin') : DONE;
  },
  remedy: 'Give this recovery up with `ledgerhold restore run --abandon`, and start again.',
  restoredBy: ['recovery-file'],
});

/** Without the plugin, nothing refuses an old database. */
const requireNoOldDatabase = (target: LightningTarget): RunCondition => ({
  id: 'no-old-database',
  title: 'lightningd starts on a new database',
  read: async (run) =>
    !run.notes.has(CLOSING_ASKED) &&
    !(await isNodeRunning(target.folder)) &&
    (await hasDatabase(run, target)) &&
    findProcessUsing(getDatabasePath(await readConfig(run, target))) === undefined
      ? notDone('there is a database now, and an old one can cost the channels’ funds')
      : DONE,
  remedy: 'Move the database away with its journal, keep it, and run this again.',
});

const requireNoOldWallet = (target: LightningTarget): RunCondition => ({
  id: 'no-old-wallet',
  title: 'the config does not lead to the old database',
  read: async (run) =>
    !run.notes.has(CLOSING_ASKED) && (await namesOldWallet(run, target))
      ? notDone('its `wallet=` names a copy, or a database in PostgreSQL that may have old channels')
      : DONE,
  remedy: 'Remove `wallet=` from the config of lightningd, and run this again.',
  restoredBy: ['recovery-file'],
});

/** The run cannot change a command line, so this comes before the secret, with which a supervisor could start the node. */
export const buildCommandLineStep = (target: LightningTarget): Step => ({
  id: 'wallet-option',
  title: 'Make sure that no command line names the old database',
  action: 'person',
  directions: [byHand('remove --wallet from whatever starts lightningd', 'an old state can cost the channels’ funds')],
  check: async (run) => {
    const { args = [], files = {} } = (await readStoredSettings(run, target)) ?? {};
    if (args.some((arg) => arg.startsWith(WALLET_ARG))) return cannotTell('the old command line had --wallet');
    return Object.keys(files).length === 0 ? cannotTell('the backup does not have the old command line') : DONE;
  },
});

const Channels = z.object({ channels: z.array(z.object({ short_channel_id: z.string().optional() })) });
/** lightningd gives this id to each channel that it knows only from `emergency.recover`. */
const RECOVERED_CHANNEL = '1x1x1';

/** The same for a lightningd that something else has started. Once it has asked its peers, one may open a new channel. */
export const requireNoOldChannels = (target: LightningTarget): RunCondition => ({
  id: 'no-old-channels',
  title: 'lightningd runs on a new database',
  read: async (run) => {
    const { channels } = await openRpc(run, target)('listpeerchannels', {}, Channels);
    const ids = channels.flatMap(({ short_channel_id: id }) => id ?? []).filter((id) => id !== RECOVERED_CHANNEL);
    if (ids.length === 0) return DONE;
    const text = `it has a state of ${ids.join(', ')}, and an old one can cost a channel’s funds`;
    return run.notes.has(CLOSING_ASKED) ? cannotTell(`${text}. Stop it, unless that was opened since`) : notDone(text);
  },
  remedy: 'Stop lightningd at once. Move the database away with its journal, keep it, and run this again.',
});

/** The replica may come back while the run waits. This has the id of the step that asks a person the same. */
const requireReplicaLost = (target: LightningTarget): RunCondition => ({
  id: 'replica-lost',
  title: 'the replica cannot restore the channels (to keep them, run `ledgerhold restore run --abandon`)',
  read: (run) => checkReplicaLost(run, target),
  remedy: 'To keep the channels, run `ledgerhold restore run --abandon`, and begin again without --accept.',
  answeredBy: 'replica-lost',
});

/** What must hold once the peers were asked: only a node that knows the channels sweeps their funds. */
export const listClosingConditions = (target: LightningTarget): RunCondition[] => [
  requireFiles(target),
  {
    id: 'channels-known',
    title: 'the node knows the channels to close',
    read: async (run) =>
      run.notes.has(CLOSING_ASKED) && (isDatabaseExternal(target) || (await hasDatabase(run, target)))
        ? DONE
        : notDone('its database was lost again'),
    remedy: LOST_AGAIN_REMEDY,
    restoredBy: ['emergencyrecover', 'rescan', 'sync'],
  },
];

/** The stored records come first: lightningd keeps a channel's first record, and with the file's it may miss the funds. */
async function recoverChannels(run: RunState, target: LightningTarget): Promise<void> {
  const rpc = openRpc(run, target);
  const { scb = [] } = (await readStoredSettings(run, target)) ?? {};

  if (scb.length > 0) await rpc('recoverchannel', { scb }, z.unknown());
  await rpc('emergencyrecover', {}, z.unknown());
}

/** The route without the newest database: the peers close every channel. */
export const buildClosingSteps = (target: LightningTarget, start: Step): Step[] => [
  {
    id: 'recovery-file',
    title: 'Restore emergency.recover, and turn the plugin off',
    action: (run) => prepareClosing(run, target),
    check: requireNoOldDatabase(target).read,
    alwaysActs: true,
    requires: [requireDown(target), requireFiles(target)],
  },
  {
    id: 'replica-silent',
    title: 'Make sure that the replica is not just down',
    action: 'person',
    directions: [byHand('bring it back if you can', 'with its database, the channels stay open')],
    check: (run) => checkReplicaSilence(run, target),
  },
  {
    id: 'replica-lost',
    title: 'Make sure that the replica cannot restore the channels',
    action: 'person',
    directions: [byHand('to keep them, run `ledgerhold restore run --abandon`', 'then begin again, without --accept')],
    check: (run) => checkReplicaLost(run, target),
  },
  ...guardSteps(
    [
      requireFiles(target),
      requirePluginOff(target),
      requireNoOldWallet(target),
      requireNoOldDatabase(target),
      requireReplicaLost(target),
    ],
    [start],
  ),
  {
    id: 'emergencyrecover',
    title: 'Ask the peers to close the channels',
    action: async (run) => {
      await recoverChannels(run, target);
      await forgetReplica(target);
      run.notes.set(CLOSING_ASKED, true);
    },
    requires: [
      requireFiles(target),
      requirePluginOff(target),
      requireAlive(target),
      requireNoOldChannels(target),
      requireReplicaLost(target),
    ],
  },
  {
    id: 'rescan',
    title: 'Read the chain again for the on-chain wallet',
    action: 'person',
    requires: listClosingConditions(target),
    directions: [
      byHand(
        'restart lightningd once with `--rescan=-HEIGHT`, a block from before its first funds (note the minus)',
        'a new database starts near the tip, and does not see older coins. bitcoind must have those blocks',
      ),
    ],
    check: async (run) => {
      const rpc = openRpc(run, target);
      const firstBlock = run.notes.get(WALLET_FIRST_BLOCK);
      const needed = Math.max(1, (firstBlock ?? Number.POSITIVE_INFINITY) - 1);
      const from = -Number((await readOptions(rpc, target.folder)).find(({ name }) => name === 'rescan')?.value);
      return from > 0 && from <= needed
        ? DONE
        : notDone(`it was not started with --rescan=-${firstBlock === undefined ? 'HEIGHT' : needed}`);
    },
  },
  {
    ...buildSyncStep(target),
    requires: [...listClosingConditions(target), requireAlive(target), requireNoOldChannels(target)],
    endsOutage: true,
  },
];
