import type { IncomingMessage, RequestOptions } from 'node:http';
import type { LookupFunction } from 'node:net';
import { isNativeError } from 'node:util/types';
import { getErrorCode, LedgerholdError } from '#core/errors.ts';
import { MAX_HTTP_RESPONSE_BYTES } from '#core/parsing/input-limits.ts';
import { memoize } from '../async/memoize.ts';
import {
  BodyTooLarge,
  EncodedBody,
  HostUnreachable,
  ProxyRefused,
  RedirectRefused,
  RequestTimedOut,
  TlsFailed,
} from './http-errors.ts';
import {
  createGuardedLookup,
  type OutboundAllowlist,
  parseAllowedUrl,
  type Resolve,
  resolveWithSystemDns,
} from './http-guard.ts';
import { getProcessProxy } from './process-proxy.ts';
import type { Proxy } from './proxy.ts';

export interface HttpSettings {
  /** Limit from the look-up's answer until the connection is ready, including TLS. Default: 5,000. */
  readonly connectMs?: number;
  /** Limit for the whole call, including the body. Default: 30,000. */
  readonly totalMs?: number;
  /** Size limit of the response body. Default: 4 MiB. */
  readonly maxBytes?: number;
  /** PEM of a certificate authority to trust instead of the machine's. */
  readonly ca?: string;
  readonly resolve?: Resolve;
  /** Default: the proxy of this process, if it has one. */
  readonly proxy?: Proxy | undefined;
  /** Reuses connections, but only within this client. Default: a new connection for each call. */
  readonly keepAlive?: boolean;
  /** Maximum number of pooled connections. Default: 4, because more would mostly wait for the same node. */
  readonly connections?: number;
}

export interface HttpCall {
  readonly method?: 'GET' | 'POST' | 'PATCH';
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  readonly signal?: AbortSignal;
  /** Name for errors, if origin and path may be secret. Default: origin and path. */
  readonly name?: string;
  /**
   * Streams the body of a 200 response, without a size limit; the returned body is then empty. Each chunk is zeroed
   * when the next one is requested. If this function rejects, so does the call.
   */
  readonly consumeBody?: (body: AsyncIterable<Uint8Array>) => Promise<void>;
}

export interface HttpResponse {
  readonly status: number;
  /** Names in lower case. */
  readonly headers: ReadonlyMap<string, string>;
  /** If the body holds a secret, the caller must zero it after use. */
  readonly body: Buffer;
}

/**
 * Makes one call and resolves to the response, with any status except 3xx. Never retries, follows redirects or
 * decompresses. Rejects with `OriginNotAllowed`, `AddressRefused`, `HostUnreachable`, `RequestTimedOut`, `TlsFailed`,
 * `RedirectRefused`, `BodyTooLarge`, `EncodedBody`, or the reason of `signal`. No error has a header, a query or a
 * body.
 */
export type Http = (url: string, call?: HttpCall) => Promise<HttpResponse>;

export function createGuardedHttp(outbound: OutboundAllowlist, settings: HttpSettings = {}): Http {
  const {
    connectMs = 5_000,
    totalMs = 30_000,
    maxBytes = MAX_HTTP_RESPONSE_BYTES,
    ca,
    resolve = resolveWithSystemDns,
  } = settings;
  const { keepAlive = false, connections = 4, proxy = getProcessProxy()?.proxy } = settings;
  const getAgent = memoize((protocol: string) => {
    const { Agent } = loadHttpModule(protocol);
    return new Agent({ keepAlive, maxSockets: connections, ...(proxy && { proxyEnv: proxy.variables }) });
  });
  return async (text, { method = 'GET', headers = {}, body, signal, name, consumeBody } = {}) => {
    const url = parseAllowedUrl(text, outbound);
    const endpointLabel = name ?? `${url.origin}${url.pathname}`;
    const lookup = createGuardedLookup(outbound.origins.includes(url.origin), resolve);
    const deadline = createTimeoutAbortSignal(endpointLabel, totalMs, signal);
    const options = {
      method,
      lookup,
      signal: deadline.signal,
      ...(ca !== undefined && { ca }),
      headers: { ...headers, 'accept-encoding': 'identity' },
      // A reused connection goes to an address that was checked, or to the proxy, which resolves names itself. The
      // guard has already checked the URL.
      agent: keepAlive || proxy !== undefined ? getAgent(url.protocol) : false,
    } as const;
    let response: IncomingMessage | undefined;
    try {
      response = await sendRequest(url, options, body, endpointLabel, connectMs, deadline.noteConnected);
      return await readResponse(response, url, endpointLabel, { maxBytes, ...(consumeBody && { consumeBody }) });
    } catch (error) {
      throw deadline.signal.aborted
        ? deadline.signal.reason
        : toHttpError(error, endpointLabel, proxy?.describeRoute(url));
    } finally {
      deadline.clear();
      response?.destroy();
    }
  };
}

/** An import of `node:http` would also load `fetch`, which takes a third of a Lambda's cold start. */
const loadHttpModule = (protocol: string) =>
  process.getBuiltinModule(protocol === 'https:' ? 'node:https' : 'node:http');

/** Resolves when status and headers have arrived. */
async function sendRequest(
  url: URL,
  options: RequestOptions & { readonly lookup: LookupFunction },
  body: string | undefined,
  endpointLabel: string,
  connectMs: number,
  onConnected: () => void,
): Promise<IncomingMessage> {
  const secure = url.protocol === 'https:';
  const { request } = loadHttpModule(url.protocol);
  const responded = Promise.withResolvers<IncomingMessage>();

  // glibc waits five seconds for a name server that is down, so only the limit of the whole call covers the look-up.
  let isLookingUp = false;
  const lookup: LookupFunction = (hostname, lookupOptions, callback) => {
    isLookingUp = true;
    options.lookup(hostname, lookupOptions, (...answer) => {
      isLookingUp = false;
      timer.refresh();
      callback(...answer);
    });
  };

  const call = request(url, { ...options, lookup });
  const timer = setTimeout(() => {
    if (!isLookingUp) call.destroy(new RequestTimedOut(endpointLabel, 'connect', connectMs));
  }, connectMs);
  const clearConnectTimer = () => clearTimeout(timer);
  const noteConnected = () => {
    clearConnectTimer();
    onConnected();
  };
  call.once('socket', (socket) => {
    // A reused socket is connected already. It would collect one listener for each call.
    if (socket.connecting) socket.once(secure ? 'secureConnect' : 'connect', noteConnected);
    else noteConnected();
  });
  call.once('close', clearConnectTimer);
  call.once('response', responded.resolve);
  call.on('error', responded.reject);
  call.end(body);
  return responded.promise;
}

async function readResponse(
  response: IncomingMessage,
  url: URL,
  endpointLabel: string,
  { maxBytes, consumeBody }: Pick<HttpCall, 'consumeBody'> & { readonly maxBytes: number },
): Promise<HttpResponse> {
  const headers = new Map(Object.entries(response.headers).map(([name, value]) => [name, String(value)]));
  const { statusCode: status = 0 } = response;
  if (status >= 300 && status < 400) {
    const target = URL.parse(headers.get('location') ?? '', url.href)?.origin ?? 'nowhere';
    throw new RedirectRefused(endpointLabel, status, target);
  }
  if ((headers.get('content-encoding') ?? 'identity') !== 'identity') throw new EncodedBody(endpointLabel);
  if (consumeBody !== undefined && status === 200) {
    await consumeBody(zeroChunksAfterUse(response));
    return { status, headers, body: Buffer.alloc(0) };
  }
  return { status, headers, body: await readBoundedBody(response, maxBytes, endpointLabel) };
}

/** Zeroes each chunk once the reader has consumed it, because the body may be a secret. */
async function* zeroChunksAfterUse(source: AsyncIterable<Buffer>): AsyncGenerator<Uint8Array, void> {
  for await (const chunk of source) {
    yield chunk;
    chunk.fill(0);
  }
}

/** Counts the received bytes, whatever `content-length` says. */
async function readBoundedBody(response: IncomingMessage, maxBytes: number, endpointLabel: string): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let size = 0;
  const ended = Promise.withResolvers<void>();
  // Uses `data` events, because `for await` on the response would double the time of a small request.
  response.on('data', (chunk: Buffer) => {
    chunks.push(chunk);
    size += chunk.length;
    if (size > maxBytes) ended.reject(new BodyTooLarge(endpointLabel, maxBytes));
  });
  response.once('end', ended.resolve);
  response.once('error', ended.reject);
  response.once('close', () => {
    if (!response.readableEnded) ended.reject(Object.assign(new Error('it was cut off'), { code: 'ECONNRESET' }));
  });
  try {
    await ended.promise;
    return Buffer.concat(chunks);
  } finally {
    // The bytes may be a secret.
    for (const chunk of chunks) chunk.fill(0);
  }
}

/** Avoids `AbortSignal.any` with a timeout signal, because a garbage-collected timeout signal never fires. */
function createTimeoutAbortSignal(endpointLabel: string, totalMs: number, signal: AbortSignal | undefined) {
  const controller = new AbortController();
  let phase: RequestTimedOut['phase'] = 'connect';
  // Errors are created lazily: capturing a stack trace takes longer than the rest of a small call.
  const timer = setTimeout(() => controller.abort(new RequestTimedOut(endpointLabel, phase, totalMs)), totalMs);
  const forwardAbort = () => controller.abort(signal?.reason);
  if (signal?.aborted === true) forwardAbort();
  signal?.addEventListener('abort', forwardAbort, { once: true });
  const cleanUp = () => {
    clearTimeout(timer);
    signal?.removeEventListener('abort', forwardAbort);
  };
  const noteConnected = () => {
    phase = 'answer';
  };
  return { signal: controller.signal, clear: cleanUp, noteConnected };
}

const TLS_CODES = /^(?:ERR_TLS|ERR_SSL|EPROTO|CERT_|DEPTH_ZERO|SELF_SIGNED|UNABLE_TO_|INVALID_CA)/;

function toHttpError(error: unknown, endpointLabel: string, proxyMessageSuffix = ''): unknown {
  if (error instanceof LedgerholdError || !isNativeError(error)) return error;
  // Omit the cause, because a parser error contains bytes of the response.
  if (error.name === 'HTTPParserError') return new HostUnreachable(endpointLabel, 'its answer is not HTTP');
  const code = findFirstErrorCode(error);
  if (code === undefined) return error;
  // Without the cause, because its message has the proxy's password.
  if (code === 'ERR_PROXY_TUNNEL')
    return new ProxyRefused(endpointLabel, proxyMessageSuffix, /\d{3}(?= [^:]*$)/.exec(error.message)?.[0] ?? code);
  if (TLS_CODES.test(code)) return new TlsFailed(endpointLabel, code, { cause: error });
  return new HostUnreachable(endpointLabel, `${code}${proxyMessageSuffix === '' ? '' : `,${proxyMessageSuffix}`}`, {
    cause: error,
  });
}

/** If several addresses failed, returns the code of the first. */
function findFirstErrorCode(error: Error): string | undefined {
  const [first] = 'errors' in error && Array.isArray(error.errors) ? error.errors : [];
  return getErrorCode(error) ?? (isNativeError(first) ? findFirstErrorCode(first) : undefined);
}
