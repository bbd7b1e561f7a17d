import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import type { SeededRandom } from '../../support/seeded-random.ts';

/** Stands between a plugin and a replica, and cuts the connection when told to. */
export class FlakyProxy {
  readonly #random: SeededRandom;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  /** The port of the replica. */
  to = 0;
  /** Cuts the connection once: in the middle of the next request, or before the next response. */
  cuts: 'request' | 'answer' | undefined;

  private constructor(random: SeededRandom) {
    this.#random = random;
    this.#server = createServer((client) => this.#join(client, connect(this.to, '127.0.0.1')));
  }

  static async open(random: SeededRandom): Promise<FlakyProxy> {
    const line = new FlakyProxy(random);
    await new Promise<void>((resolve) => line.#server.listen(0, '127.0.0.1', resolve));
    return line;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  cutAll(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  async close(): Promise<void> {
    this.cutAll();
    await new Promise((resolve) => this.#server.close(resolve));
  }

  #join(client: Socket, replica: Socket): void {
    const both = [client, replica];
    const cut = () => both.forEach((socket) => socket.destroy());
    for (const socket of both) {
      this.#sockets.add(socket.setNoDelay(true));
      socket.on('error', cut).on('close', () => {
        this.#sockets.delete(socket);
        cut();
      });
    }
    client.on('data', (piece: Buffer) => {
      if (this.cuts !== 'request') return replica.write(piece);
      this.cuts = undefined;
      return replica.write(piece.subarray(0, this.#random.below(piece.length)), cut);
    });
    replica.on('data', (piece: Buffer) => {
      if (this.cuts !== 'answer') return client.write(piece);
      this.cuts = undefined;
      return cut();
    });
  }
}
