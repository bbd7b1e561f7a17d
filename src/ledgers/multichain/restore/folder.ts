import { randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { chmod, readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { SecretMissing } from '#config/secrets.ts';
import { ignoreError } from '#core/errors.ts';
import { NEW_WALLET } from '#core/restore/notes/ledgers.ts';
import { byHand, cannotTell, DONE, notDone, type StepCheck } from '#core/restore/steps.ts';
import type { PlannedSet, RunState, Step } from '#features/restore/contracts/recovery.ts';
import { unpackSecretFolder } from '#features/restore/shared/secret-files.ts';
import { hasPart, openPart, setAside, withFolderOwner, writeMissingFiles } from '#features/restore/steps/wallet.ts';
import { isListening } from '#io/http/is-listening.ts';
import { applyAccess, locateAccess } from '#io/system/file-access.ts';
import { rewriteFile } from '#io/system/replace-file.ts';
import { ignoreMissing } from '#local/disk/disk-errors.ts';
import type { NodePorts } from '#protocols/contracts/fetched.ts';
import {
  addFirstStartOptions,
  CONF_FILES,
  hasFirstStartOptions,
  isGeneratedConf,
  readOption,
  readRpcUser,
  removeFirstStartOptions,
} from '#protocols/multichain/conf.ts';
import type { KeysDocument } from '#protocols/multichain/document.ts';
import type { MultiChainNode } from '#protocols/multichain/schema.ts';
import { type NodeFiles, readNodeFiles } from '#protocols/shared/node-files.ts';

interface FolderJob {
  /** For the config's login and port. A restore test has neither. */
  readonly live?: { readonly node: MultiChainNode; readonly ports: NodePorts };
  readonly set: PlannedSet;
  readonly keys: KeysDocument;
}

/** A node that starts empty either makes a chain of its own, or asks to join under a new address, and is refused. */
export async function describeFreshFolder(folder: string, { parameters }: KeysDocument): Promise<string | undefined> {
  const { files } = await readNodeFiles(folder, ['params.dat', 'multichain.conf']);
  const { 'params.dat': params = '' } = files;
  const genesis = readOption(params, 'genesis-hash') ?? '';
  if (readOption(params, 'chain-name') === undefined || genesis === parameters['genesis-hash']) return undefined;
  if (/^[0-9a-f]{64}$/.test(genesis)) return `${folder} has another chain than the backup, with genesis ${genesis}`;
  return readOption(files, 'initprivkey') === undefined
    ? `${folder} is of a node that has never joined the chain`
    : undefined;
}

/** Whether the node's usual command would start it paused. */
export async function checkFolderPrepared(folder: string): Promise<StepCheck> {
  const { files } = await readNodeFiles(folder, ['multichain.conf']);
  if (!hasFirstStartOptions(files['multichain.conf'] ?? ''))
    return notDone('its multichain.conf does not pause mining');
  return DONE;
}

/** Only a person knows whether a wallet is that of a fresh install, or has newer data than the stored folder. */
export const buildMakeRoomStep = (
  folder: string,
  describeFresh: (run: RunState) => Promise<string | undefined>,
): Step => ({
  id: 'make-room',
  title: `Move ${folder} aside for the stored data folder`,
  action: 'person',
  directions: [byHand('stop any node there, and move that folder aside', 'no file is replaced')],
  check: async (run) => {
    const names = (await ignoreMissing(folder, readdir(folder))) ?? [];
    // The next step sets that aside.
    if (isLeftByEarlyStart(names) || (names.length > 0 && (await describeFresh(run)) !== undefined)) return DONE;
    if (!names.includes('wallet.dat')) return names.length === 0 ? DONE : notDone('it is not empty');
    return cannotTell('it has a wallet, and would get only the keys. Keep it only if it has all off-chain items');
  },
});

/**
 * Prepares a data folder so that the node's usual command starts it paused. A new one joins a peer with the old node's
 * key, and so needs no grant. One that has a wallet keeps its data.
 */
export async function prepareFolder(run: RunState, folder: string, job: FolderJob): Promise<void> {
  if (job.live === undefined) return fillFolder(run, folder, job);

  const access = new Map(locateAccess(folder, job.keys.access));
  // It may get the node's key, and so stays private until the first start is over.
  access.delete(join(folder, 'multichain.conf'));
  await withFolderOwner(folder, () => fillFolder(run, folder, job), access);
}

async function fillFolder(run: RunState, folder: string, job: FolderJob): Promise<void> {
  const { live, keys } = job;
  await restoreStoredData(run, folder, job);

  const rpc = await resolveRpcSettings(live);
  const conf = [...rpc.login, ...(rpc.port === '' ? [] : [`rpcport=${rpc.port}`]), ''].join('\n');
  await writeMissingFiles(run, folder, { 'multichain.conf': conf, ...keys.files });
  await configureFirstStart(folder, keys, rpc);

  // Last, because a supervisor may start the node at any time, and with a peer it makes its wallet.
  const needsSeed = lacksWallet(folder) && !existsSync(join(folder, 'seed.dat'));
  if (needsSeed) await writeSeed(run, folder, keys.seeds ?? [], live !== undefined);
}

/** Asked again before each change, because the stored data or a node that starts may add a wallet. */
const lacksWallet = (folder: string): boolean => !existsSync(join(folder, 'wallet.dat'));

/** Unpacks the stored data folder, if the backup has one, and the folder has no wallet. */
async function restoreStoredData(run: RunState, folder: string, { live, set, keys }: FolderJob): Promise<void> {
  const hasStoredData = hasPart(set, 'state');
  if (lacksWallet(folder)) run.notes.set(NEW_WALLET, true);
  if (lacksWallet(folder) && live !== undefined) await setEarlyStartAside(run, folder, keys.files ?? {}, hasStoredData);

  if (!lacksWallet(folder))
    run.ctx.report({ type: 'warning', message: `${folder} has a wallet, so it keeps its data` });
  else if (hasStoredData) await unpackSecretFolder(folder, await openPart(run, set, 'state'), run.ctx);
}

/** How the config reaches the node. */
interface RpcSettings {
  /** Lines for multichain.conf. Without a known password, they have a random one. */
  readonly login: readonly string[];
  readonly user: string;
  readonly password: string | undefined;
  /** Empty if the config names none. */
  readonly port: string;
}

export async function resolveRpcSettings(live: FolderJob['live']): Promise<RpcSettings> {
  const password = live && (await live.ports.secret(live.node.auth.password).catch(ignoreError(SecretMissing)));
  const user = live?.node.auth.user ?? 'test';
  const login = [`rpcuser=${user}`, `rpcpassword=${password ?? randomUUID()}`];
  return { login, user, password, port: live === undefined ? '' : new URL(live.node.rpc).port };
}

/** Makes the next start a paused one that accepts the config's login. A new wallet gets the old node's key. */
async function configureFirstStart(folder: string, keys: KeysDocument, rpc: RpcSettings): Promise<void> {
  // Without the chain's parameters, a node opens its RPC on a built-in port, and stays there.
  const lacksPort =
    lacksWallet(folder) && readOption((await readNodeFiles(folder, CONF_FILES)).files, 'rpcport') === undefined;
  const firstPort = lacksPort ? rpc.port || keys.parameters['default-rpc-port']?.toString() : undefined;

  const { handshakelocal: identity = '' } = keys.runtime;
  const key = lacksWallet(folder) ? keys.keys.find(({ address }) => address === identity)?.key : undefined;
  if (key !== undefined) await chmod(join(folder, 'multichain.conf'), 0o600);

  await editConf(folder, (found) => {
    // An earlier attempt may have had no need for the key.
    const text = key === undefined ? found : removeFirstStartOptions(found);
    const hasLogin = rpc.user === readRpcUser(text) && rpc.password === readOption(text, 'rpcpassword');
    const isCurrent = rpc.password === undefined || hasLogin;
    return addFirstStartOptions(isCurrent ? text : [...rpc.login, text].join('\n'), key, firstPort);
  });
}

/** A start without a peer ends at once. It leaves a login of its own and an empty database, but no wallet. */
const isLeftByEarlyStart = (names: readonly string[]): boolean =>
  names.includes('permissions.db') && !names.includes('wallet.dat') && !names.includes('params.dat');

async function setEarlyStartAside(run: RunState, folder: string, stored: NodeFiles, needsRoom: boolean): Promise<void> {
  if (needsRoom && isLeftByEarlyStart((await ignoreMissing(folder, readdir(folder))) ?? []))
    await setAside(run, [folder]);
  for (const [name, text] of Object.entries((await readNodeFiles(folder, CONF_FILES)).files))
    if (isGeneratedConf(text) && text !== (stored[name] ?? text)) await setAside(run, [join(folder, name)]);
}

const SEED_TIMEOUT_MS = 3000;

/** A new node tries only one peer. If that is down, it exits and deletes its folder. A restore test asks no peer. */
async function writeSeed(run: RunState, folder: string, seeds: readonly string[], isLive: boolean): Promise<void> {
  const answers = await Promise.all(
    seeds.map(async (seed) => {
      const [, host = '', port] = /^\[?(.*?)\]?:(\d+)$/.exec(seed) ?? [];
      // oxlint-disable-next-line ledgerhold/no-dropped-failure -- it only chooses among the seeds
      return !isLive || isListening({ host, port: Number(port), timeout: SEED_TIMEOUT_MS }).catch(() => false);
    }),
  );
  const seed = seeds[answers.indexOf(true)] ?? seeds[0];
  if (seed !== undefined) await writeMissingFiles(run, folder, { 'seed.dat': `seed=${seed}\n` });
  if (answers.includes(true)) return;
  const why = seed === undefined ? 'the backup names no peer' : `no peer of the backup answers (${seeds.join(', ')})`;
  run.ctx.report({
    type: 'warning',
    message: `${why}: write seed=HOST:PORT of a running node into ${folder}/seed.dat`,
  });
}

/** Removes the options of the first start. If the config is then the stored one, it gets its owner and mode again. */
export async function releaseFolder(folder: string, keys?: Pick<KeysDocument, 'files' | 'access'>): Promise<void> {
  await editConf(folder, removeFirstStartOptions);

  const { files } = await readNodeFiles(folder, ['multichain.conf']);
  if (files['multichain.conf'] === keys?.files?.['multichain.conf'])
    await applyAccess(locateAccess(folder, keys?.access), [join(folder, 'multichain.conf')]);
}

async function editConf(folder: string, edit: (text: string) => string): Promise<void> {
  const file = join(folder, 'multichain.conf');
  const text = existsSync(file) ? await readFile(file, 'utf8') : '';
  if (edit(text) !== text) await rewriteFile(file, edit(text));
}
