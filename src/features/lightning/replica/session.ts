import type { TLSSocket } from 'node:tls';
import { LedgerholdError, messageOf } from '../../../core/errors.ts';
import { TargetAway, WriteRefused } from '../errors.ts';
import { pinOfPeer } from '../identity.ts';
import type { NodeReport } from '../ports.ts';
import { type Frame, Frames, frame, KIND, MOST, PROTOCOL, uint32 } from '../wire.ts';
import type { KeptNode } from './node.ts';
import { Transfer } from './transfer.ts';
import type { Writer, Writers } from './writers.ts';

/** Of a frame from someone who has not said yet who it is. */
const MOST_UNKNOWN = 1024;
/** Milliseconds between the signs of life that the other side gets while an answer takes long. */
const SIGN_OF_LIFE = 2_000;
/** Milliseconds until the other side has to have said who it is. */
const GREETING = 20_000;
/** Milliseconds after which a silent writer counts as gone, if another one comes. */
const SILENCE = 3_000;

export interface SessionPorts {
  /** The node of this name, if the key may speak for it. Throws `WriteRefused`. */
  nodeOf(name: string, pin: string | undefined): KeptNode;
  readonly writers: Writers;
}

/** One connection: answers its frames in order. */
export class Session implements Writer {
  readonly #socket: TLSSocket;
  readonly #ports: SessionPorts;
  readonly #frames = new Frames(() => (this.#node === undefined ? MOST_UNKNOWN : MOST));
  readonly #waiting: Frame[] = [];
  readonly #pulse: NodeJS.Timeout;
  #isBusy = false;
  #node: KeptNode | undefined;
  #transfer: Transfer | undefined;
  #lease = 0;
  #isDraining = false;
  #heard = 0;

  constructor(socket: TLSSocket, ports: SessionPorts) {
    this.#socket = socket;
    this.#ports = ports;
    this.#pulse = setInterval(() => this.#isBusy && socket.write(frame(KIND.wait)), SIGN_OF_LIFE);
    const stranger = setTimeout(() => this.#node === undefined && this.end(), GREETING);
    socket
      .setNoDelay(true)
      .on('data', (piece: Buffer) => this.#take(piece))
      .on('error', () => socket.destroy())
      .on('close', () => {
        clearInterval(this.#pulse);
        clearTimeout(stranger);
        ports.writers.forget(this);
        void this.#transfer?.close();
      });
  }

  /** Whether the other side still answers. */
  isAlive(): Promise<boolean> {
    const heard = this.#heard;
    this.#socket.write(frame(KIND.knock));
    return new Promise((resolve) => {
      const end = (isAlive: boolean) => {
        clearInterval(look);
        resolve(isAlive);
      };
      const until = performance.now() + SILENCE;
      const look = setInterval(() => {
        if (this.#socket.destroyed || performance.now() > until) end(false);
        else if (this.#heard > heard) end(true);
      }, 20);
    });
  }

  end(): void {
    this.#socket.destroy();
  }

  #take(piece: Buffer): void {
    try {
      for (const each of this.#frames.take(piece)) {
        this.#heard += 1;
        if (each.kind !== KIND.here) this.#waiting.push(each);
      }
    } catch {
      // It speaks another protocol.
      this.end();
    }
    if (!this.#isBusy) void this.#work();
  }

  async #work(): Promise<void> {
    this.#isBusy = true;
    for (let next = this.#waiting.shift(); next !== undefined; next = this.#waiting.shift())
      this.#socket.write(await this.#answer(next).catch(failure));
    this.#isBusy = false;
  }

  async #answer({ kind, body }: Frame): Promise<Buffer> {
    if (this.#node === undefined || this.#transfer === undefined) return this.#greet(kind, body);
    switch (kind) {
      case KIND.append:
        await this.#node.append(this.#lease, body.readUInt32BE(), body.subarray(4), this.#isDraining);
        return DONE;
      case KIND.newest: {
        const { newest } = this.#node;
        return frame(KIND.number, ...(newest === undefined ? [] : [uint32(newest)]));
      }
      case KIND.status: {
        const status = this.#node.status(this.#ports.writers.isConnected(this.#node));
        return frame(KIND.document, Buffer.from(JSON.stringify(status)));
      }
      case KIND.takeOver:
        return frame(KIND.number, uint32(await this.#node.takeOver(body.length > 0)));
      case KIND.allowSpool:
        this.#node.allowSpool(this.#lease);
        return DONE;
      case KIND.endSpool:
        this.#node.endSpool(this.#lease, body.readUInt32BE());
        return DONE;
      case KIND.report: {
        const report = JSON.parse(body.toString()) as NodeReport;
        await this.#node.report(this.#lease, report);
        this.#isDraining = report.isDraining === true;
        return DONE;
      }
      case KIND.rebuild:
        return this.#transfer.rebuild();
      case KIND.read:
        return this.#transfer.read(Number(body.readBigUInt64BE()));
      case KIND.upload:
        this.#node.admit(this.#lease);
        return this.#transfer.take(body);
      default:
        throw new TargetAway(`this replica does not know requests of kind ${kind}`, 'Update it.');
    }
  }

  async #greet(kind: number, body: Buffer): Promise<Buffer> {
    if (kind !== KIND.hello || body[0] !== PROTOCOL)
      throw new TargetAway(
        'this replica speaks another version of the protocol',
        'Install the same version on both sides.',
      );
    const node = this.#ports.nodeOf(body.toString('utf8', 5), pinOfPeer(this.#socket));
    const lease = body.readUInt32BE(1);
    if (lease > 0) {
      node.assertLease(lease);
      await this.#ports.writers.admit(this, node);
    }
    this.#lease = lease;
    this.#node = node;
    this.#transfer = new Transfer(node);
    return DONE;
  }
}

const DONE = frame(KIND.done);

function failure(error: unknown): Buffer {
  const kind = error instanceof WriteRefused ? KIND.refused : KIND.away;
  const remedy = error instanceof LedgerholdError ? error.remedy : 'Look at the replica’s log.';
  return frame(kind, Buffer.from(`${messageOf(error).replaceAll('\n', ' ')}\n${remedy}`));
}
