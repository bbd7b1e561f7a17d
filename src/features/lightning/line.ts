import type { TLSSocket } from 'node:tls';
import { messageOf } from '../../core/errors.ts';
import { TargetAway, WriteRefused } from './errors.ts';
import { type Frame, Frames, frame, KIND } from './wire.ts';

interface Question {
  readonly kind: number;
  resolve(body: Buffer): void;
  reject(error: Error): void;
}

/** Questions to a replica, each with one answer, in order. */
export class Line {
  /** Rejects with `TargetAway` if there is no connection. */
  readonly opened: Promise<void>;
  readonly ended: Promise<void>;
  readonly #socket: TLSSocket;
  readonly #name: string;
  readonly #frames = new Frames();
  readonly #asked: Question[] = [];
  #over: TargetAway | undefined;

  /** `name` is for messages. A replica that is silent for `patience` milliseconds counts as away. */
  constructor(socket: TLSSocket, name: string, patience: number) {
    this.#socket = socket;
    this.#name = name;
    socket.setNoDelay(true).setKeepAlive(true, patience).setTimeout(patience);
    this.opened = new Promise((resolve, reject) => {
      socket.once('secureConnect', resolve).once('close', () => reject(this.end('has closed the connection')));
    });
    this.opened.catch(() => undefined);
    this.ended = new Promise((resolve) => socket.once('close', () => resolve()));
    socket
      .on('data', (piece: Buffer) => this.#take(piece))
      .on('error', (error) => this.end(`cannot be reached: ${messageOf(error)}`))
      .on('timeout', () => {
        if (this.#asked.length > 0 || socket.connecting) this.end(`has not answered for ${patience / 1000} s`);
      })
      .once('close', () => this.end('has closed the connection'));
  }

  /** Resolves to the answer's body, which has to be of this kind. */
  ask(question: Buffer, kind: number): Promise<Buffer> {
    return new Promise((resolve, reject) => {
      if (this.#over !== undefined) return reject(this.#over);
      this.#asked.push({ kind, resolve, reject });
      this.#socket.write(question);
    });
  }

  /** Ends the connection and every open question. Returns the error for whoever wants to throw it. */
  end(why: string): TargetAway {
    this.#over ??= new TargetAway(`${this.#name} ${why}`, 'Check that it runs and can be reached from here.');
    this.#socket.destroy();
    for (const { reject } of this.#asked.splice(0)) reject(this.#over);
    return this.#over;
  }

  async close(): Promise<void> {
    this.#over ??= new TargetAway(`the connection to ${this.#name} is closed`, 'Connect again.');
    this.#socket.end();
    await this.ended;
  }

  #take(piece: Buffer): void {
    try {
      for (const frame of this.#frames.take(piece)) this.#answer(frame);
    } catch (error) {
      this.end(`does not speak this protocol: ${messageOf(error)}`);
    }
  }

  #answer({ kind, body }: Frame): void {
    if (kind === KIND.wait) return;
    if (kind === KIND.knock) {
      this.#socket.write(frame(KIND.here));
      return;
    }
    const question = this.#asked.shift();
    if (question === undefined) throw new RangeError('an answer that nobody asked for');
    if (kind === question.kind) return question.resolve(body);
    const [message = '', remedy = ''] = body.toString().split('\n');
    if (kind === KIND.refused) return question.reject(new WriteRefused(message, remedy));
    if (kind === KIND.away) return question.reject(new TargetAway(message, remedy));
    this.#asked.unshift(question);
    throw new RangeError(`an answer of kind ${kind}`);
  }
}
