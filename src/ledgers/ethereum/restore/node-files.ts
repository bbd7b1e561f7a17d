import { randomUUID } from 'node:crypto';
import { existsSync, lstatSync, statSync } from 'node:fs';
import { chmod, chown, mkdir, readFile, rename } from 'node:fs/promises';
import { dirname, join, relative } from 'node:path';
import { Readable } from 'node:stream';
import { formatNodeId, type NodeFileModes, type StoredNodeFile } from '#core/chain/identity.ts';
import { cannotTell, DONE, notDone, type StepCheck } from '#core/restore/steps.ts';
import {
  decryptNodeFile,
  formatOtherKeyRemedy,
  listUnnamedFiles,
  type OwnNode,
} from '#features/backup/chain/own-node.ts';
import type { RunState } from '#features/restore/contracts/recovery.ts';
import { writeSecretFile } from '#features/restore/shared/secret-files.ts';
import type { LoadedConfig } from '#features/shared/config.ts';
import { openDecryption } from '#features/shared/decryption.ts';
import { FileNotWritten } from '#features/shared/system/new-file.ts';
import { UsageError } from '#features/shared/usage-error.ts';
import { succeeds } from '#io/async/succeeds.ts';
import { type AccessByPath, applyAccess, findStats, locateAccess } from '#io/system/file-access.ts';
import { getWriteRemedy } from '#io/system/file-errors.ts';
import { matchOwnerOfParent } from '#local/state/state-folder.ts';
import { deriveNodeId } from '#protocols/ethereum/nodes/node-id.ts';
import { CLIENT_COMMANDS } from '#protocols/ethereum/restore/client-commands.ts';
import { type EthereumNode, listOwnFiles } from '#protocols/schema/chain-node.ts';
import type { Owner } from './container.ts';
import { claimDatadir } from './datadir.ts';

/** Who the recovered node must be, and where its files belong on this machine. */
export interface NodeIdentity {
  /** Undefined if no backup has recorded it. */
  readonly id: string | undefined;
  /** The config lists the node under `validators`. */
  readonly isListed: boolean;
  readonly keyPath: string;
  /** The name by which `restore key` finds its key, if a backup has that from `keySecrets`. */
  readonly keyInSecret?: string | undefined;
  /** What the config names, by absolute path. Undefined for what the vault lacks. */
  readonly files: ReadonlyMap<string, StoredNodeFile | undefined>;
  /** Those of `files` that the config does not name, because the client reads them without an option. */
  readonly unnamed?: ReadonlySet<string>;
  /** For each of `files` whose record may not be the newest, the reason. */
  readonly doubts?: ReadonlyMap<string, string>;
  /** The owners and modes that the vault has of `files`, the data directory and the folders above them. */
  readonly access?: AccessByPath;
  /** Where a path of the config is on this machine. */
  readonly locate: (file: string) => string;
}

/** Paths come from the config, never from the vault. Those in its data directory move with `--datadir`. */
export function locateNodeFiles(
  { path }: Pick<LoadedConfig, 'path'>,
  chain: EthereumNode,
  { name, id, stored, secrets, doubts = new Map() }: OwnNode,
  datadir: string,
): NodeIdentity {
  const { keyFile, datadir: usual = datadir } = chain.restore ?? {};
  const locate = (file: string) => {
    const inner = relative(path(usual), path(file));
    return inner.startsWith('..') ? path(file) : join(datadir, inner);
  };
  const unnamed = listUnnamedFiles(chain).filter((file) => stored.has(file));
  const ofKey = secrets.findLast((record) => id !== undefined && (record.id ?? record.hasKeyOf) === id);

  return {
    id,
    isListed: chain.validators.some((each) => each.name === name),
    keyPath: keyFile === undefined ? join(datadir, CLIENT_COMMANDS[chain.client].nodeKey) : locate(keyFile),
    keyInSecret: ofKey && (ofKey.owner === name ? name : id),
    files: new Map([...listOwnFiles(chain), ...unnamed].map((file) => [locate(file), stored.get(file)])),
    unnamed: new Set(unnamed.map(locate)),
    // The key is chosen by its id, so every version of it is the right one.
    doubts: new Map([...doubts].filter(([file]) => file !== keyFile).map(([file, why]) => [locate(file), why])),
    locate,
  };
}

/** Adds the stored owners and modes, of which `modes` has the newest first. */
export function addStoredAccess(
  identity: NodeIdentity,
  modes: readonly NodeFileModes[],
  datadir: string,
): NodeIdentity {
  const ofDatadir = modes.find(({ path }) => identity.locate(path) === datadir);
  const ofFiles = [...identity.files].map(([path, record]) =>
    locateAccess(path, modes.find((each) => each.path === record?.path)?.access),
  );
  const all = [...ofFiles, locateAccess(datadir, ofDatadir?.access)];
  return { ...identity, access: new Map(all.flatMap((each) => [...each])) };
}

/** Under root, gives a new data directory to the node's user, to whom the import then gives its files. */
export async function prepareDatadir({ access = new Map() }: NodeIdentity, datadir: string): Promise<void> {
  if (process.getuid?.() !== 0 || !access.has(datadir) || (findStats(datadir)?.uid ?? 0) !== 0) return;

  await mkdir(datadir, { recursive: true, mode: 0o700 });
  await applyAccess(access, [datadir]);
}

/** Undefined if the file cannot be read, or is no key. */
export const readKeyFileId = async ({ keyPath, id }: NodeIdentity): Promise<string | undefined> =>
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- an unknown id is left to a person
  deriveNodeId(await readFile(keyPath, 'utf8').catch(() => ''), id);

/** Whether the node would start with its own key and files. */
export async function checkNodeFiles(identity: NodeIdentity): Promise<StepCheck> {
  const missing = [...identity.files.keys()].filter((path) => !existsSync(path));
  if (missing.some((path) => identity.unnamed?.has(path) !== true)) return notDone(`there is no ${missing.join(', ')}`);

  const key = await checkKeyFile(identity);
  if (key.state !== 'done' || missing.length === 0) return key;
  return cannotTell(
    `there is no ${missing.join(', ')}, which the node had. Put it back, unless the node does not need it`,
  );
}

async function checkKeyFile(identity: NodeIdentity): Promise<StepCheck> {
  const { id, keyPath, files } = identity;
  if (!existsSync(keyPath)) return cannotTell(`there is no ${keyPath}; the key may be kept elsewhere`);
  if (id === undefined) return DONE;
  const found = await readKeyFileId(identity);
  if (found === undefined) return cannotTell(`${keyPath} cannot be read as a key`);
  if (found !== id) return notDone(`${keyPath} is not the key of ${formatNodeId(id)}. ${formatOtherKeyRemedy(found)}`);
  return files.get(keyPath)?.isOwnedByRoot === false && statSync(keyPath).uid === 0
    ? cannotTell(`${keyPath} belongs to root, and belonged to another user`)
    : DONE;
}

/** Ends the path of an empty folder among the missing files. */
const FOLDER_SUFFIX = '/.';

/** Decrypts the stored files that are not in place. Any file but a wrong key stays, because a person may have updated it. */
export async function readMissingFiles(
  { ctx, identity: decryptionKey }: RunState,
  node: NodeIdentity,
): Promise<Map<string, Uint8Array>> {
  const isMissing = async (path: string) => {
    // Docker makes a folder in place of a mounted file that is missing.
    if (!existsSync(path) || statSync(path).isDirectory()) return true;
    if (path !== node.keyPath || node.id === undefined) return false;
    // A key that only the node's user can read may well be the right one.
    return (await succeeds(readFile(path))) && (await readKeyFileId(node)) !== node.id;
  };
  const missing = new Map<string, Uint8Array>();
  for (const [path, record] of node.files) {
    if (record === undefined || !(await isMissing(path))) continue;
    const decrypt = await openDecryption(ctx, record.encoding === 'age' ? decryptionKey : 'kms');
    // A lost decryption key must not block a recovery whose config names no such file.
    if (decrypt === undefined && node.unnamed?.has(path) === true) {
      ctx.report({
        type: 'warning',
        message: `${path} is not put back, because its backup is encrypted. Add --identity FILE.`,
      });
      continue;
    }
    if (decrypt === undefined)
      throw new UsageError(
        `the backup of ${record.path} is encrypted`,
        'Add --identity FILE. If that key is lost, remove the path from the config, and put the file back yourself.',
      );

    const doubt = node.doubts?.get(path);
    if (doubt !== undefined)
      ctx.report({
        type: 'warning',
        message: `${path} comes back as of ${record.storedAt}, and may be outdated: ${doubt}`,
      });

    const contents = Object.entries(await decryptNodeFile(record, decrypt));
    if (contents.length === 0 && !existsSync(path)) missing.set(`${path}${FOLDER_SUFFIX}`, new Uint8Array());

    // The key comes first, and a folder around it may have been stored with another.
    for (const [name, data] of contents)
      if (!missing.has(join(path, name)) && (await isMissing(join(path, name))))
        missing.set(join(path, name), Buffer.from(data, 'base64'));
  }
  return missing;
}

/** For an import whose options name the node's files. Without its key, a node that starts too early signs nothing. */
export async function putBackSettings(
  run: RunState,
  node: NodeIdentity,
  datadir: string,
  owner?: Owner,
): Promise<void> {
  const isInside = (path: string) => !relative(datadir, path).startsWith('..');
  // With the list of peers, the client of an import could contact them.
  const named = new Map([...node.files].filter(([path]) => node.unnamed?.has(path) !== true));
  // A start script may take the key from another file.
  const isKey = (path: string, bytes: Uint8Array) =>
    path === node.keyPath ||
    (node.id !== undefined && deriveNodeId(Buffer.from(bytes).toString(), node.id) === node.id);
  const missing = [...(await readMissingFiles(run, { ...node, files: named }))].filter(
    ([path, bytes]) => !isKey(path, bytes),
  );
  const mayEnter = missing.some(([path]) => isInside(path)) && (await claimDatadir(datadir));
  await writeNodeFiles(
    run,
    missing.filter(([path]) => mayEnter || !isInside(path)),
    node,
    owner,
  );
}

export const putBackNodeFiles = async (run: RunState, node: NodeIdentity, owner?: Owner): Promise<void> =>
  writeNodeFiles(run, await readMissingFiles(run, node), node, owner);

/**
 * Another key is renamed, because it may be the only copy. `owner` replaces the stored one. Without either, a file goes
 * to the owner of its folder.
 */
async function writeNodeFiles(
  run: RunState,
  files: Iterable<[path: string, bytes: Uint8Array]>,
  { access = new Map() }: NodeIdentity,
  owner: Owner | undefined,
): Promise<void> {
  const { report, signal } = run.ctx;
  for (const [path, bytes] of files) {
    try {
      await createFolders(dirname(path), access, owner);
      if (path.endsWith(FOLDER_SUFFIX)) continue;

      // Also a link whose target is lost.
      if (lstatSync(path, { throwIfNoEntry: false }) !== undefined) {
        const aside = `${path}.replaced-${randomUUID().slice(0, 8)}`;
        await rename(path, aside);
        report({ type: 'warning', message: `${path} was not the node’s own, and is kept as ${aside}` });
      }
      await writeSecretFile(path, Readable.from([bytes]), signal);
      if (isProgram(bytes)) await chmod(path, 0o700);
      await setAccess(path, access, owner);
    } catch (cause) {
      signal.throwIfAborted();
      const remedy = getWriteRemedy(cause, 'Run this as a user who may write there.');
      throw new FileNotWritten(`${path} cannot be written`, remedy, { cause });
    }
  }
}

/** An old backup has no file modes, and a service may mount its entrypoint. */
const isProgram = (bytes: Uint8Array): boolean =>
  ['#!', '\x7fELF'].some((start) => Buffer.from(bytes.subarray(0, start.length)).toString() === start);

async function setAccess(path: string, access: AccessByPath, owner: Owner | undefined): Promise<void> {
  await (owner === undefined ? matchOwnerOfParent(path) : chown(path, owner.uid, owner.gid));
  // A container that runs as root can use the files of any owner.
  await applyAccess(access, [path], owner?.uid === 0 ? undefined : owner);
}

async function createFolders(path: string, access: AccessByPath, owner: Owner | undefined): Promise<void> {
  if (existsSync(path)) return;
  await createFolders(dirname(path), access, owner);
  await mkdir(path, { mode: 0o700 });
  await setAccess(path, access, owner);
}
