import { open, rm } from 'node:fs/promises';
import { createServer, type Server, type Socket } from 'node:net';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { createDeflate, createInflate, inflateSync } from 'node:zlib';
import { getErrorMessage } from '#core/errors.ts';
import { sumLengths } from '../log/write-all.ts';
import { packStatements } from '../statements.ts';
import { encodeUint32, MAX_FRAME_BYTES } from '../wire.ts';
import type { ReplicatedNode } from './node.ts';
import { SocketReader } from './socket-reader.ts';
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

/** The reference plugin has no leases, so it always uses lease 1. A restore therefore blocks its writes. */
const LEASE = 1;

const DATABASE_BEHIND =
  'its database lacks the newest change. Move lightningd.sqlite3 and its journal away, and run `backup-cli restore`';

/**
 * Serves one node to the reference plugin. The protocol has no authentication or encryption, so listen only on
 * loopback, at the end of an SSH tunnel.
 */
export const createReferencePluginServer = (
  node: ReplicatedNode,
  writers: Writers,
  warn: (line: string) => void,
): Server =>
  createServer((socket) => {
    const writer = { isAlive: async () => !socket.destroyed, end: () => void socket.destroy() };
    const session = new ReferenceSession(socket, node);
    socket.setNoDelay(true).on('error', () => socket.destroy());
    // The protocol cannot carry an error reason: a rejected client is disconnected, and its node halts.
    void writers
      .registerAsOnlyWriter(writer, node)
      .then(() => session.serve())
      .catch((error: unknown) => warn(`the reference plugin of ${node.name} was cut off: ${getErrorMessage(error)}`))
      .then(() => {
        writers.remove(writer);
        return session.end();
      });
  });

/** How long a rejected client may keep sending. */
const DRAIN_TIMEOUT_MS = 60_000;

class ReferenceSession {
  readonly #socket: Socket;
  readonly #incoming: SocketReader;
  readonly #node: ReplicatedNode;

  constructor(socket: Socket, node: ReplicatedNode) {
    this.#socket = socket;
    this.#incoming = new SocketReader(socket);
    this.#node = node;
  }

  /** Handles packets until the client disconnects or is rejected. */
  async serve(): Promise<void> {
    for (;;) {
      const header = await this.#incoming.read(5);
      if (header.length < 5) return;
      try {
        await this.#handlePacket(header[0] ?? 0, header.readUInt32BE(1));
      } catch (error) {
        this.#sendPacket(PACKET.refused, encodeUint32(this.#node.newest ?? 0));
        throw error;
      }
    }
  }

  /** Discards remaining input: a client reads its rejection only after it has sent everything. */
  async end(): Promise<void> {
    this.#socket.end();
    const timer = setTimeout(() => this.#socket.destroy(), DRAIN_TIMEOUT_MS);
    await this.#incoming.discardUntilClosed().catch(() => undefined);
    clearTimeout(timer);
  }

  async #handlePacket(type: number, length: number): Promise<void> {
    const { newest = 0, committed } = this.#node;
    switch (type) {
      case PACKET.change:
        return this.#sendPacket(PACKET.acknowledged, encodeUint32(await this.#receiveAndAppendChange(length)));
      case PACKET.snapshot:
        return this.#sendPacket(PACKET.acknowledged, encodeUint32(await this.#receiveSnapshotAndResetLog(length)));
      case PACKET.rewind:
        // The plugin asks for this after a crash. A power cut may have undone a commit that a peer has seen.
        if ((await this.#incoming.read(length)).readUInt32BE() !== newest) throw new RangeError(DATABASE_BEHIND);
        return this.#sendPacket(PACKET.acknowledged, encodeUint32(newest));
      case PACKET.requestMetadata:
        return this.#sendPacket(
          PACKET.metadata,
          encodeUint32(1),
          encodeUint32(newest),
          encodeUint32(committed),
          Buffer.alloc(8),
        );
      case PACKET.restore:
        return this.#sendNewestDatabase();
      case PACKET.compact:
        // The node waits for this response, so the compaction runs in the background.
        void this.#node.maintenance.compact();
        return this.#sendPacket(PACKET.compacted, Buffer.from('{"started": true}'));
      default:
        throw new RangeError(`a packet of type ${type}`);
    }
  }

  async #receiveAndAppendChange(length: number): Promise<number> {
    if (length > MAX_FRAME_BYTES) throw new RangeError(`a change of ${length} bytes`);
    const version = (await this.#incoming.read(4)).readUInt32BE();
    const text = inflateSync(await this.#incoming.read(length - 4), { maxOutputLength: MAX_FRAME_BYTES }).toString();
    await this.#node.append(LEASE, version, packStatements(text.split('\0')));
    // Clears the flag that the node may have buffered writes locally: the reference `backup` plugin never does.
    if (this.#node.maySpool) this.#node.clearSpoolFlagIfCaughtUp(LEASE, version);
    return version;
  }

  async #receiveSnapshotAndResetLog(length: number): Promise<number> {
    this.#node.validateAndAdoptLease(LEASE);
    const version = (await this.#incoming.read(4)).readUInt32BE();
    try {
      const file = await open(this.#node.uploadPath, 'w', 0o600);
      const stored = file.createWriteStream({ flush: true });
      await pipeline(Readable.from(this.#incoming.readChunks(length - 4)), createInflate(), stored);
    } catch (error) {
      await rm(this.#node.uploadPath, { force: true });
      await this.#node.recordReachedVersion(version);
      throw error;
    }
    return this.#node.resetLogFromUploadedDatabase();
  }

  /** Sends the newest state as one snapshot. */
  async #sendNewestDatabase(): Promise<void> {
    if (this.#node.maySpool) throw new RangeError('only the spool of the node has its newest changes');
    const { state, file } = await this.#node.rebuildAndOpenDatabase();
    const chunks = await Array.fromAsync(file.createReadStream().pipe(createDeflate({ level: 1 })));
    this.#sendPacket(PACKET.snapshot, encodeUint32(state.version), ...chunks);
    this.#sendPacket(PACKET.done);
  }

  #sendPacket(type: number, ...payload: readonly Buffer[]): void {
    const header = Buffer.alloc(5);
    header[0] = type;
    header.writeUInt32BE(sumLengths(payload), 1);
    this.#socket.write(Buffer.concat([header, ...payload]));
  }
}
