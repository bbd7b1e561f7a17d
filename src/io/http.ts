import type { Agent, IncomingMessage, RequestOptions, request } from 'node:http';
import { isNativeError } from 'node:util/types';
import { LedgerholdError } from '../core/errors.ts';
import {
  BodyTooLarge,
  EncodedBody,
  HostUnreachable,
  ProxyRefused,
  RedirectRefused,
  RequestTimedOut,
  TlsFailed,
} from './http-errors.ts';
import { checkedLookup, guardUrl, type Outbound, type Resolve, systemResolve } from './http-guard.ts';
import type { Proxy } from './proxy.ts';
import { wayOut } from './way-out.ts';

export interface HttpSettings {
  /** Limit until the connection is ready, including TLS. Default: 5,000. */
  readonly connectMs?: number;
  /** Limit for the whole call, including the body. Default: 30,000. */
  readonly totalMs?: number;
  /** Largest answer. Default: 4 MiB. */
  readonly maxBytes?: number;
  /** PEM of a certificate authority to trust instead of the machine's. */
  readonly ca?: string;
  readonly resolve?: Resolve;
  /** Default: the proxy of this process, if it has one. */
  readonly proxy?: Proxy | undefined;
  /** Reuses connections, but only for calls of this function. Default: each call has its own. */
  readonly keepAlive?: boolean;
  /** Most reused connections at once. Default: 4, because more would mostly wait for the same node. */
  readonly connections?: number;
}

export interface HttpCall {
  readonly method?: 'GET' | 'POST';
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  readonly signal?: AbortSignal;
  /** Name for errors, if origin and path may be secret. Default: origin and path. */
  readonly name?: string;
  /**
   * Takes the body of a 200 as it arrives, of any length; the answer then has none. Each piece is overwritten when the next one
   * is asked for. If this rejects, the call does.
   */
  readonly take?: (body: AsyncIterable<Uint8Array>) => Promise<void>;
}

export interface HttpAnswer {
  readonly status: number;
  /** Names in lower case. */
  readonly headers: ReadonlyMap<string, string>;
  /** If it is a secret, the caller must overwrite it after use. */
  readonly body: Buffer;
}

/**
 * Makes one call and resolves to the answer, with any status except 3xx. Never retries, follows redirects or
 * decompresses. Rejects with `OriginNotAllowed`, `AddressRefused`, `HostUnreachable`, `RequestTimedOut`, `TlsFailed`,
 * `RedirectRefused`, `BodyTooLarge`, `EncodedBody`, or the reason of `signal`. No error has a header, a query or a
 * body.
 */
export type Http = (url: string, call?: HttpCall) => Promise<HttpAnswer>;

export function guardedHttp(outbound: Outbound, settings: HttpSettings = {}): Http {
  const { connectMs = 5_000, totalMs = 30_000, maxBytes = 4 << 20, ca, resolve = systemResolve } = settings;
  const { keepAlive = false, connections = 4, proxy = wayOut()?.proxy } = settings;
  const agents = new Map<string, Agent>();
  return async (text, { method = 'GET', headers = {}, body, signal, name, take } = {}) => {
    const url = guardUrl(text, outbound);
    const where = name ?? `${url.origin}${url.pathname}`;
    const lookup = checkedLookup(outbound.origins.includes(url.origin), resolve);
    const deadline = deadlineOf(() => new RequestTimedOut(where, 'answer', totalMs), totalMs, signal);
    const options = {
      method,
      lookup,
      signal: deadline.signal,
      ...(ca !== undefined && { ca }),
      headers: { ...headers, 'accept-encoding': 'identity' },
      // A reused connection goes to an address that was checked, or to the proxy, which resolves names itself. The
      // guard has already checked the URL.
      agent:
        keepAlive || proxy !== undefined
          ? await agentFor(url.protocol, agents, { keepAlive, connections, proxy })
          : false,
    } as const;
    let answer: IncomingMessage | undefined;
    try {
      answer = await send(url, options, body, () => new RequestTimedOut(where, 'connect', connectMs), connectMs);
      return await read(answer, url, where, { maxBytes, ...(take && { take }) });
    } catch (error) {
      throw deadline.signal.aborted ? deadline.signal.reason : asOurError(error, where, proxy?.saidOf(url));
    } finally {
      deadline.clear();
      answer?.destroy();
    }
  };
}

/** An error takes longer to make than all else in a small call, because of its stack. */
type ErrorMaker = () => Error;

interface Client {
  readonly Agent: typeof Agent;
  readonly request: typeof request;
}

const clients = new Map<string, Promise<Client>>();

/** Not imported at the top: `node:http` loads much of Node, which takes a third of a Lambda's cold start. */
function clientFor(protocol: string): Promise<Client> {
  const known = clients.get(protocol);
  if (known !== undefined) return known;
  const client = protocol === 'https:' ? import('node:https') : import('node:http');
  clients.set(protocol, client);
  return client;
}

async function agentFor(
  protocol: string,
  agents: Map<string, Agent>,
  { keepAlive, connections, proxy }: Pick<HttpSettings, 'keepAlive' | 'connections' | 'proxy'>,
): Promise<Agent> {
  const known = agents.get(protocol);
  if (known !== undefined) return known;
  const { Agent } = await clientFor(protocol);
  const agent = new Agent({
    ...(keepAlive !== undefined && { keepAlive }),
    ...(connections !== undefined && { maxSockets: connections }),
    ...(proxy && { proxyEnv: proxy.variables }),
  });
  agents.set(protocol, agent);
  return agent;
}

/** Resolves when status and headers have arrived. */
async function send(
  url: URL,
  options: RequestOptions,
  body: string | undefined,
  tooSlow: ErrorMaker,
  connectMs: number,
): Promise<IncomingMessage> {
  const secure = url.protocol === 'https:';
  const { request } = await clientFor(url.protocol);
  const answered = Promise.withResolvers<IncomingMessage>();
  const call = request(url, options);
  const timer = setTimeout(() => call.destroy(tooSlow()), connectMs);
  const stop = () => clearTimeout(timer);
  call.once('socket', (socket) => {
    // A reused socket is connected already. It would collect one listener for each call.
    if (socket.connecting) socket.once(secure ? 'secureConnect' : 'connect', stop);
    else stop();
  });
  call.once('close', stop);
  call.once('response', answered.resolve);
  call.on('error', answered.reject);
  call.end(body);
  return answered.promise;
}

async function read(
  answer: IncomingMessage,
  url: URL,
  where: string,
  { maxBytes, take }: Pick<HttpCall, 'take'> & { readonly maxBytes: number },
): Promise<HttpAnswer> {
  const headers = new Map(Object.entries(answer.headers).map(([name, value]) => [name, String(value)]));
  const { statusCode: status = 0 } = answer;
  if (status >= 300 && status < 400) {
    const target = URL.parse(headers.get('location') ?? '', url.href)?.origin ?? 'nowhere';
    throw new RedirectRefused(where, status, target);
  }
  if ((headers.get('content-encoding') ?? 'identity') !== 'identity') throw new EncodedBody(where);
  if (take !== undefined && status === 200) {
    await take(overwritten(answer));
    return { status, headers, body: Buffer.alloc(0) };
  }
  return { status, headers, body: await bounded(answer, maxBytes, () => new BodyTooLarge(where, maxBytes)) };
}

/** The bytes may be a secret. */
async function* overwritten(source: AsyncIterable<Buffer>): AsyncGenerator<Uint8Array, void> {
  for await (const piece of source) {
    yield piece;
    piece.fill(0);
  }
}

/** Counts the received bytes, whatever `content-length` says. */
async function bounded(answer: IncomingMessage, limit: number, tooLarge: ErrorMaker): Promise<Buffer> {
  const pieces: Buffer[] = [];
  let size = 0;
  const ended = Promise.withResolvers<void>();
  // `for await` takes as long as the rest of a small call.
  answer.on('data', (piece: Buffer) => {
    pieces.push(piece);
    size += piece.length;
    if (size > limit) ended.reject(tooLarge());
  });
  answer.once('end', ended.resolve);
  answer.once('error', ended.reject);
  answer.once('close', () => {
    if (!answer.readableEnded) ended.reject(Object.assign(new Error('it was cut off'), { code: 'ECONNRESET' }));
  });
  try {
    await ended.promise;
    return Buffer.concat(pieces);
  } finally {
    // The bytes may be a secret.
    for (const piece of pieces) piece.fill(0);
  }
}

/** Not `AbortSignal.any` with a timeout signal: if that is garbage-collected, it never fires. */
function deadlineOf(reason: ErrorMaker, milliseconds: number, signal: AbortSignal | undefined) {
  const controller = new AbortController();
  const timer = setTimeout(() => controller.abort(reason()), milliseconds);
  const forward = () => controller.abort(signal?.reason);
  if (signal?.aborted === true) forward();
  signal?.addEventListener('abort', forward, { once: true });
  const clear = () => {
    clearTimeout(timer);
    signal?.removeEventListener('abort', forward);
  };
  return { signal: controller.signal, clear };
}

const TLS_CODES = /^(?:ERR_TLS|ERR_SSL|EPROTO|CERT_|DEPTH_ZERO|SELF_SIGNED|UNABLE_TO_|INVALID_CA)/;

function asOurError(error: unknown, where: string, by = ''): unknown {
  if (error instanceof LedgerholdError || !isNativeError(error)) return error;
  // Without the cause, because a parser's error has bytes of the answer.
  if (error.name === 'HTTPParserError') return new HostUnreachable(where, 'its answer is not HTTP');
  const code = codeOf(error);
  if (code === undefined) return error;
  // Without the cause, because its message has the proxy's password.
  if (code === 'ERR_PROXY_TUNNEL')
    return new ProxyRefused(where, by, /\d{3}(?= [^:]*$)/.exec(error.message)?.[0] ?? code);
  if (TLS_CODES.test(code)) return new TlsFailed(where, code, { cause: error });
  return new HostUnreachable(where, `${code}${by === '' ? '' : `,${by}`}`, { cause: error });
}

/** If several addresses failed, returns the code of the first. */
function codeOf(error: Error): string | undefined {
  if ('code' in error && typeof error.code === 'string') return error.code;
  const [first] = 'errors' in error && Array.isArray(error.errors) ? error.errors : [];
  return isNativeError(first) ? codeOf(first) : undefined;
}
