import { createHmac } from 'node:crypto';
import { statSync } from 'node:fs';
import { readdir, readFile, stat } from 'node:fs/promises';
import { hostname } from 'node:os';
import { dirname, join } from 'node:path';
import { Readable } from 'node:stream';
import { isDeepStrictEqual } from 'node:util';
import { type FileContents, formatNodeId, MAX_NODE_FILE_BYTES, type StoredNodeFile } from '#core/chain/identity.ts';
import { defineError, dropFailure, LedgerholdError, readOrElse } from '#core/errors.ts';
import type { ByteFilter } from '#core/ports.ts';
import { decodeText } from '#core/text/decode-text.ts';
import { formatBytes } from '#core/text/format-bytes.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { readAllBytes } from '#io/streams/chunks.ts';
import { readAccess } from '#io/system/file-access.ts';
import { FileTooLarge, FileUnreadable, getFileErrorCodeOrFallback, ignoreMissingFile } from '#io/system/file-errors.ts';
import { deriveNodeId } from '#protocols/ethereum/nodes/node-id.ts';
import { type EthereumNode, getOwnNodeName, listOwnFiles } from '#protocols/schema/chain-node.ts';
import { appendIdentityRecord, NODE_FILE_MODES, NODE_FILES } from '#vault/chain/identity.ts';
import { recordNodeFileAccess } from '#vault/chain/node-file-access.ts';
import { type NodeFileProblem, openNodeFileProblems, openNodeMachine } from '#vault/chain/node-file-problems.ts';
import { resolveTrustedKeys, type SigningPorts } from '#vault/logs/trust.ts';
import { type LoadedConfig, openEncryption, openSigner } from '../../shared/config.ts';
import { readConfigPublicKeys } from '../../shared/signing-keys.ts';
import { findConfigStateFolders } from '../../shared/state.ts';
import { readMacKey } from '../store-config.ts';
import { formatOtherKeyRemedy, listBackedUpPaths, type OwnNode, readNodeFileModes, readOwnNode } from './own-node.ts';

export const NodeFileUnusable = defineError('NodeFileUnusable', 'usage');

type Ports = Pick<SigningPorts, 'vault' | 'clock'> & { readonly warn: (text: string) => void };

/**
 * Stores the own node's key and files that have changed. A failure does not end the backup, and the stored version goes
 * on counting. It is recorded for `status`, unless this machine is not the node's.
 */
export async function storeNodeFilesOrWarn(ctx: LoadedConfig, chain: EthereumNode, ports: Ports): Promise<void> {
  const paths = listBackedUpPaths(ctx.config, chain);
  if (paths.length === 0) return;

  const problems = await storeEach(ctx, chain, paths, ports);
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- an unreadable file is not missing, and `problems` names it
  const present = await Promise.all(paths.map((path) => isPresent(ctx.path(path)).catch(dropFailure(FileUnreadable))));
  const hasAnyFile = present.some((each) => each !== false);

  await readOrElse(
    () => recordProblems(ctx, chain, { problems, hasAnyFile }, ports),
    ({ message, remedy }) => ports.warn(`\`status\` may not show which files were backed up: ${message}. ${remedy}`),
  );
}

/** The node's machine is the last one that had any of its files. It stays so if they all vanish. */
async function recordProblems(
  ctx: LoadedConfig,
  { name }: EthereumNode,
  { problems, hasAnyFile }: { readonly problems: NodeFileProblem[]; readonly hasAnyFile: boolean },
  { vault }: Ports,
): Promise<void> {
  const trust = await resolveTrustedKeys(vault, await readConfigPublicKeys(ctx));
  const keys = { trust, signer: await openSigner(ctx), network: ctx.config.network };

  const machine = await identifyMachine(ctx);
  const ofNode = await openNodeMachine(vault, name, keys).update((last) => (hasAnyFile ? machine : last));
  if (ofNode === machine) await openNodeFileProblems(vault, name, keys).update(() => problems);
}

/** Two machines may share a config and its signing key, and cloned ones also a host name. */
async function identifyMachine(ctx: LoadedConfig): Promise<string> {
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- macOS and most containers have none
  const systemId = await readFile('/etc/machine-id', 'utf8').catch(() => '');
  return sha256(Buffer.from([systemId, hostname(), findConfigStateFolders(ctx).current].join('\n')));
}

async function storeEach(
  ctx: LoadedConfig,
  chain: EthereumNode,
  paths: readonly string[],
  ports: Ports,
): Promise<NodeFileProblem[]> {
  const problems: NodeFileProblem[] = [];
  const namesByPath = new Map<string, string[]>();
  let own: OwnNode | undefined;
  for (const path of paths) {
    const isNamed = listOwnFiles(chain).includes(path);
    try {
      if (!isNamed && !(await isPresent(ctx.path(path)))) continue;
      own ??= await readOwnNode(ports.vault, chain, await readConfigPublicKeys(ctx));
      namesByPath.set(path, Object.keys(await storeIfChanged(ctx, chain, own, path, ports)));
    } catch (error) {
      if (!(error instanceof LedgerholdError)) throw error;

      // Beside a missing or new key, the other files may be those of a fresh installation.
      const isKey = path === chain.restore?.keyFile || (own !== undefined && heldOwnKey(chain, own, path));
      const skipsOthers = isKey && listOwnFiles(chain).at(-1) !== path;
      const text = `${error.message}${skipsOthers ? ', so the node’s other files were skipped too' : ''}`;
      ports.warn(`${path} was not backed up: ${text}. ${error.remedy}`);
      problems.push({ path, isOutdated: error.cause instanceof FileTooLarge, text, remedy: error.remedy });

      if (isKey) break;
      // The other places in the data directory would fail in the same way.
      if (!isNamed && error instanceof FileUnreadable) break;
    }
  }

  await readOrElse(
    () => storeModesIfChanged(ctx, chain, namesByPath, ports),
    ({ message, remedy }) =>
      ports.warn(`the owners and modes of the node’s files were not stored: ${message}. ${remedy}`),
  );
  return problems;
}

/** `namesByPath`: the files in each path that is backed up. Without any, this may not be the node's machine. */
async function storeModesIfChanged(
  ctx: LoadedConfig,
  chain: EthereumNode,
  namesByPath: ReadonlyMap<string, readonly string[]>,
  ports: Ports,
): Promise<void> {
  if (namesByPath.size === 0) return;

  const stored = await readNodeFileModes(ports.vault, chain, await readConfigPublicKeys(ctx));
  const datadir = chain.restore?.datadir;
  for (const path of new Set([...namesByPath.keys(), ...(datadir === undefined ? [] : [datadir])])) {
    const access = readAccess(ctx.path(path), namesByPath.get(path) ?? []);
    if (!('.' in access) || isDeepStrictEqual(access, stored.find((each) => each.path === path)?.access)) continue;

    await appendIdentityRecord({ ...ports, signer: await openSigner(ctx) }, NODE_FILE_MODES, {
      format: 'ledgerhold/chain-node-file-modes/1',
      network: ctx.config.network,
      node: chain.name,
      owner: getOwnNodeName(chain),
      path,
      access,
    });
  }
}

/** Rejects with `FileUnreadable` if this user may not open its folder. */
async function isPresent(path: string): Promise<boolean> {
  try {
    return (await stat(path).catch(ignoreMissingFile)) !== undefined;
  } catch (cause) {
    throw new FileUnreadable(dirname(path), { cause });
  }
}

/** Resolves to the contents. */
async function storeIfChanged(
  ctx: LoadedConfig,
  chain: EthereumNode,
  own: OwnNode,
  path: string,
  ports: Ports,
): Promise<FileContents> {
  const { network } = ctx.config;
  const isKey = path === chain.restore?.keyFile;
  const { contents, isOwnedByRoot } = await readContents(ctx.path(path), isKey).catch((cause: unknown) => {
    if (cause instanceof LedgerholdError) throw cause;
    const code = getFileErrorCodeOrFallback(cause);
    const remedy =
      code === 'ENOENT'
        ? 'Put it back, or correct the config. Then run `ledgerhold backup` on the node’s machine.'
        : 'Run `ledgerhold backup` on the node’s machine, as a user who may read it.';
    throw new NodeFileUnusable(`it cannot be read (${code})`, remedy, { cause });
  });
  const id = isKey ? requireOwnKey(contents, own) : undefined;
  const hasKeyOf = isKey ? undefined : findOwnKey(contents, own, heldOwnKey(chain, own, path));
  const { mac, secret } = await deriveFromContents(ctx, path, contents);
  const stored = own.stored.get(path);
  const isNewest = own.doubts?.has(path) !== true;
  if (isNewest && stored?.mac === mac && stored.hasKeyOf === hasKeyOf) {
    await recordAccess(ctx, chain, mac, ports);
    return contents;
  }

  // Docker makes an empty folder in place of a mounted file or folder that is lost.
  if (isEmptyFolder(contents) && stored !== undefined && !stored.mac.startsWith(EMPTY_FOLDER_PREFIX))
    throw new NodeFileUnusable('it has become an empty folder', 'Put its contents back, or remove it from the config.');

  const encryption = await openEncryption(ctx);
  const { encoding, recipients } = encryption;
  if (encoding === undefined) throw new TypeError('a valid config that names a node’s files has an encryption');
  const encrypt =
    recipients === undefined
      ? encryption.filter({ network, node: chain.name, content: 'node-file' })
      : (await import('#io/crypto/age-secret.ts')).createSecretEncryption(recipients, secret);
  const encrypted = await readAllBytes(encrypt(Readable.from([Buffer.from(JSON.stringify(contents))])));
  await appendIdentityRecord({ ...ports, signer: await openSigner(ctx) }, NODE_FILES, {
    format: 'ledgerhold/chain-node-file/1',
    network,
    node: chain.name,
    owner: own.name,
    path,
    ...(id !== undefined && { id }),
    ...(hasKeyOf !== undefined && { hasKeyOf }),
    isOwnedByRoot,
    encoding,
    data: encrypted.toString('base64'),
    mac,
  });
  await recordAccess(ctx, chain, mac, ports);
  return contents;
}

async function recordAccess(ctx: LoadedConfig, { name }: EthereumNode, mac: string, ports: Ports): Promise<void> {
  const { network, encryption } = ctx.config;
  if (encryption === 'none') return;

  const access =
    encryption.recipients === undefined
      ? ({ kind: 'kms', keys: [encryption.kms] } as const)
      : ({ kind: 'recipient', keys: encryption.recipients } as const);
  await recordNodeFileAccess({ ...ports, signer: await openSigner(ctx) }, { network, node: name, mac, ...access });
}

/** Starts the `mac` of a folder without files, because a backup cannot decrypt the stored version. */
const EMPTY_FOLDER_PREFIX = 'empty-';

const isEmptyFolder = (contents: FileContents): boolean => Object.keys(contents).length === 0;

/** Only who has the contents and this machine's secret can make `secret`, so it opens nothing that they do not know. */
async function deriveFromContents(
  ctx: LoadedConfig,
  path: string,
  contents: FileContents,
): Promise<{ mac: string; secret: Buffer }> {
  const key = await readMacKey(ctx);
  const text = JSON.stringify([path, ctx.config.encryption, contents]);
  const digest = (purpose: string): Buffer => createHmac('sha256', key).update(purpose).update(text).digest();
  const prefix = isEmptyFolder(contents) ? EMPTY_FOLDER_PREFIX : '';
  return { mac: prefix + digest('').toString('hex'), secret: digest('ledgerhold/secret/1\n') };
}

/** Lets a restore test decrypt a record without a private key. Undefined unless this machine has stored it, and has that file still. */
export async function openWithOriginal(ctx: LoadedConfig, record: StoredNodeFile): Promise<ByteFilter | undefined> {
  const { path, id, encoding } = record;
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the test then needs the private key, and says so
  const original = await readContents(ctx.path(path), id !== undefined).catch(() => undefined);
  if (original === undefined || encoding !== 'age') return undefined;
  const { mac, secret } = await deriveFromContents(ctx, path, original.contents);
  return mac === record.mac ? (await import('#io/crypto/age-secret.ts')).createSecretDecryption(secret) : undefined;
}

/** Whether the key has its backup in the stored version of this entry of `restore.files`. */
const heldOwnKey = (chain: EthereumNode, { id, stored }: OwnNode, path: string): boolean =>
  chain.restore?.keyFile === undefined && id !== undefined && stored.get(path)?.hasKeyOf === id;

/** The node's id, if one of the files is its key. */
function findOwnKey(contents: FileContents, { id, name }: OwnNode, isRequired: boolean): string | undefined {
  if (Object.values(contents).some((data) => id !== undefined && deriveNodeId(atob(data), id) === id)) return id;
  if (!isRequired) return undefined;
  throw new NodeFileUnusable(
    `it had the key of ${name}, and now has another or none`,
    'Put the key back. If it has moved or a new one is intended, name it as `restore.keyFile`.',
  );
}

function requireOwnKey(contents: FileContents, own: OwnNode): string {
  const id = deriveNodeId(atob(contents[''] ?? ''), own.id);
  if (id === undefined)
    throw new NodeFileUnusable('it is no node key of 64 hexadecimal digits', 'Name it under `restore.files` instead.');
  if (own.id === undefined || id === own.id) return id;
  throw new NodeFileUnusable(
    `it is not the key of ${own.name}, whose id is ${formatNodeId(own.id)}`,
    formatOtherKeyRemedy(id),
  );
}

/**
 * The files below a folder. Follows symbolic links, as which Kubernetes mounts a secret. Leaves out the `..data` folders
 * behind those, links to nothing, and the `lost+found` of a volume, which only root may read.
 */
async function listNames(folder: string): Promise<string[]> {
  const names: string[] = [];
  for (const name of (await readdir(folder)).filter((each) => !each.startsWith('..') && each !== 'lost+found')) {
    const stats = statSync(join(folder, name), { throwIfNoEntry: false });
    if (stats?.isFile() === true) names.push(name);
    if (stats?.isDirectory() === true)
      for (const inner of await listNames(join(folder, name))) names.push(join(name, inner));
  }
  return names;
}

async function readContents(path: string, isKey: boolean): Promise<{ contents: FileContents; isOwnedByRoot: boolean }> {
  const top = await stat(path);
  if (!top.isFile() && !top.isDirectory())
    throw new NodeFileUnusable('it is neither a file nor a folder', 'Remove it from the config.');

  const names = top.isDirectory() ? await listNames(path) : [''];
  const contents: FileContents = {};
  let bytes = 0;
  for (const name of names.sort()) {
    const stats = await stat(join(path, name));
    if (!stats.isFile()) continue;
    bytes += stats.size + name.length;
    if (bytes > MAX_NODE_FILE_BYTES)
      throw new NodeFileUnusable(
        `it has more than ${formatBytes(MAX_NODE_FILE_BYTES)}`,
        'Name only keys and settings, and no database or log.',
        { cause: new FileTooLarge(path, MAX_NODE_FILE_BYTES) },
      );
    contents[name] = await readFile(join(path, name), 'base64');
  }
  // No client reads a copy of the key that an editor has saved with a byte-order mark or as UTF-16.
  if (isKey) contents[''] = Buffer.from(decodeText(Buffer.from(contents[''] ?? '', 'base64'))).toString('base64');
  return { contents, isOwnedByRoot: top.uid === 0 };
}
