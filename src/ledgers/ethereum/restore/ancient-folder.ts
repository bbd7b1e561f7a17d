import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { cp, mkdir, readdir, readFile, rename, rm, writeFile } from 'node:fs/promises';
import { isAbsolute, join, resolve } from 'node:path';
import { getErrorCode } from '#core/errors.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { syncFolder } from '#io/system/replace-file.ts';
import { findOptionValue } from '#protocols/ethereum/restore/client-options.ts';
import { listConfigEntries, parseConfigFile } from '#protocols/ethereum/restore/config-entries.ts';
import { toHostPath } from '#protocols/ethereum/restore/mounts.ts';
import type { ChainClient } from './client.ts';
import { getMounts } from './container.ts';
import { AncientFolderNotEmpty, ClientFailed, DatadirNotMounted } from './errors.ts';
import { tryReadConfigFile } from './import-options.ts';

// geth and GoQuorum can keep old blocks and state history in a separate folder, which is then a part of the database.

/** Where that data is within a data directory, and within stored state, if no option moves it. */
export const DEFAULT_ANCIENT_FOLDER = 'geth/chaindata/ancient';

/** While a restore is filling the folder, this file has the path of its data directory. */
const CLAIM_FILE = '.ledgerhold-restore';

type Database = Pick<ChainClient, 'places' | 'ancientFolder'>;

/** The separate folder that the arguments, the environment or the config file name. */
export async function findAncientFolder(
  chain: Pick<ChainClient, 'client' | 'places' | 'environment'>,
): Promise<string | undefined> {
  const { client, places, environment } = chain;
  if (client === 'besu') return undefined;

  const findValue = (name: string) => findOptionValue(client, { args: places.args, environment }, name);
  const option = findValue('datadir-ancient');
  const named = option === undefined ? await readFreezerKey(chain) : expandPath(option, environment);
  if (named === undefined || named === '') return undefined;

  const onHost = isAbsolute(named) ? toHostPath(getMounts(places), named) : named;
  if (onHost === undefined)
    throw new DatadirNotMounted(
      `the client’s folder for old blocks, ${named}, is in no mount of its container`,
      'Add it to `restore.container.mounts`.',
    );

  const folder = resolve(places.datadir, 'geth', onHost);
  return folder === resolve(places.datadir, DEFAULT_ANCIENT_FOLDER) ? undefined : folder;
}

/** As geth does for the value of an option. */
const expandPath = (path: string, environment: NodeJS.ProcessEnv): string =>
  path
    .replace(/^~(?=\/)/, '$HOME')
    .replaceAll(/\$(?:\{(\w+)\}|(\w+))/g, (_, braced?: string, bare = '') => environment[braced ?? bare] ?? '');

/** The client itself reports a config file that cannot be read. */
async function readFreezerKey(
  chain: Pick<ChainClient, 'client' | 'places' | 'environment'>,
): Promise<string | undefined> {
  const text = (await tryReadConfigFile(chain)) ?? '';
  const entry = listConfigEntries(parseConfigFile(text) ?? {}).find(
    ({ path }) => path.join() === 'Eth,DatabaseFreezer',
  );
  return typeof entry?.value === 'string' ? entry.value : undefined;
}

/** The client's files. The folder may be a mount point, so what is set aside stays inside it. */
async function listData(folder: string): Promise<string[]> {
  try {
    const names = await readdir(folder);
    return names.filter((name) => name !== CLAIM_FILE && name !== 'lost+found' && !name.startsWith('replaced-'));
  } catch (error) {
    if (getErrorCode(error) === 'ENOENT') return [];
    throw new ClientFailed(`${folder} cannot be read`, getErrorCode(error) ?? String(error));
  }
}

const isClaimed = async (folder: string, datadir: string): Promise<boolean> =>
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- a folder that is not known to be ours is refused
  (await readFile(join(folder, CLAIM_FILE), 'utf8').catch(() => undefined)) === datadir;

/**
 * A new database would destroy the history in another one's folder. Rejects with `AncientFolderNotEmpty` unless the
 * folder is empty, or belongs to the restore that the data directory has.
 */
export async function assertAncientFolderUsable({ ancientFolder, places: { datadir } }: Database): Promise<void> {
  if (ancientFolder === undefined || (await listData(ancientFolder)).length === 0) return;

  const hasDatabase = existsSync(join(datadir, 'geth/chaindata'));
  const usesSeparateFolder = hasDatabase && !existsSync(join(datadir, DEFAULT_ANCIENT_FOLDER));
  if (!usesSeparateFolder && !(await isClaimed(ancientFolder, datadir))) throw new AncientFolderNotEmpty(ancientFolder);
}

/** Notes in an empty folder that all of its data will be this restore's. */
export async function claimAncientFolder({ ancientFolder, places }: Database): Promise<void> {
  if (ancientFolder === undefined || (await listData(ancientFolder)).length > 0) return;

  try {
    await mkdir(ancientFolder, { recursive: true, mode: 0o700 });
    await writeFile(join(ancientFolder, CLAIM_FILE), places.datadir);
  } catch (error) {
    throw new ClientFailed(`${ancientFolder} cannot be written`, getErrorCode(error) ?? String(error));
  }
}

/** From here on, a node may write there. */
export async function releaseAncientFolder({ ancientFolder }: Database): Promise<void> {
  if (ancientFolder !== undefined) await rm(join(ancientFolder, CLAIM_FILE), { force: true });
}

/** Empties the folder, and keeps its data. */
export async function setAncientDataAside(chain: Database & Pick<ChainClient, 'report'>): Promise<void> {
  const { ancientFolder } = chain;
  const names = ancientFolder === undefined ? [] : await listData(ancientFolder);
  if (ancientFolder === undefined || names.length === 0) return;

  const aside = join(ancientFolder, `replaced-${randomBytes(4).toString('hex')}`);
  await mkdir(aside, { mode: 0o700 });
  for (const name of names) await rename(join(ancientFolder, name), join(aside, name));
  await claimAncientFolder(chain);

  const message = `the old blocks that the restore found are kept in ${aside}. Remove it if nobody needs it.`;
  chain.report?.({ type: 'warning', message });
}

/** Empties the folder. Deletes only what this restore has written. */
export async function discardAncientData(chain: Database & Pick<ChainClient, 'report'>): Promise<void> {
  const { ancientFolder, places } = chain;
  if (ancientFolder === undefined) return;
  if (!(await isClaimed(ancientFolder, places.datadir))) return setAncientDataAside(chain);

  for (const name of await listData(ancientFolder)) await rm(join(ancientFolder, name), { recursive: true });
}

/** Moves the old blocks of an unpacked state into the separate folder. May be repeated after a kill. */
export async function moveAncientData({ ancientFolder }: Database, state: string): Promise<void> {
  const source = join(state, DEFAULT_ANCIENT_FOLDER);
  if (ancientFolder === undefined || !existsSync(source)) return;

  // The folder is usually on another disk. No file is deleted before all of them are durable there.
  await cp(source, ancientFolder, { recursive: true });
  const names = await readdir(source, { recursive: true });
  await mapConcurrent(['.', ...names], (name) => syncFolder(join(ancientFolder, name)));
  await rm(source, { recursive: true });
}
