import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { deflateSync, inflateSync } from 'node:zlib';
import type { Write } from '#ledgers/lightning/replication/ports.ts';
import { SocketReader } from '#ledgers/lightning/replication/replica/socket-reader.ts';

/** Speaks as the reference `backup` plugin does, by its published protocol: each packet in two parts, one question at a time. */
export class ReferencePlugin {
  readonly #socket: Socket;
  readonly #incoming: SocketReader;

  constructor(port: number) {
    this.#socket = connect(port, '127.0.0.1').on('error', () => undefined);
    this.#incoming = new SocketReader(this.#socket);
  }

  /** Type and payload of the answer. Type 0 if there is none. */
  async ask(type: number, payload: Buffer = Buffer.alloc(0)): Promise<{ type: number; payload: Buffer }> {
    const header = Buffer.alloc(5);
    header[0] = type;
    header.writeUInt32BE(payload.length, 1);
    this.#socket.write(header);
    this.#socket.write(payload);
    return this.answer();
  }

  async answer(): Promise<{ type: number; payload: Buffer }> {
    const header = await this.#incoming.read(5);
    if (header.length < 5) return { type: 0, payload: header };
    return { type: header[0] ?? 0, payload: await this.#incoming.read(header.readUInt32BE(1)) };
  }

  /** Resolves to the type of the answer: 6 if it is stored. */
  async change({ version, statements }: Write): Promise<number> {
    return (await this.ask(1, versioned(version, deflateSync(statements.join('\0'))))).type;
  }

  /** The first check of the plugin: version, and the one before it. */
  async metadata(): Promise<[number, number]> {
    const { payload } = await this.ask(4);
    return [payload.readUInt32BE(4), payload.readUInt32BE(8)];
  }

  async rewind(to: number): Promise<number> {
    return (await this.ask(3, versioned(to))).type;
  }

  async snapshot(version: number, database: Buffer): Promise<number> {
    return (await this.ask(2, versioned(version, deflateSync(database)))).type;
  }

  /** The database of a restore. */
  async restore(): Promise<Buffer> {
    const { payload } = await this.ask(5);
    const end = await this.answer();
    if (end.type !== 9) throw new Error(`the restore ends with ${end.type}`);
    return inflateSync(payload.subarray(4));
  }

  async end(): Promise<void> {
    this.#socket.end();
    if (!this.#socket.closed) await once(this.#socket, 'close');
  }
}

function versioned(version: number, payload: Buffer = Buffer.alloc(0)): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32BE(version);
  return Buffer.concat([bytes, payload]);
}
