import { statSync } from 'node:fs';
import { resolve } from 'node:path';
import { tryParseJson } from '#core/parsing/json.ts';
import { LIGHTNINGD_ARGS } from '#core/restore/notes/ledgers.ts';
import type { PlannedSet, RunState } from '#features/restore/contracts/recovery.ts';
import { hasPart, readPart } from '#features/restore/steps/wallet.ts';
import { locateAccess } from '#io/system/file-access.ts';
import { getDatabasePath, getLastOptionValue, type LightningdConfig } from '#protocols/lightning/lightningd-config.ts';
import { HIDDEN } from '#protocols/lightning/options.ts';
import { createLightningRpc, type LightningRpc } from '#protocols/lightning/rpc.ts';
import { SETTINGS_FILE, StoredSettings } from '#protocols/lightning/settings.ts';
import { listFolderArgs, loadConfiguredNode, loadLightningdConfig } from '../replication/use-cases/local-node.ts';
import { readStatusOnce } from '../replication/use-cases/replica-copy.ts';
import { isPostgresWallet, parseWallet, type Wallet } from '../replication/wallet/address.ts';

/** A backup, and the network folder that it is restored into. */
export interface LightningTarget extends PlannedSet {
  readonly folder: string;
  readonly isClosing: boolean;
}

export const getNodeId = ({ manifest }: LightningTarget): string | undefined => manifest.facts['hsm-secret.node'];

export const isDatabaseExternal = ({ manifest }: LightningTarget): boolean =>
  manifest.facts['settings.database'] === 'external';

export const getArgs = ({ notes }: RunState, { folder }: LightningTarget): string[] => [
  ...(notes.get(LIGHTNINGD_ARGS) ?? listFolderArgs(folder, [])),
];

export const readConfig = (run: RunState, target: LightningTarget): Promise<LightningdConfig> =>
  loadLightningdConfig(run.ctx, getArgs(run, target), run.root);

export const readStoredSettings = async (
  run: RunState,
  target: LightningTarget,
): Promise<StoredSettings | undefined> =>
  hasPart(target, 'settings') ? StoredSettings.parse(tryParseJson(await readPart(run, target, 'settings'))) : undefined;

/** The files that a recovery puts back, with their owners and modes if the backup has those. */
export async function locateStoredFiles(run: RunState, target: LightningTarget) {
  const { folder } = target;
  const { files = {}, access } = (await readStoredSettings(run, target)) ?? {};
  const paths = ['hsm_secret', SETTINGS_FILE, ...Object.keys(files)].map((name) => resolve(folder, name));
  // A restore test has no node, and must not touch the live one's files.
  return { paths, access: locateAccess(folder, run.root === undefined ? access : undefined) };
}

export const WALLET_ARG = '--wallet=';

/** The `wallet` that lightningd has once the files are restored. They never replace a config that is in place. */
export async function readWalletOption(run: RunState, target: LightningTarget): Promise<string | undefined> {
  const { args: all = [], files = {} } = (await readStoredSettings(run, target)) ?? {};
  const args = all.filter((arg) => arg !== `${WALLET_ARG}${HIDDEN}`);
  const given = args.findLast((arg) => arg.startsWith(WALLET_ARG))?.slice(WALLET_ARG.length);
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the second read throws its failure
  const { options } = await loadLightningdConfig(run.ctx, listFolderArgs(target.folder, args), run.root).catch(() =>
    readConfig(run, target),
  );
  const inPlace = getLastOptionValue(options, 'wallet');
  const stored = Object.values(files).flatMap((text) =>
    [...text.matchAll(/^wallet=(.*\S)/gm)].map(([, value]) => value),
  );
  // After a failover, the old command line still names the lost server.
  const hasMoved = isPostgresWallet(given) && isPostgresWallet(inPlace) && !stored.includes(inPlace);
  return hasMoved ? inPlace : (given ?? inPlace ?? stored.at(-1));
}

export const readWallet = async (run: RunState, target: LightningTarget): Promise<Wallet> =>
  parseWallet(await readWalletOption(run, target), target.folder);

/** A start that the plugin has refused leaves an empty file, which is none. */
export const hasDatabase = async (run: RunState, target: LightningTarget): Promise<boolean> =>
  (statSync(getDatabasePath(await readConfig(run, target)), { throwIfNoEntry: false })?.size ?? 0) > 0;

export const openRpc = ({ ctx }: RunState, target: LightningTarget): LightningRpc =>
  createLightningRpc(target, ctx.signal);

export async function readReplica(run: RunState, target: LightningTarget) {
  const node = await loadConfiguredNode(run.ctx, getArgs(run, target));
  return { ...node, status: await readStatusOnce(await node.connect()) };
}
