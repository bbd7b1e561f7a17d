import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type NetConnectOpts, type Socket } from 'node:net';

export interface Counts {
  connections: number;
  /** Connections that have logged in at PostgreSQL. */
  logins: number;
  /** HTTP requests, the calls within JSON-RPC requests, and SQL queries. */
  calls: number;
  tokens: number;
}

/** The traffic to all servers of one node. While `isDown`, each of them closes every connection at once. */
export class Traffic implements AsyncDisposable {
  counts: Counts = Traffic.#zero();
  isDown = false;
  readonly #sockets = new Set<Socket>();
  readonly #stops: (() => void)[] = [];

  static #zero(): Counts {
    return { connections: 0, logins: 0, calls: 0, tokens: 0 };
  }

  /** Returns the counts so far, and starts again. */
  take(): Counts {
    const { counts } = this;
    this.counts = Traffic.#zero();
    return counts;
  }

  goDown(): void {
    this.isDown = true;
    for (const socket of this.#sockets) socket.destroy();
  }

  /** Resolves to `url` with the port of a proxy for it. The token server is not the node's, so it never goes down. */
  async watch(url: string, kind: 'http' | 'postgres' | 'tokens'): Promise<string> {
    const { port } = new URL(url);
    const server = this.#createProxy({ host: '127.0.0.1', port: Number(port) }, kind).listen(0, '127.0.0.1');
    await once(server, 'listening');
    return url.replace(`:${port}`, `:${(server.address() as AddressInfo).port}`);
  }

  async watchSocket(target: string, path: string): Promise<void> {
    await once(this.#createProxy({ path: target }, 'http').listen(path), 'listening');
  }

  #createProxy(target: NetConnectOpts, kind: 'http' | 'postgres' | 'tokens') {
    const server = createServer({ noDelay: true }, (client) => {
      if (kind !== 'tokens') this.counts.connections += 1;
      if (kind !== 'tokens' && this.isDown) return void client.destroy();

      const upstream = connect({ ...target, noDelay: true });
      for (const socket of [client, upstream]) {
        this.#sockets.add(socket);
        socket
          .on('error', () => {})
          .on('close', () => {
            this.#sockets.delete(socket);
            client.end();
            upstream.end();
          });
      }
      client.on(
        'data',
        kind === 'postgres' ? this.#createPostgresCounter() : (bytes) => this.#countHttp(String(bytes), kind),
      );
      client.pipe(upstream).pipe(client);
    });
    this.#stops.push(() => server.close());
    return server;
  }

  #countHttp(text: string, kind: string): void {
    if (kind === 'tokens') this.counts.tokens += Number(text.startsWith('POST '));
    else this.counts.calls += (text.match(/^GET |"method":/g) ?? []).length;
  }

  /** A message has a type and a length. The startup message, and the request for TLS before it, have no type. */
  #createPostgresCounter(): (bytes: Buffer) => void {
    let rest = Buffer.alloc(0);
    return (bytes) => {
      rest = Buffer.concat([rest, bytes]);
      while (rest.length >= 5) {
        const isTyped = rest[0] !== 0;
        const length = isTyped ? 1 + rest.readUInt32BE(1) : rest.readUInt32BE(0);
        if (rest.length < length) return;
        if (!isTyped && rest.readUInt16BE(4) === 3) this.counts.logins += 1;
        if (isTyped && 'QE'.includes(rest.toString('latin1', 0, 1))) this.counts.calls += 1;
        rest = rest.subarray(length);
      }
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.goDown();
    for (const stop of this.#stops) stop();
  }
}
