import { lstat, mkdtemp, open, readdir, readFile, rm, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { toInstant } from '#core/names.ts';
import type { Captured } from '#core/sets/receipts.ts';
import { getFileErrorCodeOrFallback } from '#io/system/file-errors.ts';
import type { Fetched, FetchPorts, NodePorts } from '../contracts/fetched.ts';
import { WalletCallFailed, WalletDamaged, WalletNotWritten } from './errors.ts';
import { createWalletRpc } from './rpc.ts';
import type { MultiChainNode } from './schema.ts';
import { WALLET_DUMP_CONTENT, WALLET_FILE_CONTENT, WALLET_FILE_READINGS } from './wallet-file-formats.ts';
import { readWalletInfoUnlessDamaged, withUnlockedWallet } from './wallet-lock.ts';

interface WalletFile {
  readonly component: string;
  /** The RPC method that writes the file on the node's machine. */
  readonly method: 'backupwallet' | 'dumpwallet';
  /** Suffix of the stored file's name. */
  readonly name: string;
  readonly content: string;
}

const FILES: readonly WalletFile[] = [
  { component: 'wallet-file', method: 'backupwallet', name: '.dat', content: WALLET_FILE_CONTENT },
  { component: 'wallet-dump', method: 'dumpwallet', name: '.txt', content: WALLET_DUMP_CONTENT },
];

/** Returns the components for the wallet files that the node exports, or none if the config has no `walletFolder`. */
export function listWalletFileComponents(node: MultiChainNode): readonly Fetched[] {
  const { walletFolder: folder } = node;
  if (folder === undefined) return [];
  const source = { kind: 'multichain', at: node.rpc };
  return FILES.map((file) => ({
    component: file.component,
    source,
    onAws: { elsewhere: source },
    call: `${file.method} of ${node.blockchain} at ${node.rpc}, by way of ${folder}`,
    capture: (ports) => captureWalletFile(file, node, folder, ports),
  }));
}

/**
 * Checks that the node sees a folder created by this process. Rejects with `WalletNotWritten` or `WalletDamaged`. The
 * probe is `dumpwallet` through a link to /dev/null, which writes no key. `backupwallet` is unsafe here: if the node
 * cannot see the folder, as in a container, it succeeds and leaves the wallet in a file with the folder's name.
 */
export async function assertNodeCanWriteToFolder(
  node: MultiChainNode,
  folder: string,
  ports: NodePorts,
): Promise<void> {
  const rpc = await createWalletRpc(node, ports);
  const probe = await mkdtemp(join(folder, 'ledgerhold-probe-')).catch((error: unknown) => {
    throw new WalletNotWritten(node.name, folder, getFileErrorCodeOrFallback(error));
  });
  try {
    await symlink('/dev/null', join(probe, 'null'));
    await withUnlockedWallet(node, rpc, ports, async () => {
      // The damage of an encrypted wallet may show only after its first unlock.
      if ((await readWalletInfoUnlessDamaged(rpc)) === undefined) throw new WalletDamaged(node.name);
      await rpc.callOnce('dumpwallet', [join(probe, 'null')]);
    });
  } catch (error) {
    if (!(error instanceof WalletCallFailed)) throw error;
    throw new WalletNotWritten(node.name, folder, `it cannot open a file there (${error.message})`);
  } finally {
    await rm(probe, { recursive: true });
  }
}

async function captureWalletFile(
  { component, method, name, content }: WalletFile,
  node: MultiChainNode,
  folder: string,
  ports: FetchPorts,
): Promise<Captured> {
  const startedAt = toInstant(ports.now());
  const rpc = await createWalletRpc(node, ports);
  const createWriteError = (why: string) => new WalletNotWritten(node.name, folder, why);
  if (method === 'backupwallet') await assertNodeCanWriteToFolder(node, folder, ports);
  // The folder is private to this user, which the node also runs as.
  const tempFolder = await createCleanTempFolder(folder, `ledgerhold-${node.name}-${component}-`).catch(
    (error: unknown) => {
      throw createWriteError(getFileErrorCodeOrFallback(error));
    },
  );
  try {
    const path = join(tempFolder, 'wallet');
    await withUnlockedWallet(node, rpc, ports, () => rpc.callOnce(method, [path])).catch((error: unknown) => {
      throw error instanceof WalletCallFailed ? createWriteError(error.message) : error;
    });
    const bytes = await readFile(path).catch((error: unknown) => {
      throw createWriteError(getFileErrorCodeOrFallback(error));
    });
    try {
      const reading = WALLET_FILE_READINGS[content]?.(bytes) ?? { status: 'unknown', reason: 'its form is not known' };
      if (reading.status === 'unknown') throw createWriteError(reading.reason);
      const artifact = await ports.store(bytes, { name, content });
      return { startedAt, endedAt: toInstant(ports.now()), artifacts: [artifact], reading, versions: {}, notes: {} };
    } finally {
      bytes.fill(0);
    }
  } finally {
    await shredPath(tempFolder);
  }
}

/** First erases folders with this prefix that a killed run left behind, because they contain private keys. */
async function createCleanTempFolder(parent: string, prefix: string): Promise<string> {
  const leftovers = (await readdir(parent)).filter((name) => name.startsWith(prefix));
  for (const name of leftovers) await shredPath(join(parent, name));
  return await mkdtemp(join(parent, prefix));
}

/**
 * Overwrites files before removing them, so that keys do not remain in free space (where the disk allows that). `path`
 * can be a file: if an interrupted run removed its folder, a late `backupwallet` writes to the folder's name.
 */
async function shredPath(path: string): Promise<void> {
  const stats = await lstat(path);
  const inside = stats.isDirectory() ? await readdir(path) : [];
  for (const file of stats.isFile() ? [path] : inside.map((name) => join(path, name))) {
    // A file that this user cannot overwrite can still be removed.
    await overwriteWithZeros(file).catch(() => undefined);
  }
  await rm(path, { recursive: true });
}

async function overwriteWithZeros(path: string): Promise<void> {
  await using file = await open(path, 'r+');
  const { size } = await file.stat();
  await file.write(Buffer.alloc(size), 0, size, 0);
  await file.sync();
}
