import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connectReplica, type Replica, type ReplicaOptions } from '#ledgers/lightning/replication/connect.ts';
import { computePublicKeyPin, generatePrivateKey } from '#ledgers/lightning/replication/identity.ts';
import {
  type ReplicaServer,
  type ReplicaServerOptions,
  serveReplica,
} from '#ledgers/lightning/replication/replica/server.ts';

/** A replica on this machine for the nodes `alice` and `bob`, in a folder that ends with its scope. */
export class ReplicaFixture implements AsyncDisposable {
  readonly folder: string = mkdtempSync(join(tmpdir(), 'ledgerhold-replica-'));
  readonly warnings: string[] = [];
  readonly #options: Partial<ReplicaServerOptions>;
  readonly #key: string = generatePrivateKey();
  readonly #nodeKey: string = generatePrivateKey();
  readonly #connections: Replica[] = [];
  #server: ReplicaServer | undefined;
  /** Also after its end. */
  #port = 0;

  constructor(options: Partial<ReplicaServerOptions>) {
    this.#options = options;
  }

  static async start(options: Partial<ReplicaServerOptions> = {}): Promise<ReplicaFixture> {
    const here = new ReplicaFixture(options);
    await here.start();
    return here;
  }

  /** Again with the same folder, after `stop`. */
  async start(): Promise<void> {
    const pins = [computePublicKeyPin(this.#nodeKey)];
    const nodes = new Map([
      ['alice', pins],
      ['bob', pins],
    ]);
    const upkeep = {
      compactAt: 1e9,
      verifyEvery: 1e13,
      warn: (line: string) => this.warnings.push(line),
      ...this.#options,
    };
    const address = { host: '127.0.0.1', port: 0, journalSize: 64 * 1024 };
    this.#server = await serveReplica({ folder: this.folder, key: this.#key, nodes, ...address, ...upkeep });
    this.#port = this.#server.port;
  }

  async stop(): Promise<void> {
    const server = this.#server;
    this.#server = undefined;
    await server?.close();
  }

  async connect(options: Partial<ReplicaOptions> = {}): Promise<Replica> {
    const address = { host: '127.0.0.1', port: this.#port, pin: computePublicKeyPin(this.#key) };
    const connection = await connectReplica({ ...address, key: this.#nodeKey, node: 'alice', lease: 1, ...options });
    this.#connections.push(connection);
    return connection;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#connections.map((connection) => connection.close()));
    await this.stop();
    rmSync(this.folder, { recursive: true });
  }
}
