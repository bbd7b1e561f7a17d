import type { TLSSocket } from 'node:tls';
import { getErrorMessage, LedgerholdError } from '#core/errors.ts';
import { detachChunkBuffer } from '#io/streams/chunks.ts';
import { collectV8NewSpace } from '#io/system/new-space.ts';
import { TargetAway, WriteRefused } from '../errors.ts';
import { getPeerPin } from '../identity.ts';
import type { NodeReport } from '../ports.ts';
import { encodeFrame, encodeUint32, type Frame, FrameDecoder, KIND, MAX_FRAME_BYTES, PROTOCOL } from '../wire.ts';
import type { ReplicatedNode } from './node.ts';
import { Transfer } from './transfer.ts';
import type { Writer, Writers } from './writers.ts';

/** Frame size limit for a client that has not yet authenticated. */
const MAX_HANDSHAKE_FRAME_BYTES = 1024;
/** Interval of the heartbeats that the client gets while a request takes long. */
const HEARTBEAT_INTERVAL_MS = 2_000;
/** How long a client has to identify itself. */
const HANDSHAKE_TIMEOUT_MS = 20_000;
/** How long the current writer has to answer a ping when another writer connects. */
const PING_TIMEOUT_MS = 3_000;
/** A machine that loses its power closes nothing. Ten unanswered probes, a second apart, then end its connection. */
const KEEP_ALIVE_MS = 10_000;
const LARGE_WRITE_BYTES = 1024 * 1024;
/** A socket's chunks can share their buffers, and then only the garbage collector frees those of a large frame. */
const COLLECT_AFTER_BYTES = 4 * 1024 * 1024;

export interface SessionPorts {
  /** Returns the named node if the key with this pin is authorized for it. Throws `WriteRefused` otherwise. */
  authorizeNode(name: string, pin: string | undefined): ReplicatedNode;
  readonly writers: Writers;
}

/** One connection: answers its frames in order. */
export class WriterSession implements Writer {
  readonly #socket: TLSSocket;
  readonly #ports: SessionPorts;
  readonly #frames = new FrameDecoder(() => (this.#node === undefined ? MAX_HANDSHAKE_FRAME_BYTES : MAX_FRAME_BYTES));
  readonly #waiting: Frame[] = [];
  readonly #heartbeat: NodeJS.Timeout;
  #isBusy = false;
  #node: ReplicatedNode | undefined;
  #transfer: Transfer | undefined;
  #lease = 0;
  #isDraining = false;
  #framesReceived = 0;
  /** Received since the last complete frame or garbage collection. */
  #uncollectedBytes = 0;

  constructor(socket: TLSSocket, ports: SessionPorts) {
    this.#socket = socket;
    this.#ports = ports;
    this.#heartbeat = setInterval(() => this.#isBusy && socket.write(encodeFrame(KIND.wait)), HEARTBEAT_INTERVAL_MS);
    const handshakeTimer = setTimeout(() => this.#node === undefined && this.end(), HANDSHAKE_TIMEOUT_MS);
    socket
      .setNoDelay(true)
      .setKeepAlive(true, KEEP_ALIVE_MS)
      .on('data', (chunk: Buffer) => this.#onData(chunk))
      .on('error', () => socket.destroy())
      .on('close', () => {
        clearInterval(this.#heartbeat);
        clearTimeout(handshakeTimer);
        ports.writers.remove(this);
        void this.#transfer?.close();
      });
  }

  /** Pings the client, and resolves to whether it answers in time. */
  isAlive(): Promise<boolean> {
    const receivedBefore = this.#framesReceived;
    this.#socket.write(encodeFrame(KIND.ping));
    return new Promise((resolve) => {
      const settle = (isAlive: boolean) => {
        clearInterval(pollTimer);
        resolve(isAlive);
      };
      const deadline = performance.now() + PING_TIMEOUT_MS;
      const pollTimer = setInterval(() => {
        if (this.#socket.destroyed || performance.now() > deadline) settle(false);
        else if (this.#framesReceived > receivedBefore) settle(true);
      }, 20);
    });
  }

  end(): void {
    this.#socket.destroy();
  }

  #onData(chunk: Buffer): void {
    this.#uncollectedBytes += chunk.length;
    if (this.#uncollectedBytes > COLLECT_AFTER_BYTES) {
      this.#uncollectedBytes = 0;
      collectV8NewSpace();
    }
    try {
      for (const each of this.#frames.decode(chunk)) {
        this.#framesReceived += 1;
        this.#uncollectedBytes = 0;
        if (each.kind !== KIND.pong) this.#waiting.push(each);
      }
    } catch {
      // Closes the connection, because a frame that cannot be decoded means that the client speaks another protocol.
      this.end();
    }
    if (!this.#isBusy) void this.#answerWaitingFrames();
  }

  async #answerWaitingFrames(): Promise<void> {
    this.#isBusy = true;
    for (let next = this.#waiting.shift(); next !== undefined; next = this.#waiting.shift())
      this.#socket.write(await this.#handleFrame(next).catch(encodeErrorFrame));
    this.#isBusy = false;
  }

  async #handleFrame({ kind, body }: Frame): Promise<Buffer> {
    if (this.#node === undefined || this.#transfer === undefined) return this.#handleHello(kind, body);
    switch (kind) {
      case KIND.append:
        await this.#node.append(this.#lease, body.readUInt32BE(), body.subarray(4), this.#isDraining);
        // The log has its own copy, and a large write starts a compaction, which needs the room.
        if (body.length > LARGE_WRITE_BYTES) detachChunkBuffer(body);
        return DONE;
      case KIND.newest: {
        const { newest } = this.#node;
        return encodeFrame(KIND.number, ...(newest === undefined ? [] : [encodeUint32(newest)]));
      }
      case KIND.status: {
        const status = this.#node.status(this.#ports.writers.isConnected(this.#node));
        return encodeFrame(KIND.document, Buffer.from(JSON.stringify(status)));
      }
      case KIND.takeOver:
        this.#lease = await this.#node.raiseLeaseForRestore(body.length > 0);
        return encodeFrame(KIND.number, encodeUint32(this.#lease));
      case KIND.allowSpool:
        this.#node.setSpoolFlag(this.#lease, body.toString());
        return DONE;
      case KIND.endSpool:
        this.#node.clearSpoolFlagIfCaughtUp(this.#lease, body.readUInt32BE());
        return DONE;
      case KIND.report: {
        const report = JSON.parse(body.toString()) as NodeReport;
        await this.#node.applyNodeReport(this.#lease, report);
        this.#isDraining = report.isDraining === true;
        return DONE;
      }
      case KIND.rebuild:
        return this.#transfer.rebuildDatabaseForDownload();
      case KIND.read:
        return this.#transfer.readDownloadChunkFrame(Number(body.readBigUInt64BE()));
      case KIND.upload:
        this.#node.validateAndAdoptLease(this.#lease);
        return this.#transfer.storeChunkOrFinishUpload(body);
      default:
        throw new TargetAway(`this replica does not know requests of kind ${kind}`, 'Update the replica.');
    }
  }

  async #handleHello(kind: number, body: Buffer): Promise<Buffer> {
    if (kind !== KIND.hello || body[0] !== PROTOCOL)
      throw new TargetAway(
        'this replica speaks another version of the protocol',
        'Install the same version on both sides.',
      );
    const node = this.#ports.authorizeNode(body.toString('utf8', 5), getPeerPin(this.#socket));
    const lease = body.readUInt32BE(1);
    if (lease > 0) {
      node.assertLeaseNotSuperseded(lease);
      await this.#ports.writers.registerAsOnlyWriter(this, node);
    }
    this.#lease = lease;
    this.#node = node;
    this.#transfer = new Transfer(node);
    return DONE;
  }
}

const DONE = encodeFrame(KIND.done);

function encodeErrorFrame(error: unknown): Buffer {
  const kind = error instanceof WriteRefused ? KIND.refused : KIND.unavailable;
  const remedy = error instanceof LedgerholdError ? error.remedy : 'Look at the replica’s log.';
  return encodeFrame(kind, Buffer.from(`${getErrorMessage(error).replaceAll('\n', ' ')}\n${remedy}`));
}
