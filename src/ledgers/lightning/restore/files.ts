import { existsSync } from 'node:fs';
import { readFile, rename, rm } from 'node:fs/promises';
import { basename, join, resolve } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { defineError, getErrorMessage, LedgerholdError } from '#core/errors.ts';
import { REQUIRED_OPTION } from '#core/replication/lightning-option.ts';
import {
  CLOSING_ASKED,
  FILES_FOR_CLOSING,
  LIGHTNINGD_ARGS,
  REPLICA_LEASE,
  SPOOLS_FOLDER,
  WALLET_FIRST_BLOCK,
} from '#core/restore/notes/ledgers.ts';
import { byHand, cannotTell, DONE, notDone, type StepCheck } from '#core/restore/steps.ts';
import { type LedgerCopy, parseCopyNotes } from '#core/sets/ledger-copies.ts';
import { quoteShellArg } from '#core/text/shell-quote.ts';
import type { Run, RunState } from '#features/restore/contracts/recovery.ts';
import { assertMaySetAside } from '#features/restore/shared/fresh-identity.ts';
import { openPart, readPart, setAside, writeMissingFiles } from '#features/restore/steps/wallet.ts';
import { withRecording } from '#features/shared/evidence/recording.ts';
import { FileExists } from '#features/shared/system/new-file.ts';
import { getDatabasePath, getLastOptionValue } from '#protocols/lightning/lightningd-config.ts';
import { PLUGIN_FILE } from '#protocols/lightning/options.ts';
import { deriveNodeId } from '#protocols/lightning/secret.ts';
import { CERTIFICATES } from '#protocols/lightning/settings.ts';
import { type NodeFiles, readNodeFiles } from '#protocols/shared/node-files.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import { tryReadDatabaseVars } from '../replication/database-vars.ts';
import { TargetAway, WriteRefused } from '../replication/errors.ts';
import { generatePrivateKey } from '../replication/identity.ts';
import { SETTINGS_FILE, writeSettings } from '../replication/plugin/settings.ts';
import { readWithoutLock } from '../replication/read-database.ts';
import { SIDE_FILE_SUFFIXES } from '../replication/start/local-database.ts';
import {
  addPluginLines,
  assertStartIsGuarded,
  commentOutOptions,
  removePluginLines,
} from '../replication/use-cases/install.ts';
import { listFolderArgs, loadConfiguredNode } from '../replication/use-cases/local-node.ts';
import { restoreDatabase } from '../replication/use-cases/restore.ts';
import { parseWallet } from '../replication/wallet/address.ts';
import { readPostgresState } from '../replication/wallet/read.ts';
import { CLOSE_CHANNELS } from './hazards.ts';
import { createOutputFolders } from './output-folders.ts';
import { compareReplicaWithRecords } from './seen-versions.ts';
import {
  getArgs,
  getNodeId,
  hasDatabase,
  isDatabaseExternal,
  type LightningTarget,
  readConfig,
  readReplica,
  readStoredSettings,
  readWalletOption,
  WALLET_ARG,
} from './target.ts';

export const CLOSING_ADVICE = byHand(
  `only if the newest database is lost for good, run \`ledgerhold restore run --accept ${CLOSE_CHANNELS}\``,
  'a backup alone can only have the peers close every channel',
);

export const ChannelsLost = defineError('ChannelsLost', 'refused', (why: string) => [
  `the channels cannot be restored: ${why}`,
  `If the old disk can be read, move the node’s folder here. Otherwise run this again with --accept ${CLOSE_CHANNELS}.`,
]);

/** Has the old command line, which is never printed, because it can have passwords. */
export const START_SCRIPT = 'ledgerhold-start.sh';

/** The old folder, what is given only once, and the values that have stayed hidden. */
const NOT_REPEATED = /^--(lightning-dir|network|mainnet|testnet4?|signet|regtest|rescan|recover(-fd)?)(=|$)|=\.{3}$/;

/** Puts the secret, the config and the plugin's settings in place. */
export async function restoreFiles(run: Run, target: LightningTarget): Promise<void> {
  // The settings come first: they name the database, and their plugin refuses an early start with the secret.
  const files = await restoreSettings(run, target);
  if (target.isClosing) await leaveOldWallet(run, target);
  await setAside(run, await confirmFreshFiles(run, target), SIDE_FILE_SUFFIXES);
  if (run.root === undefined && !(await hasDatabase(run, target))) await replaceCertificates(run, target, files);
  await writeMissingFiles(run, target.folder, { hsm_secret: await readSecretWithEvidence(run, target) });
  run.notes.set(FILES_FOR_CLOSING, target.isClosing);
}

/** Records that the decryption key has opened the backup. A restore test keeps its own record. */
function readSecretWithEvidence(run: Run, target: LightningTarget): Promise<Buffer> {
  const isTest = run.root !== undefined;
  if (isTest) return readPart(run, target, 'hsm-secret');

  return withRecording(run.ctx, 'restore run', async (ctx) =>
    buffer(await openPart({ ...run, ctx }, target, 'hsm-secret')),
  );
}

/**
 * The files that a start in an empty folder has made, once a person has agreed to set them aside. The secret is last, so
 * that an interrupted move is found again.
 */
export async function confirmFreshFiles(run: Run, target: LightningTarget): Promise<string[]> {
  // In a test, the stored config may name the live node's database.
  if (run.root !== undefined) return [];
  const secret = join(target.folder, 'hsm_secret');
  const database = getDatabasePath(await readConfig(run, target));
  const secretOwner = await findOtherOwner(run, target, secret);
  const databaseOwner = tryReadDatabaseVars(database)?.nodeId;
  const isOwnDatabase = databaseOwner !== undefined && databaseOwner === getNodeId(target);
  const stranger = secretOwner ?? (isOwnDatabase ? undefined : databaseOwner);
  if (stranger === undefined) return [];
  const found = `${secretOwner === undefined ? database : secret} is not that of the backup, but of ${stranger}`;
  if (!isOwnDatabase && hasChannels(database))
    throw new FileExists(`${found}, which has channels`, 'Name an empty `folder` in the config, and run this again.');
  await assertMaySetAside(found, run.maySetAside);
  const data = isOwnDatabase ? [] : [join(target.folder, 'emergency.recover'), database];
  return secretOwner === undefined ? data : [...data, secret];
}

async function findOtherOwner(run: Run, target: LightningTarget, secret: string): Promise<string | undefined> {
  if (!existsSync(secret)) return undefined;
  const bytes = await readFile(secret).catch((cause: unknown) => {
    throw new FileExists(getErrorMessage(cause), 'Run this as the user of lightningd.', { cause });
  });
  const id = deriveNodeId(bytes) ?? 'an unknown node';
  return id === getNodeId(target) || bytes.equals(await readPart(run, target, 'hsm-secret')) ? undefined : id;
}

function hasChannels(file: string): boolean {
  try {
    return readWithoutLock(file, (database) => database.prepare('SELECT 1 FROM channels').get() !== undefined);
  } catch {
    // A person is still asked, and the file is kept.
    return false;
  }
}

/** An early start makes its own certificates, which no client trusts. */
async function replaceCertificates(run: RunState, { folder }: LightningTarget, stored: NodeFiles): Promise<void> {
  const names = Object.keys(stored).filter((name) => CERTIFICATES.includes(basename(name)));
  const { files } = await readNodeFiles(folder, names);
  const others = names.filter((name) => files[name] !== stored[name]).map((name) => resolve(folder, name));
  await setAside(run, others);
  await writeMissingFiles(run, folder, stored);
}

/** Resolves to the stored files. */
export async function restoreSettings(run: RunState, target: LightningTarget): Promise<NodeFiles> {
  const { folder, isClosing } = target;
  const stored = await readStoredSettings(run, target);
  if (stored === undefined) return {};
  const { plugin, args, spools, firstBlock } = stored;
  // Not even for a moment may the config lead to the old database, or to its copy.
  const isWalletLeft = isClosing && isDatabaseExternal(target);
  const files = Object.fromEntries(
    Object.entries(stored.files).map(([name, text]) => [
      name,
      isWalletLeft ? text.replace(/^wallet=/gm, '# $&') : text,
    ]),
  );
  // The new node has no spool yet, so it waits for its replica.
  const settings = plugin && {
    [SETTINGS_FILE]: JSON.stringify({ key: generatePrivateKey(), ...plugin, spool: undefined }),
  };
  await writeMissingFiles(run, folder, { ...files, ...settings });
  const keepsWallet = !isWalletLeft && args.some((arg) => arg.startsWith(WALLET_ARG));
  const walletArg = keepsWallet ? `${WALLET_ARG}${await readWalletOption(run, target)}` : undefined;
  const isOfOldDatabase = (arg: string) =>
    (isClosing && (PLUGIN_FILE.test(arg) || arg === `--${REQUIRED_OPTION}`)) ||
    (arg.startsWith(WALLET_ARG) && arg !== walletArg);
  const kept = args.filter((arg) => !NOT_REPEATED.test(arg) && !isOfOldDatabase(arg));
  const command = ['lightningd', ...listFolderArgs(folder, []), ...kept].map(quoteShellArg).join(' ');
  if (args.length > 0) {
    await rm(join(folder, START_SCRIPT), { force: true });
    await writeMissingFiles(run, folder, { [START_SCRIPT]: `exec ${command} "$@"\n` });
  }
  run.notes.set(LIGHTNINGD_ARGS, listFolderArgs(folder, kept));
  if (spools !== undefined) run.notes.set(SPOOLS_FOLDER, spools);
  if (firstBlock !== undefined) run.notes.set(WALLET_FIRST_BLOCK, firstBlock);
  if (run.root === undefined) await createOutputFolders(run.ctx, [...kept, ...listFolderArgs(folder, [])]);
  return files;
}

export async function checkReplica(run: RunState, target: LightningTarget): Promise<StepCheck> {
  try {
    const node = await loadConfiguredNode(run.ctx, getArgs(run, target));
    // The plan may have an older backup, whose replica was replaced.
    const { facts } = (await findNewestManifest(await run.ctx.openVault(), target.plan.node)) ?? target.manifest;
    const [planned, newest] = [target.manifest.facts, facts].map((each) => each['settings.replica']);
    if (planned !== undefined && planned !== newest && planned === node.settings.replica?.pin)
      return notDone(`a newer backup no longer names the replica of ${target.plan.set}, so that has an old state`);

    const { status, unread } = await compareReplicaWithRecords(run.ctx, target, node);
    // The next step refuses this state, whatever a person would answer here.
    if (status.newerVersion !== undefined && status.maySpool !== true && !status.connected) return DONE;

    const doubts = unread.map((why) => `${why}. Go on only if the replica was neither replaced nor rolled back`);
    if (parseCopyNotes(facts).copies.some(ranWithoutPlugin))
      doubts.push('at the backup, the node ran without the plugin. Go on only if it has sent a snapshot since');
    // The connection of a machine that lost its power can stay open.
    if (status.connected)
      doubts.push(
        'the replica still has a connection from the old node. After a power cut that ends within 20 s. Go on only if the node is stopped',
      );
    return doubts.length === 0 ? DONE : cannotTell(doubts.join('. Also, '));
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    return notDone(`${error.message}. ${error.remedy}`);
  }
}

/** A database that is there already, as from the old disk, is only brought up to date. */
export async function fetchDatabase(run: RunState, target: LightningTarget): Promise<void> {
  await addPluginLines(run.ctx, getArgs(run, target));
  const lease = (await hasDatabase(run, target))
    ? await adoptDatabase(run, target)
    : await downloadDatabase(run, target);
  run.notes.set(REPLICA_LEASE, lease);
  await assertStartIsGuarded(run.ctx, getArgs(run, target));
}

/** Resolves to the new lease. The old machine may still have this database, so it is locked out here too. */
async function adoptDatabase(run: RunState, target: LightningTarget): Promise<number> {
  const { connect, settings, folder, status } = await readReplica(run, target);
  const isSuperseded = status.lease > settings.lease;
  await assertStartIsGuarded(run.ctx, getArgs(run, target), isSuperseded ? RESTORED_ELSEWHERE_REMEDY : undefined);
  const replica = await connect();
  try {
    const lease = await replica.takeOver();
    await writeSettings(folder, { ...settings, lease });
    return lease;
  } finally {
    await replica.close();
  }
}

export const RESTORED_ELSEWHERE_REMEDY =
  'Only if that machine is stopped for good, move the database here away, keep it, and run this again.';

/** Resolves to the new lease. */
async function downloadDatabase(run: RunState, target: LightningTarget): Promise<number> {
  const { ctx, notes } = run;
  const args = getArgs(run, target);
  const { settings, database } = await loadConfiguredNode(ctx, args);
  // Each start that the plugin refuses leaves an empty file, and a supervisor may try at any time.
  const makeRoom = async () => {
    if (!(await hasDatabase(run, target))) await setAside(run, [database], SIDE_FILE_SUFFIXES);
  };
  await makeRoom();
  const spool = notes.get(SPOOLS_FOLDER);
  const result = await restoreDatabase(ctx, {
    args,
    isVaultCompared: true,
    makeRoom,
    ...(spool !== undefined && existsSync(join(spool, settings.node)) && { spool }),
  });
  if (result.status === 'CLOSE_ONLY') throw new ChannelsLost(result.why);
  if (result.status === 'PLACE_AWAY') {
    const how = result.places.includes('spool')
      ? `Mount the spool at ${spool ?? join(target.folder, 'ledgerhold-spool')}`
      : 'Bring it back';
    throw new TargetAway(
      result.why,
      `${how}, and run this again. Only if it is lost for good, add --accept ${CLOSE_CHANNELS}.`,
    );
  }
  for (const message of result.warnings) ctx.report({ type: 'warning', message });
  return result.lease;
}

/** Whether the config in place names a copy, or a database in PostgreSQL that is not known to be new. */
export async function namesOldWallet(run: RunState, target: LightningTarget): Promise<boolean> {
  const wallet = parseWallet(getLastOptionValue((await readConfig(run, target)).options, 'wallet'), target.folder);
  if (wallet.kind === 'sqlite') return wallet.copy !== undefined;
  const state = await readPostgresState(wallet, run.ctx.childEnv);
  return state.kind === 'unread' || (state.kind === 'read' && state.channels.size > 0);
}

async function leaveOldWallet(run: RunState, target: LightningTarget): Promise<void> {
  if (!(await namesOldWallet(run, target))) return;
  const lines = (await readConfig(run, target)).options.filter(({ name }) => name === 'wallet');
  await commentOutOptions(lines, 'Remove `wallet=` yourself, and run this again.');
}

/** Leaves a folder without database and plugin, so that nothing can bring an old state into it. */
export async function prepareClosing(run: RunState, target: LightningTarget): Promise<void> {
  await leaveOldWallet(run, target);
  const config = await readConfig(run, target);
  if (await hasDatabase(run, target))
    throw new FileExists(
      `${getDatabasePath(config)} exists, and an old state would lose the channels’ funds`,
      'If it is not the newest, move it away with its journal, and keep it.',
    );
  const bytes = await readPart(run, target, 'emergency-recover');
  const path = join(target.folder, 'emergency.recover');
  await writeMissingFiles(run, target.folder, { 'emergency.recover': bytes });
  if (!bytes.equals(await readFile(path)))
    throw new FileExists(
      `${path} is not that of the backup; it was left as it is`,
      'Move it to another folder, keep it, and run this again.',
    );
  await removePluginLines(config);
  run.notes.delete(CLOSING_ASKED);
}

/** Only a person can know that a replica which does not answer will not come back. */
export async function checkReplicaSilence(run: RunState, target: LightningTarget): Promise<StepCheck> {
  try {
    await readReplica(run, target);
    return DONE;
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    return error instanceof TargetAway ? cannotTell(`${error.message}. Go on only if it is lost for good`) : DONE;
  }
}

/** Only a person can know that a replica which looks whole has an old state. */
export async function checkReplicaLost(run: RunState, target: LightningTarget): Promise<StepCheck> {
  try {
    const { version, failure } = (await readReplica(run, target)).status;
    if (version === undefined || failure !== undefined) return DONE;
    return cannotTell(`the replica answers, and has version ${version}. Go on only if you know that this is old`);
  } catch (error) {
    if (!(error instanceof LedgerholdError)) throw error;
    return error instanceof WriteRefused ? cannotTell(`${error.message}. ${error.remedy}`) : DONE;
  }
}

/** The new database has no replica yet, and no backup may lead to the old one. */
export async function forgetReplica({ folder }: LightningTarget): Promise<void> {
  const settings = join(folder, SETTINGS_FILE);
  if (existsSync(settings)) await rename(settings, `${settings}.old`);
}

const ranWithoutPlugin = ({ state, cause }: LedgerCopy): boolean =>
  state === 'missing' && (cause === 'not-replicated' || cause === 'postgres');
