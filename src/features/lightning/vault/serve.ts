import { mkdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { messageOf } from '../../../core/errors.ts';
import type { ByteFilter } from '../../../core/ports.ts';
import { WriteRefused } from '../errors.ts';
import { listLog, logFile } from '../log/files.ts';
import type { Journal } from '../log/journal.ts';
import { type ReplicaServer, type ReplicaServerOptions, serveReplica } from '../replica/server.ts';
import { VaultNode, type VaultNodeOptions } from './node.ts';
import { recover } from './recover.ts';

export interface VaultServerOptions
  extends Omit<ReplicaServerOptions, 'reference' | 'keep' | keyof VaultNodeOptions>,
    VaultNodeOptions {
  /** Milliseconds between two times at which the log is shipped. */
  readonly shipEvery: number;
  /** Begins every node that this machine does not know yet with what the vault has. */
  readonly decrypt?: ByteFilter | undefined;
}

/**
 * A replica on the node's own machine: a write is answered when the vault has it, too. Resolves when plugins can connect.
 * Rejects with `WriteRefused` if another machine goes on with a node.
 */
export async function serveInVault(options: VaultServerOptions): Promise<ReplicaServer> {
  const kept: VaultNode[] = [];
  const keep = async (name: string, journal: Journal) => {
    const node = await openNode(name, journal, options);
    kept.push(node);
    return node;
  };
  const server = await serveReplica({ ...options, keep });
  const shipping = setInterval(() => kept.forEach((node) => void node.ship()), options.shipEvery);
  return {
    port: server.port,
    close: () => {
      clearInterval(shipping);
      return server.close();
    },
  };
}

async function openNode(name: string, journal: Journal, options: VaultServerOptions): Promise<VaultNode> {
  const { folder, decrypt, writer, warn } = options;
  const own = join(folder, name);
  if (decrypt !== undefined && isEmpty(own)) await recover({ folder: own, writer: { ...writer, node: name }, decrypt });
  const node = new VaultNode(name, folder, journal, options);
  try {
    await node.open();
  } catch (error) {
    if (error instanceof WriteRefused) {
      await node.close();
      throw error;
    }
    // The vault may be away. Each write tries again.
    warn(messageOf(error));
  }
  return node;
}

/** Whether a node's folder has no write and no database. */
function isEmpty(folder: string): boolean {
  mkdirSync(folder, { recursive: true, mode: 0o700 });
  const { snapshot, logs } = listLog(folder);
  return snapshot === undefined && logs.every((number) => statSync(logFile(folder, number)).size === 0);
}
