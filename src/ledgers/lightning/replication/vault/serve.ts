import { mkdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { getErrorMessage } from '#core/errors.ts';
import type { ByteFilter } from '#core/ports.ts';
import { WriteRefused } from '../errors.ts';
import { getLogPath, listLogFiles } from '../log/files.ts';
import type { WriteJournal } from '../log/journal.ts';
import { type ReplicaServer, type ReplicaServerOptions, serveReplica } from '../replica/server.ts';
import { VaultNode, type VaultNodeOptions } from './node.ts';
import { takeOverLogFromVault } from './recover.ts';

export interface VaultServerOptions
  extends Omit<ReplicaServerOptions, 'reference' | 'openNode' | keyof VaultNodeOptions>,
    VaultNodeOptions {
  /** Milliseconds between shipments of the log. */
  readonly shipEvery: number;
  /** If given, nodes without local data are recovered from the vault. */
  readonly decrypt?: ByteFilter | undefined;
}

/**
 * Starts a replica on the node's own machine that acknowledges a write only once the vault has it, too. Resolves when
 * plugins can connect. Rejects with `WriteRefused` if another machine has taken over a node.
 */
export async function serveVaultReplica(options: VaultServerOptions): Promise<ReplicaServer> {
  const vaultNodes: VaultNode[] = [];
  const openServedNode = async (name: string, journal: WriteJournal) => {
    const node = await openOrRecoverVaultNode(name, journal, options);
    vaultNodes.push(node);
    return node;
  };
  const server = await serveReplica({ ...options, openNode: openServedNode });
  const shipping = setInterval(() => vaultNodes.forEach((node) => void node.shipLogOrWarn()), options.shipEvery);
  return {
    port: server.port,
    close: () => {
      clearInterval(shipping);
      return server.close();
    },
  };
}

async function openOrRecoverVaultNode(
  name: string,
  journal: WriteJournal,
  options: VaultServerOptions,
): Promise<VaultNode> {
  const { folder, decrypt, writer, warn } = options;
  const nodeFolder = join(folder, name);
  const isEmpty = createFolderAndCheckEmpty(nodeFolder);
  if (decrypt !== undefined && isEmpty)
    await takeOverLogFromVault({ folder: nodeFolder, writer: { ...writer, node: name }, decrypt });
  const node = new VaultNode(name, folder, journal, options);
  try {
    await node.openVaultWriteStream();
  } catch (error) {
    if (error instanceof WriteRefused) {
      await node.close();
      throw isEmpty ? createIdentityMissingError(name, writer.vault.url) : error;
    }
    // The vault may be unreachable. Each write tries again.
    warn(getErrorMessage(error));
  }
  return node;
}

const createIdentityMissingError = (node: string, vaultUrl: string): WriteRefused =>
  new WriteRefused(
    `${vaultUrl} has the database of ${node}, and this replica has nothing of it`,
    'If the old machine is lost, add `--identity FILE` once: the replica then takes the database from the vault.',
  );

/** Whether a node's folder has no write and no database. */
function createFolderAndCheckEmpty(folder: string): boolean {
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const { snapshot, logs } = listLogFiles(folder);
  return snapshot === undefined && logs.every((number) => statSync(getLogPath(folder, number)).size === 0);
}
