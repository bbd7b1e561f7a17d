import type { TLSSocket } from 'node:tls';
import { getErrorMessage } from '#core/errors.ts';
import { TargetAway, WriteRefused } from './errors.ts';
import { encodeFrame, type Frame, FrameDecoder, KIND } from './wire.ts';

interface PendingRequest {
  readonly kind: number;
  resolve(body: Buffer): void;
  reject(error: Error): void;
}

/** A request/response channel to a replica. Each request gets one response, in order. */
export class RequestChannel {
  /** Rejects with `TargetAway` if there is no connection. */
  readonly opened: Promise<void>;
  readonly ended: Promise<void>;
  readonly #socket: TLSSocket;
  readonly #name: string;
  readonly #frames = new FrameDecoder();
  readonly #pending: PendingRequest[] = [];
  /** What the socket has not been given yet: TLS would keep an encrypted copy of all of it. */
  readonly #unsent: Buffer[] = [];
  #closeError: TargetAway | undefined;

  /** `name` is used in messages. A replica that is silent for `timeoutMs` counts as unreachable. */
  constructor(socket: TLSSocket, name: string, timeoutMs: number) {
    this.#socket = socket;
    this.#name = name;
    socket.setNoDelay(true).setKeepAlive(true, timeoutMs).setTimeout(timeoutMs);
    this.opened = new Promise((resolve, reject) => {
      socket
        .once('secureConnect', resolve)
        .once('close', () => reject(this.destroyAndRejectPending('has closed the connection')));
    });
    this.opened.catch(() => undefined);
    this.ended = new Promise((resolve) => socket.once('close', () => resolve()));
    socket
      .on('data', (chunk: Buffer) => this.#onData(chunk))
      .on('drain', () => this.#send([]))
      .on('error', (error) => this.destroyAndRejectPending(`cannot be reached: ${getErrorMessage(error)}`))
      .on('timeout', () => {
        if (this.#pending.length > 0 || socket.connecting)
          this.destroyAndRejectPending(`has not answered for ${timeoutMs / 1000} s`);
      })
      .once('close', () => this.destroyAndRejectPending('has closed the connection'));
  }

  /** Sends a request and resolves to the body of the response, which must be of the given `kind`. */
  request(request: Buffer | readonly Buffer[], expectedResponseKind: number): Promise<Buffer> {
    return new Promise((resolve, reject) => {
      if (this.#closeError !== undefined) return reject(this.#closeError);
      this.#pending.push({ kind: expectedResponseKind, resolve, reject });
      this.#send(Buffer.isBuffer(request) ? [request] : request);
    });
  }

  /** Destroys the connection and rejects all pending requests. Returns the error so that the caller can throw it. */
  destroyAndRejectPending(reason: string): TargetAway {
    this.#closeError ??= new TargetAway(`${this.#name} ${reason}`, 'Start the replica, or check the network to it.');
    this.#socket.destroy();
    for (const { reject } of this.#pending.splice(0)) reject(this.#closeError);
    return this.#closeError;
  }

  async close(): Promise<void> {
    this.#closeError ??= new TargetAway(`the connection to ${this.#name} is closed`, 'Connect again.');
    this.#socket.end();
    await this.ended;
  }

  #send(slices: readonly Buffer[]): void {
    this.#unsent.push(...slices);
    while (this.#unsent.length > 0 && this.#socket.writable && !this.#socket.writableNeedDrain)
      this.#socket.write(this.#unsent.shift() as Buffer);
  }

  #onData(chunk: Buffer): void {
    try {
      for (const frame of this.#frames.decode(chunk)) this.#onFrame(frame);
    } catch (error) {
      this.destroyAndRejectPending(`does not speak this protocol: ${getErrorMessage(error)}`);
    }
  }

  #onFrame({ kind, body }: Frame): void {
    if (kind === KIND.wait) return;
    if (kind === KIND.ping) {
      this.#send([encodeFrame(KIND.pong)]);
      return;
    }
    const request = this.#pending.shift();
    if (request === undefined) throw new RangeError('a response without a request');
    if (kind === request.kind) return request.resolve(body);
    const [message = '', remedy = ''] = body.toString().split('\n');
    if (kind === KIND.refused) return request.reject(new WriteRefused(message, remedy));
    if (kind === KIND.unavailable) return request.reject(new TargetAway(message, remedy));
    this.#pending.unshift(request);
    throw new RangeError(`an answer of kind ${kind}`);
  }
}
