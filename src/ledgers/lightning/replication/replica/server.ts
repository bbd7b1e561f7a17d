import type { AddressInfo, Server, Socket } from 'node:net';
import { join } from 'node:path';
import { createServer } from 'node:tls';
import { getErrorMessage } from '#core/errors.ts';
import { WriteRefused } from '../errors.ts';
import { createSelfSignedTlsCredentials } from '../identity.ts';
import { WriteJournal } from '../log/journal.ts';
import { AddressUnusable } from './errors.ts';
import type { MaintenanceOptions } from './maintenance.ts';
import { ReplicatedNode } from './node.ts';
import { createReferencePluginServer } from './reference.ts';
import { lockFolderWithSocket } from './replica-folder.ts';
import { WriterSession } from './session.ts';
import { Writers } from './writers.ts';

export interface ReplicaServerOptions extends MaintenanceOptions {
  /** The replica's data folder, with a subfolder for each node. */
  readonly folder: string;
  /** The replica's private key in PEM. */
  readonly key: string;
  /** The pins of the keys that are authorized for each node, by node name. */
  readonly nodes: ReadonlyMap<string, readonly string[]>;
  /** The address to listen on. Default: every address of this machine. */
  readonly host?: string;
  /** 0 picks a free port. */
  readonly port: number;
  /** Loopback ports for nodes that use the reference plugin, by node name. */
  readonly reference?: ReadonlyMap<string, number>;
  /** Overrides the size in bytes of each of the journal's two files. */
  readonly journalSize?: number;
  /** Opens a node's storage. Default: a local folder, without a vault. */
  readonly openNode?: (name: string, journal: WriteJournal) => Promise<ReplicatedNode>;
}

export interface ReplicaServer {
  readonly port: number;
  /** Also closes the open connections. */
  close(): Promise<void>;
}

/** Starts a replica that stores the writes of several nodes. Resolves when plugins can connect. */
export async function serveReplica(options: ReplicaServerOptions): Promise<ReplicaServer> {
  const { folder, key, nodes, host, port, reference = new Map<string, number>() } = options;
  const reservation = await lockFolderWithSocket(folder);
  const journal = WriteJournal.open(folder, options.journalSize);
  const openLocalNode = async (name: string) => new ReplicatedNode(name, join(folder, name), journal, options);
  const { openNode = openLocalNode } = options;
  const replicatedNodes = new Map<string, ReplicatedNode>();
  const writers = new Writers();
  const authorizeNode = (name: string, clientKeyPin: string | undefined): ReplicatedNode => {
    const node = replicatedNodes.get(name);
    if (node !== undefined && clientKeyPin !== undefined && nodes.get(name)?.includes(clientKeyPin) === true)
      return node;
    throw new WriteRefused(
      `the replica does not know the node ${name} with the key ${clientKeyPin}`,
      `Start the replica with \`--node ${name}=${clientKeyPin}\`. If the node was restored on another machine, never start this one again.`,
    );
  };

  const servers: ReplicaServer[] = [];
  const close = async () => {
    await Promise.all(servers.map((server) => server.close()));
    await Promise.all([...replicatedNodes.values()].map((node) => node.close()));
    journal.close();
    reservation.close();
  };
  try {
    for (const name of new Set([...nodes.keys(), ...reference.keys()]))
      replicatedNodes.set(name, await openNode(name, journal));
    const tls = {
      ...createSelfSignedTlsCredentials(key),
      requestCert: true,
      rejectUnauthorized: false,
      handshakeTimeout: 10_000,
    } as const;
    const server = createServer(
      { ...tls, minVersion: 'TLSv1.3' },
      (socket) => new WriterSession(socket, { authorizeNode, writers }),
    );
    servers.push(await startListening(server, port, host));
    for (const [name, node] of replicatedNodes) {
      const referencePort = reference.get(name);
      if (referencePort !== undefined)
        servers.push(
          await startListening(
            createReferencePluginServer(node, writers, (line) => options.warn(line)),
            referencePort,
            '127.0.0.1',
          ),
        );
    }
  } catch (error) {
    await close();
    throw error;
  }
  return { port: servers[0]?.port ?? 0, close };
}

async function startListening(server: Server, port: number, host: string | undefined): Promise<ReplicaServer> {
  const sockets = new Set<Socket>();
  server.on('connection', (socket: Socket) => {
    sockets.add(socket);
    socket.once('close', () => sockets.delete(socket));
  });
  await new Promise<void>((resolve, reject) => server.once('error', reject).listen(port, host, resolve)).catch(
    (error: unknown) => {
      throw new AddressUnusable(`${host ?? 'every address'}:${port}`, getErrorMessage(error));
    },
  );
  return {
    port: (server.address() as AddressInfo).port,
    close: async () => {
      const closed = new Promise((resolve) => server.close(resolve));
      for (const socket of sockets) socket.destroy();
      await closed;
    },
  };
}
