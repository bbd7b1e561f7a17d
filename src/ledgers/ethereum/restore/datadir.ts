import { randomBytes } from 'node:crypto';
import { existsSync, globSync, lstatSync } from 'node:fs';
import { chown, lchown, mkdir, readdir, readFile, rename, rm, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import * as z from 'zod';
import { BlockNumber, BlockRef } from '#core/chain/chain.ts';
import { GenesisUse } from '#core/chain/genesis-use.ts';
import { getErrorCode } from '#core/errors.ts';
import { tryParseJson } from '#core/parsing/json.ts';
import type { ChainRestorePlan } from '#core/restore/chain-plan.ts';
import { ignoreMissingOrThrowUnreadable } from '#io/system/file-errors.ts';
import { createFile, writeFileAtomically } from '#io/system/replace-file.ts';
import { CLIENT_COMMANDS } from '#protocols/ethereum/restore/client-commands.ts';
import { describeDatabaseFormat } from '#protocols/ethereum/restore/storage.ts';
import { discardAncientData, setAncientDataAside } from './ancient-folder.ts';
import type { ChainClient } from './client.ts';
import type { Owner } from './container.ts';
import { ClientFailed, DatadirNotEmpty } from './errors.ts';

/** A folder for temporary files, on the disk of the chain: it has room for a batch of blocks. */
export const WORK_FOLDER = '.ledgerhold-restore';
export const MARK_FILE = '.ledgerhold-restored.json';

/** Says that we made a data directory, and what its client cannot tell. Only the client says which blocks it has. */
const Mark = z.object({
  /** The last plan that was restored completely. A node may have run on the directory since. */
  plan: z.string().optional(),
  /** Absent while an import is unfinished. */
  head: BlockRef.optional(),
  /** As `describeDatabaseFormat` returns it. */
  database: z.string().optional(),
  /** The folder in which the client was last seen to keep its blocks. */
  folder: z.string().optional(),
  /** The digest of the genesis file that the database last got. */
  genesis: z.string().optional(),
  /** Present once the client has refused a block, and the import has continued. */
  genesisUse: z.array(GenesisUse).optional(),
  /** The highest block that the client has confirmed. */
  reached: BlockNumber.optional(),
  privateTransactions: z.object({ firstBlock: BlockNumber, hashes: z.array(z.string()) }).optional(),
  /** The client may have had a Tessera for some blocks. */
  holdsPrivateState: z.boolean().optional(),
  /** It had none for a private transaction. */
  lacksPrivateState: z.boolean().optional(),
});
export type Mark = z.infer<typeof Mark>;

// oxlint-disable-next-line ledgerhold/no-dropped-failure -- a key that cannot be read is never deleted
const readTextIfAny = (path: string): Promise<string | undefined> => readFile(path, 'utf8').catch(() => undefined);

const NO_DATABASE = 'nothing';
const BLOCK_FOLDERS = Object.values(CLIENT_COMMANDS).flatMap(({ database }) => database.slice(0, 1));

/** The mark outlasts `rm -r DATADIR/*`, and then says only that the directory is ours. */
export async function readMark(datadir: string): Promise<Mark> {
  const file = join(datadir, MARK_FILE);
  const text = await readFile(file, 'utf8').catch(ignoreMissingOrThrowUnreadable(file));
  const mark = Mark.safeParse(tryParseJson(text ?? '')).data ?? {};
  return mark.folder === undefined || existsSync(join(datadir, mark.folder)) ? mark : { database: NO_DATABASE };
}

export async function updateMark(datadir: string, changes: Mark): Promise<void> {
  const folder = BLOCK_FOLDERS.find((each) => existsSync(join(datadir, each)));
  const mark = { ...(await readMark(datadir)), folder, ...changes };
  await writeFileAtomically(join(datadir, MARK_FILE), JSON.stringify(mark));
}

/** For a finished restore whose mark names no folder, as 0.3.0 has left them in users' data directories. */
export async function forgetEmptiedDatadir(datadir: string): Promise<void> {
  const isEmptied = (await listFolderEntries(datadir)).every((name) => name.startsWith('.'));
  if (isEmptied && (await readMark(datadir)).plan !== undefined) await rm(join(datadir, MARK_FILE));
}

const getPlanId = ({ manifest, createdAt }: ChainRestorePlan): string => `${manifest} ${createdAt}`;

/** Notes that the client has shown this head, so that a later check need not start it. */
export const markRestored = (datadir: string, plan: ChainRestorePlan, { number, hash }: BlockRef): Promise<void> =>
  updateMark(datadir, { plan: getPlanId(plan), head: { number, hash } });

/** Undefined unless this plan was restored into the directory, and no import is unfinished. */
export async function readRestoredHead(datadir: string, plan: ChainRestorePlan): Promise<BlockRef | undefined> {
  const mark = await readMark(datadir);
  return mark.plan === getPlanId(plan) ? mark.head : undefined;
}

/** A restore does not create the parent, because its absence may mean that a disk is not mounted. */
export const isParentMissing = (datadir: string): boolean => !existsSync(dirname(datadir));

type Datadir = Pick<ChainClient, 'client' | 'places' | 'ancientFolder' | 'report'>;

/** Rejects with `DatadirNotEmpty` unless the directory is new or empty, or this plan may continue a restore in it. */
export async function assertDatadirUsable(chain: Datadir, plan: ChainRestorePlan): Promise<void> {
  const { datadir, args } = chain.places;
  const names = await listFolderEntries(datadir);
  if (names.length === 0) return;
  const { database, reached, plan: restored } = await readMark(datadir);
  if ((database ?? restored) === undefined && !names.includes(WORK_FOLDER)) throw new DatadirNotEmpty(datadir);
  const wanted = describeDatabaseFormat(chain.client, args);
  if (reached !== undefined && wanted !== (database ?? wanted))
    throw new DatadirNotEmpty(datadir, `has a database of ${database}, not of ${wanted}`);
  // Whatever has made a second restore necessary may still be in that database.
  if (restored?.startsWith(plan.manifest) === false && !names.includes(WORK_FOLDER) && wasUsedAfterRestore(chain))
    throw new DatadirNotEmpty(datadir, 'was used by a node after an earlier restore');
}

/** Lets an import begin although files are put into the directory first. False if it is somebody else's. */
export async function claimDatadir(datadir: string): Promise<boolean> {
  const names = await listFolderEntries(datadir);
  if (names.length === 0) await mkdir(join(datadir, WORK_FOLDER), { recursive: true, mode: 0o700 });
  return names.length === 0 || names.includes(WORK_FOLDER) || names.includes(MARK_FILE);
}

function wasUsedAfterRestore({ client, places: { datadir } }: Datadir): boolean {
  const getModifiedMs = (name: string) => lstatSync(join(datadir, name), { throwIfNoEntry: false })?.mtimeMs ?? 0;
  const restoredAt = getModifiedMs(MARK_FILE);
  const patterns = CLIENT_COMMANDS[client].database.map((path) => `${path}/*`);
  return globSync(patterns, { cwd: datadir }).some((name) => getModifiedMs(name) > restoredAt);
}

/** Empty if there is no folder yet. The `lost+found` of a new file system does not count. */
async function listFolderEntries(folder: string): Promise<string[]> {
  try {
    return (await readdir(folder)).filter((name) => name !== 'lost+found');
  } catch (error) {
    if (getErrorCode(error) === 'ENOENT') return [];
    if (getErrorCode(error) === 'ENOTDIR') throw new DatadirNotEmpty(folder);
    throw new ClientFailed(`${folder} cannot be read`, getErrorCode(error) ?? String(error));
  }
}

/** Removes the database of a restore that was never finished, and no other file. Does nothing after a finished one. */
export async function discardUnfinishedDatabase(chain: Datadir): Promise<void> {
  const { client, places } = chain;
  const { datadir } = places;
  if ((await readMark(datadir)).plan !== undefined) return;
  // After a kill, the next run must not trust the half that is left.
  await updateMark(datadir, { reached: undefined, database: NO_DATABASE });
  await discardAncientData(chain);
  for (const path of [...CLIENT_COMMANDS[client].database, MARK_FILE])
    await rm(join(datadir, path), { recursive: true, force: true });
}

/** A database that the client has not confirmed may be one that a person or a node has put there since, so it is kept. */
export async function setUnknownDatabaseAside(chain: Datadir): Promise<void> {
  const { datadir } = chain.places;
  await setAncientDataAside(chain);
  const aside = join(datadir, `replaced-${randomBytes(4).toString('hex')}`);
  const paths = CLIENT_COMMANDS[chain.client].database.filter((path) => existsSync(join(datadir, path)));
  for (const path of paths) {
    await mkdir(dirname(join(aside, path)), { recursive: true, mode: 0o700 });
    await rename(join(datadir, path), join(aside, path));
  }
  const message = `the restore cannot go on from the database that it found, which is kept in ${aside}. Remove it if nobody needs it.`;
  if (paths.length > 0) chain.report?.({ type: 'warning', message });
}

/**
 * A client without a node key makes one, which could be mistaken for the node's own. So it gets one from us, and only a
 * file with exactly that key is removed afterwards: a person may put the real one there at any time.
 */
export async function withTemporaryNodeKey<T>(
  { client, places, work }: ChainClient,
  use: () => Promise<T>,
): Promise<T> {
  const path = join(places.datadir, CLIENT_COMMANDS[client].nodeKey);
  const copy = join(work, 'temporary-key');
  const key = (await readTextIfAny(copy)) ?? randomBytes(32).toString('hex');
  await writeFileAtomically(copy, key);
  await mkdir(dirname(path), { recursive: true, mode: 0o700 });
  if (!existsSync(path)) await createFile(path, key, 0o600);
  try {
    return await use();
  } finally {
    if ((await readTextIfAny(path)) === key) await rm(path);
  }
}

/** Under root, the new files go to `owner` or to whoever owns the directory, or else the node could not open them. */
export async function giveFilesToOwner(datadir: string, ancientFolder?: string, owner?: Owner): Promise<void> {
  if (owner !== undefined) await chown(datadir, owner.uid, owner.gid);

  const { uid, gid } = await stat(datadir);
  if (process.getuid?.() !== 0 || uid === 0) return;

  const patterns = ['**', MARK_FILE, WORK_FOLDER, `${WORK_FOLDER}/**/*`];
  const folders = ancientFolder !== undefined && existsSync(ancientFolder) ? [datadir, ancientFolder] : [datadir];
  for (const cwd of folders)
    for (const name of globSync(patterns, { cwd, exclude: ['lost+found'] }))
      if (lstatSync(join(cwd, name)).uid === 0) await lchown(join(cwd, name), uid, gid);
}
