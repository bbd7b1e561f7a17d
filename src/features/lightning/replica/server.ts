import type { AddressInfo, Server, Socket } from 'node:net';
import { join } from 'node:path';
import { createServer } from 'node:tls';
import { messageOf } from '../../../core/errors.ts';
import { WriteRefused } from '../errors.ts';
import { credentialsOf } from '../identity.ts';
import { Journal } from '../log/journal.ts';
import { AddressUnusable } from './errors.ts';
import { KeptNode } from './node.ts';
import { reserveFolder } from './own-folder.ts';
import { referenceServer } from './reference.ts';
import { Session } from './session.ts';
import type { UpkeepOptions } from './upkeep.ts';
import { Writers } from './writers.ts';

export interface ReplicaServerOptions extends UpkeepOptions {
  /** Has a folder for each node. */
  readonly folder: string;
  /** The replica's private key in PEM. */
  readonly key: string;
  /** The pins of the keys that may speak for each node, by its name. */
  readonly nodes: ReadonlyMap<string, readonly string[]>;
  /** Absent: every address of this machine. */
  readonly host?: string;
  /** 0 for any free one. */
  readonly port: number;
  /** The ports of this machine where nodes with the reference plugin are served, by their names. */
  readonly reference?: ReadonlyMap<string, number>;
  /** Bytes of each of the journal's two files. Absent: the usual. */
  readonly journalSize?: number;
  /** Opens what is kept of a node. Absent: a folder of this machine alone. */
  readonly keep?: (name: string, journal: Journal) => Promise<KeptNode>;
}

export interface ReplicaServer {
  readonly port: number;
  close(): Promise<void>;
}

/** Keeps the writes of several nodes. Resolves when plugins can connect. */
export async function serveReplica(options: ReplicaServerOptions): Promise<ReplicaServer> {
  const { folder, key, nodes, host, port, reference = new Map<string, number>() } = options;
  const reservation = await reserveFolder(folder);
  const journal = Journal.open(folder, options.journalSize);
  const here = async (name: string) => new KeptNode(name, join(folder, name), journal, options);
  const { keep = here } = options;
  const kept = new Map<string, KeptNode>();
  const writers = new Writers();
  const nodeOf = (name: string, pin: string | undefined): KeptNode => {
    const node = kept.get(name);
    if (node !== undefined && pin !== undefined && nodes.get(name)?.includes(pin) === true) return node;
    throw new WriteRefused(
      `the replica does not know the node ${name} with the key ${pin}`,
      `Start the replica with \`--node ${name}=${pin}\`. If the node was restored on another machine, never start this one again.`,
    );
  };

  const servers: Listening[] = [];
  const close = async () => {
    await Promise.all(servers.map((server) => server.close()));
    await Promise.all([...kept.values()].map((node) => node.close()));
    journal.close();
    reservation.close();
  };
  try {
    for (const name of new Set([...nodes.keys(), ...reference.keys()])) kept.set(name, await keep(name, journal));
    const tls = {
      ...credentialsOf(key),
      requestCert: true,
      rejectUnauthorized: false,
      handshakeTimeout: 10_000,
    } as const;
    const server = createServer(
      { ...tls, minVersion: 'TLSv1.3' },
      (socket) => new Session(socket, { nodeOf, writers }),
    );
    servers.push(await listening(server, port, host));
    for (const [name, node] of kept) {
      const own = reference.get(name);
      if (own !== undefined)
        servers.push(
          await listening(
            referenceServer(node, writers, (line) => options.warn(line)),
            own,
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

interface Listening {
  readonly port: number;
  /** Ends its connections, too. */
  close(): Promise<void>;
}

async function listening(server: Server, port: number, host: string | undefined): Promise<Listening> {
  const sockets = new Set<Socket>();
  server.on('connection', (socket: Socket) => {
    sockets.add(socket);
    socket.once('close', () => sockets.delete(socket));
  });
  await new Promise<void>((resolve, reject) => server.once('error', reject).listen(port, host, resolve)).catch(
    (error: unknown) => {
      throw new AddressUnusable(`${host ?? 'every address'}:${port}`, messageOf(error));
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
