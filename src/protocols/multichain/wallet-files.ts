import { statfsSync } from 'node:fs';
import { lstat, mkdtemp, open, readdir, readFile, rm, symlink } from 'node:fs/promises';
import { join } from 'node:path';
import { Instant } from '../../core/names.ts';
import type { Captured } from '../../core/sets/receipts.ts';
import type { Fetched, FetchPorts, NodePorts } from '../fetched.ts';
import { WalletCallFailed, WalletDamaged, WalletNotWritten } from './errors.ts';
import { walletRpc } from './rpc.ts';
import type { MultiChainNode } from './schema.ts';
import { WALLET_DUMP_CONTENT, WALLET_FILE_CONTENT, WALLET_FILE_READINGS } from './wallet-file-forms.ts';
import { readWalletInfo, whileUnlocked } from './wallet-lock.ts';

interface WalletFile {
  readonly component: string;
  /** Writes it where the node runs. */
  readonly method: 'backupwallet' | 'dumpwallet';
  /** How the stored file's name ends. */
  readonly name: string;
  readonly content: string;
}

const FILES: readonly WalletFile[] = [
  { component: 'wallet-file', method: 'backupwallet', name: '.dat', content: WALLET_FILE_CONTENT },
  { component: 'wallet-dump', method: 'dumpwallet', name: '.txt', content: WALLET_DUMP_CONTENT },
];

/** What only the node itself can write of its wallet, where the config has a folder for that. */
export const walletFilesOf = (node: MultiChainNode): readonly Fetched[] =>
  node.walletFolder === undefined ? [] : FILES.map((file) => walletFile(file, node, node.walletFolder ?? ''));

function walletFile(file: WalletFile, node: MultiChainNode, folder: string): Fetched {
  const source = { kind: 'multichain', at: node.rpc };
  return {
    ...{ component: file.component, source, onAws: { elsewhere: source } },
    call: `${file.method} of ${node.blockchain} at ${node.rpc}, by way of ${folder}`,
    capture: (ports) => capture(file, node, folder, ports),
  };
}

/** Magic numbers of Linux (`statfs(2)`): tmpfs and ramfs. */
const MEMORY_FILE_SYSTEMS = new Set([0x01021994, 0x858458f6]);

export const isInMemory = (folder: string): boolean => MEMORY_FILE_SYSTEMS.has(statfsSync(folder).type);

/**
 * Rejects with `WalletNotWritten` unless the node sees a folder that is made here, or with `WalletDamaged`. `backupwallet` into a
 * folder that the node does not have, as in a container, succeeds: it writes the wallet under the folder's name, where nothing
 * removes it. `dumpwallet` fails instead, and through a link to /dev/null it writes no key.
 */
export async function assertFolderShared(node: MultiChainNode, folder: string, ports: NodePorts): Promise<void> {
  const rpc = await walletRpc(node, ports);
  const probe = await mkdtemp(join(folder, 'ledgerhold-probe-')).catch((error: unknown) => {
    throw new WalletNotWritten(node.name, folder, codeOf(error));
  });
  try {
    await symlink('/dev/null', join(probe, 'null'));
    await whileUnlocked(node, rpc, ports, async () => {
      // The damage of an encrypted wallet may show only after its first unlock.
      if ((await readWalletInfo(rpc)) === undefined) throw new WalletDamaged(node.name);
      await rpc.change('dumpwallet', [join(probe, 'null')]);
    });
  } catch (error) {
    if (!(error instanceof WalletCallFailed)) throw error;
    throw new WalletNotWritten(node.name, folder, `it cannot open a file there (${error.message})`);
  } finally {
    await rm(probe, { recursive: true });
  }
}

async function capture(
  { component, method, name, content }: WalletFile,
  node: MultiChainNode,
  folder: string,
  ports: FetchPorts,
): Promise<Captured> {
  const startedAt = instant(ports.now());
  const rpc = await walletRpc(node, ports);
  const failed = (why: string) => new WalletNotWritten(node.name, folder, why);
  if (method === 'backupwallet') await assertFolderShared(node, folder, ports);
  // Nobody but this user, and so the node, can look into it.
  const own = await emptyFolder(folder, `ledgerhold-${node.name}-${component}-`).catch((error: unknown) => {
    throw failed(codeOf(error));
  });
  try {
    const path = join(own, 'wallet');
    await whileUnlocked(node, rpc, ports, () => rpc.change(method, [path])).catch((error: unknown) => {
      throw error instanceof WalletCallFailed ? failed(error.message) : error;
    });
    const bytes = await readFile(path).catch((error: unknown) => {
      throw failed(codeOf(error));
    });
    try {
      const reading = WALLET_FILE_READINGS[content]?.(bytes) ?? { status: 'unknown', reason: 'its form is not known' };
      if (reading.status === 'unknown') throw failed(reading.reason);
      const artifact = await ports.store(bytes, { name, content });
      return { startedAt, endedAt: instant(ports.now()), artifacts: [artifact], reading, versions: {}, notes: {} };
    } finally {
      bytes.fill(0);
    }
  } finally {
    await erase(own);
  }
}

/** A new folder. What a killed run has left under such a name goes first: private keys are in it. */
async function emptyFolder(parent: string, prefix: string): Promise<string> {
  const left = (await readdir(parent)).filter((name) => name.startsWith(prefix));
  for (const name of left) await erase(join(parent, name));
  return await mkdtemp(join(parent, prefix));
}

/**
 * Overwritten first, so that the keys do not stay in free space where the disk allows that. It can be a file: a `backupwallet`
 * that comes after an interrupted run has removed its folder writes the wallet under the folder's name.
 */
async function erase(path: string): Promise<void> {
  const stats = await lstat(path);
  const inside = stats.isDirectory() ? await readdir(path) : [];
  for (const file of stats.isFile() ? [path] : inside.map((name) => join(path, name))) {
    // One that this user may not write to can be removed all the same.
    await overwrite(file).catch(() => undefined);
  }
  await rm(path, { recursive: true });
}

async function overwrite(path: string): Promise<void> {
  const file = await open(path, 'r+');
  try {
    const { size } = await file.stat();
    await file.write(Buffer.alloc(size), 0, size, 0);
    await file.sync();
  } finally {
    await file.close();
  }
}

/** Such as ENOENT. */
const codeOf = (error: unknown): string =>
  error instanceof Error && 'code' in error ? String(error.code) : 'it cannot be read';

const instant = (at: Date): Instant => Instant.parse(at.toISOString());
