/** Lets a test fail one outside call of a command. Import this file first, and the product only afterwards. */

import { AsyncLocalStorage } from 'node:async_hooks';
import { Socket } from 'node:net';
import { jest } from '@jest/globals';
import { VaultUnavailable } from '#core/vault.ts';
import * as reads from '#local/folder/folder-read.ts';

/** A read of a folder vault, or a login, query or request on a connection. `nth` counts the calls with that name. */
export interface OutsideCall {
  readonly name: string;
  readonly nth: number;
  /** Of a connection. */
  readonly port?: number | undefined;
}

export interface Failure extends OutsideCall {
  /** Whether the later calls with that name fail too. */
  readonly isLasting: boolean;
}

/** Tells the command's connections from those of a load that runs beside it. */
const inCommand = new AsyncLocalStorage<true>();

let watch: { readonly calls: OutsideCall[]; readonly failure: Failure | undefined; failed: number } | undefined;

function shouldFail(name: string, port?: number): boolean {
  if (watch === undefined) return false;

  const { calls, failure } = watch;
  const nth = calls.filter((each) => each.name === name).length + 1;
  calls.push({ name, nth, port });

  const fails = name === failure?.name && (failure.isLasting ? nth >= failure.nth : nth === failure.nth);
  if (fails) watch.failed += 1;
  return fails;
}

function callVault(operation: string, { root }: { readonly root: string }, key: string): void {
  const name = `${operation} ${root.split('/').at(-1)}/${key}`;
  if (shouldFail(name)) throw new VaultUnavailable(`${root}: input/output error`, 'Check the disk.');
}

const failingReads: Pick<typeof reads, 'readObject' | 'listObjects' | 'statObject'> = {
  async *readObject(tree, key, ...rest) {
    callVault('read', tree, key);
    yield* reads.readObject(tree, key, ...rest);
  },
  async *listObjects(tree, prefix, startAfter) {
    callVault('list', tree, prefix);
    yield* reads.listObjects(tree, prefix, startAfter);
  },
  async statObject(tree, key) {
    callVault('stat', tree, key);
    return reads.statObject(tree, key);
  },
};
jest.unstable_mockModule('#local/folder/folder-read.ts', () => ({ ...reads, ...failingReads }));

/** Undefined for a write that is no call of its own, such as a step of a login. */
function nameRequest(chunk: unknown): string | undefined {
  const text = Buffer.from(chunk as string).toString('latin1');
  if (/^[A-Z]+ \S+ HTTP/.test(text)) return text.split(/[ ?]/, 2).join(' ');
  const [, database] = text.split('\0database\0');
  if (database !== undefined) return `login ${database.split('\0')[0]}`;

  // A query of PostgreSQL, or the body of a request.
  const isCall = /^[QP]\0|^[{[]|^Action=/.test(text);
  return isCall ? text.replace(/[^a-z]+/gi, ' ').slice(0, 120) : undefined;
}

/** Runs `work`, and lists its outside calls. A connection is refused, or reset at a call. `failed` counts the failed calls. */
export async function watchOutsideCalls<T>(work: () => Promise<T>, failure?: Failure) {
  const own = { calls: [], failure, failed: 0 };
  const { write, connect } = Socket.prototype;

  // The fakes' servers run in this process too. Their sockets have a `server`, and pipes have no address.
  const isClient = (socket: Socket) =>
    !Reflect.get(socket, 'server') && (socket.connecting || socket.remotePort !== undefined);
  Socket.prototype.write = function (this: Socket, ...args: unknown[]): boolean {
    const name = inCommand.getStore() && isClient(this) ? nameRequest(args[0]) : undefined;
    if (name === undefined || !shouldFail(name)) return Reflect.apply(write, this, args);

    this.destroy(Object.assign(new Error('read ECONNRESET'), { code: 'ECONNRESET' }));
    return false;
  };

  Socket.prototype.connect = function (this: Socket, ...args: unknown[]): Socket {
    const [target] = args.flat() as (number | { readonly port?: number | string })[];
    const port = Number(typeof target === 'object' ? target.port : target);
    if (!inCommand.getStore() || !shouldFail('connect', port)) return Reflect.apply(connect, this, args);

    const refusal = Object.assign(new Error('connect ECONNREFUSED 127.0.0.1'), { code: 'ECONNREFUSED' });
    Reflect.set(this, 'connecting', true);
    setImmediate(() => this.destroy(refusal));
    return this;
  };

  watch = own;
  try {
    const result = await inCommand.run(true, work);
    return { result, calls: own.calls as readonly OutsideCall[], failed: own.failed };
  } finally {
    watch = undefined;
    Reflect.deleteProperty(Socket.prototype, 'write');
    Socket.prototype.connect = connect;
  }
}
