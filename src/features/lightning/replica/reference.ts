import { open, rm } from 'node:fs/promises';
import { createServer, type Server, type Socket } from 'node:net';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { createDeflate, createInflate, inflateSync } from 'node:zlib';
import { messageOf } from '../../../core/errors.ts';
import { packStatements } from '../statements.ts';
import { MOST, uint32 } from '../wire.ts';
import { Incoming } from './incoming.ts';
import type { KeptNode } from './node.ts';
import type { Writers } from './writers.ts';

/**
 * The protocol of the reference `backup` plugin, as its `remote.md` describes it: packets of a type (1 byte), a length (4
 * bytes) and a payload. Changes and snapshots begin with their version (4 bytes); the rest is compressed by zlib.
 */
const PACKET = {
  change: 1,
  snapshot: 2,
  rewind: 3,
  requestMetadata: 4,
  restore: 5,
  acknowledged: 6,
  refused: 7,
  metadata: 8,
  done: 9,
  compact: 10,
  compacted: 11,
} as const;

/** This plugin knows no lease, so it has the first one: a restore shuts it out. */
const LEASE = 1;

/**
 * Serves one node to the reference plugin. The protocol has neither keys nor encryption: let it listen to this machine
 * alone, where an SSH tunnel ends.
 */
export const referenceServer = (node: KeptNode, writers: Writers, warn: (line: string) => void): Server =>
  createServer((socket) => {
    const writer = { isAlive: async () => !socket.destroyed, end: () => void socket.destroy() };
    const conversation = new Conversation(socket, node);
    socket.setNoDelay(true).on('error', () => socket.destroy());
    // The protocol has no words for a reason: who is refused is cut off, and its node halts.
    void writers
      .admit(writer, node)
      .then(() => conversation.hold())
      .catch((error: unknown) => warn(`the reference plugin of ${node.name} was cut off: ${messageOf(error)}`))
      .then(() => {
        writers.forget(writer);
        return conversation.end();
      });
  });

/** How long a sender that was refused may go on sending. */
const DRAIN_TIMEOUT_MS = 60_000;

class Conversation {
  readonly #socket: Socket;
  readonly #incoming: Incoming;
  readonly #node: KeptNode;

  constructor(socket: Socket, node: KeptNode) {
    this.#socket = socket;
    this.#incoming = new Incoming(socket);
    this.#node = node;
  }

  /** Answers until the other side ends, or is refused. */
  async hold(): Promise<void> {
    for (;;) {
      const header = await this.#incoming.take(5);
      if (header.length < 5) return;
      try {
        await this.#answer(header[0] ?? 0, header.readUInt32BE(1));
      } catch (error) {
        this.#send(PACKET.refused, uint32(this.#node.newest ?? 0));
        throw error;
      }
    }
  }

  /** Discards what is still coming: a sender reads its refusal only after it has sent everything. */
  async end(): Promise<void> {
    this.#socket.end();
    const timer = setTimeout(() => this.#socket.destroy(), DRAIN_TIMEOUT_MS);
    await this.#incoming.discard().catch(() => undefined);
    clearTimeout(timer);
  }

  async #answer(type: number, length: number): Promise<void> {
    const { newest = 0, committed } = this.#node;
    switch (type) {
      case PACKET.change:
        return this.#send(PACKET.acknowledged, uint32(await this.#change(length)));
      case PACKET.snapshot:
        return this.#send(PACKET.acknowledged, uint32(await this.#snapshot(length)));
      case PACKET.rewind:
        // Nothing is done: the next change has the version of the newest one, and replaces it.
        if ((await this.#incoming.take(length)).readUInt32BE() !== committed) throw new RangeError('too far');
        return this.#send(PACKET.acknowledged, uint32(committed));
      case PACKET.requestMetadata:
        return this.#send(PACKET.metadata, uint32(1), uint32(newest), uint32(committed), Buffer.alloc(8));
      case PACKET.restore:
        return this.#restore();
      case PACKET.compact:
        // The node waits for this answer, so it does not wait for the work.
        void this.#node.upkeep.compact();
        return this.#send(PACKET.compacted, Buffer.from('{"started": true}'));
      default:
        throw new RangeError(`a packet of type ${type}`);
    }
  }

  async #change(length: number): Promise<number> {
    if (length > MOST) throw new RangeError(`a change of ${length} bytes`);
    const version = (await this.#incoming.take(4)).readUInt32BE();
    const text = inflateSync(await this.#incoming.take(length - 4), { maxOutputLength: MOST }).toString();
    await this.#node.append(LEASE, version, packStatements(text.split('\0')));
    // Its node always waits.
    if (this.#node.maySpool) this.#node.endSpool(LEASE, version);
    return version;
  }

  async #snapshot(length: number): Promise<number> {
    this.#node.admit(LEASE);
    const version = (await this.#incoming.take(4)).readUInt32BE();
    try {
      const file = await open(this.#node.uploaded, 'w', 0o600);
      const stored = file.createWriteStream({ flush: true });
      await pipeline(Readable.from(this.#incoming.pieces(length - 4)), createInflate(), stored);
    } catch (error) {
      await rm(this.#node.uploaded, { force: true });
      await this.#node.noteVersion(version);
      throw error;
    }
    return this.#node.beginAnew();
  }

  /** One snapshot of the newest state. */
  async #restore(): Promise<void> {
    if (this.#node.maySpool) throw new RangeError('only the spool of the node has its newest changes');
    const { state, file } = await this.#node.newestState();
    const pieces = await Array.fromAsync(file.createReadStream().pipe(createDeflate({ level: 1 })));
    this.#send(PACKET.snapshot, uint32(state.version), ...pieces);
    this.#send(PACKET.done);
  }

  #send(type: number, ...payload: readonly Buffer[]): void {
    const header = Buffer.alloc(5);
    header[0] = type;
    header.writeUInt32BE(
      payload.reduce((sum, { length }) => sum + length, 0),
      1,
    );
    this.#socket.write(Buffer.concat([header, ...payload]));
  }
}
