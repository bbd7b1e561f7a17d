import { AsyncLocalStorage } from 'node:async_hooks';
import { getErrorMessage } from '#core/errors.ts';
import { formatSeconds } from '#core/time/format-seconds.ts';
import { getRetrySecondsLeft, withRetryLimits } from './retry-limits.ts';

/** Ten minutes of outage, and time for the server to come up. */
export const MAX_OUTAGE_SECONDS = 900;
const MAX_PAUSE_MS = 10_000;
const NOTICE_EVERY_MS = 60_000;
/** A request that takes longer may be the start of an outage. After an abort, none is given longer. */
const SLOW_REQUEST_MS = 10_000;

export interface OutageOptions {
  /** Ends every wait. */
  readonly signal: AbortSignal;
  readonly warn: (message: string) => void;
}

interface PendingRequest {
  readonly startedAt: number;
  readonly limitTime: () => void;
}

interface Transfer extends OutageOptions {
  /** The servers that have answered, with the time of the last notice of an outage. Only they are waited for. */
  readonly servers: Map<string, number | undefined>;
  readonly pending: Set<PendingRequest>;
  waitedAt?: number;
  slowDownNoticeAt?: number;
  hasAbandonedRequest?: boolean;
}

/** Follows the calls and not the vault, because `serve` checks and transfers through the same one. */
const current = new AsyncLocalStorage<Transfer | 'check'>();

function findTransfer(): Transfer | undefined {
  const store = current.getStore();
  return store === 'check' ? undefined : store;
}

export const isInTransfer = (): boolean => findTransfer() !== undefined;

/**
 * Runs a long transfer, whose requests wait for a server that has answered and then goes away. A server that has never
 * answered fails at once: its address may be wrong, and no work is lost.
 */
export async function withOutageWaits<T>({ signal, warn }: OutageOptions, work: () => Promise<T>): Promise<T> {
  if (current.getStore() === 'check') return work();
  const transfer: Transfer = { signal, warn, servers: findTransfer()?.servers ?? new Map(), pending: new Set() };
  const onAbort = () => transfer.pending.forEach(({ limitTime }) => limitTime());
  signal.addEventListener('abort', onAbort);
  try {
    return await withRetryLimits({ signal }, () => current.run(transfer, work));
  } finally {
    signal.removeEventListener('abort', onAbort);
  }
}

/** Runs a check, which must report an outage. Nothing inside it waits. */
export const withoutOutageWaits = <T>(work: () => T): T => current.run('check', work);

/** Whether this transfer has waited for a server within the last `seconds`. A time limit must not count that. */
export function hasWaitedWithin(seconds: number): boolean {
  const { waitedAt = -Infinity, pending = [] } = findTransfer() ?? {};
  const now = performance.now();
  return now - waitedAt < seconds * 1000 || [...pending].some(({ startedAt }) => now - startedAt > SLOW_REQUEST_MS);
}

/** Tells the user, at most once a minute, that the transfer waits for a server. */
export function reportOutage(server: string, error: unknown, secondsLeft = MAX_OUTAGE_SECONDS): void {
  const transfer = findTransfer();
  if (transfer?.servers.has(server) !== true) return;
  transfer.waitedAt = performance.now();
  if (transfer.waitedAt - (transfer.servers.get(server) ?? -Infinity) < NOTICE_EVERY_MS) return;
  transfer.servers.set(server, transfer.waitedAt);
  const why = getErrorMessage(error).split('\n')[0] || 'no connection';
  transfer.warn(`waiting for ${server}, up to ${formatSeconds(Math.ceil(secondsLeft))}: ${why}`);
}

/** Records that the transfer waits for a rate limit. Tells the user of a long wait, at most once a minute. */
export function reportSlowDown(server: string, error: unknown, waitSeconds: number): void {
  const transfer = findTransfer();
  if (transfer === undefined) return;

  transfer.waitedAt = performance.now();
  const isNoticeDue = transfer.waitedAt - (transfer.slowDownNoticeAt ?? -Infinity) >= NOTICE_EVERY_MS;
  if (!isNoticeDue || waitSeconds * 1000 < SLOW_REQUEST_MS) return;

  transfer.slowDownNoticeAt = transfer.waitedAt;
  transfer.warn(`slowing down for ${server}: ${getErrorMessage(error).split('\n')[0]}`);
}

export interface OutageTracker {
  /** The server has answered, so the limit starts anew. */
  noteProgress(): void;
  /** Pauses before the next attempt. Rejects with `error` outside a transfer, after the limit, and after an abort. */
  waitOrThrow(error: unknown): Promise<void>;
}

/** Tracks the attempts of one request or stream. `stop` ends its waits, like the transfer's own signal. */
export function trackOutage(server: string, stop?: AbortSignal): OutageTracker {
  const transfer = findTransfer();
  let since: number | undefined;
  let unansweredSince = performance.now();
  return {
    noteProgress: () => {
      // A request's own retries may have outlasted an outage that was reported meanwhile.
      const hasWaited = since !== undefined || (transfer?.servers.get(server) ?? 0) > unansweredSince;
      unansweredSince = Infinity;
      if (transfer === undefined || (!hasWaited && transfer.servers.has(server))) return;
      if (transfer.servers.get(server) !== undefined) transfer.warn(`${server} answers again`);
      transfer.servers.set(server, undefined);
      since = undefined;
    },
    waitOrThrow: async (error) => {
      since ??= performance.now();
      const waitedMs = performance.now() - since;
      // Otherwise each request of the cleanup would wait as long again.
      if (waitedMs >= MAX_OUTAGE_SECONDS * 1000) transfer?.servers.delete(server);
      if (transfer?.servers.has(server) !== true) throw error;
      const signal = AbortSignal.any([transfer.signal, ...(stop === undefined ? [] : [stop])]);
      if (signal.aborted) throw error;
      const pauseMs = Math.min(500 + waitedMs / 2, MAX_PAUSE_MS);
      if (pauseMs / 1000 > getRetrySecondsLeft()) throw error;
      reportOutage(server, error, MAX_OUTAGE_SECONDS - waitedMs / 1000);
      await pauseUntilAborted(pauseMs, signal);
      if (signal.aborted) throw error;
    },
  };
}

function pauseUntilAborted(ms: number, signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const end = () => {
      clearTimeout(timer);
      signal.removeEventListener('abort', end);
      resolve();
    };
    const timer = setTimeout(end, ms);
    signal.addEventListener('abort', end);
  });
}

/** Settles like `answer`. After an abort the cleanup still makes requests, but a silent server cannot hold it up. */
export function awaitAnswer<T>(answer: Promise<T>): Promise<T> {
  const transfer = findTransfer();
  if (transfer === undefined) return answer;
  const { promise, resolve, reject } = Promise.withResolvers<T>();
  let timer: NodeJS.Timeout | undefined;
  const abandon = () => {
    transfer.hasAbandonedRequest = true;
    reject(Object.assign(new Error('no answer after the interruption'), { code: 'ETIMEDOUT' }));
  };
  const limitTime = () => void (timer = setTimeout(abandon, transfer.hasAbandonedRequest ? 500 : SLOW_REQUEST_MS));
  const request = { startedAt: performance.now(), limitTime };
  transfer.pending.add(request);
  if (transfer.signal.aborted) limitTime();
  answer.then(resolve, reject);
  return promise.finally(() => {
    clearTimeout(timer);
    transfer.pending.delete(request);
  });
}

/** Like `awaitAnswer`, for each item of a stream. */
export const awaitEachAnswer = <T>(items: AsyncIterable<T>): AsyncIterable<T> => ({
  [Symbol.asyncIterator]: () => {
    const iterator = items[Symbol.asyncIterator]();
    return {
      next: () => awaitAnswer(iterator.next()),
      return: async () => (await iterator.return?.()) ?? { done: true, value: undefined },
    };
  },
});

/** Sends a request until the server is back. It must be safe to repeat. */
export async function retryDuringOutage<T>(
  server: string,
  request: () => Promise<T>,
  { isOutage = isServerOutage, signal }: { isOutage?: (error: unknown) => boolean; signal?: AbortSignal } = {},
): Promise<T> {
  const outage = trackOutage(server, signal);
  for (;;) {
    try {
      const answer = await awaitAnswer(request());
      outage.noteProgress();
      return answer;
    } catch (error) {
      if (!isOutage(error)) throw error;
      await outage.waitOrThrow(error);
    }
  }
}

/** Of sockets, name servers, proxies, network file systems and the SDKs. */
const OUTAGE_CODES =
  /^(E(CONN(REFUSED|RESET|ABORTED)|(HOST|NET)(UNREACH|DOWN)|PIPE|TIMEDOUT|NOTFOUND|AI_AGAIN|ADDRNOTAVAIL|NOTCONN|STALE)|ERR_(PROXY_TUNNEL|STREAM_PREMATURE_CLOSE)|REQUEST_SEND_ERROR|TimeoutError|RequestTimeout)$/;

/** The names, codes and HTTP statuses of an error and its causes. Each SDK has its own field for them. */
export function listErrorCodes(error: unknown): string[] {
  if (typeof error !== 'object' || error === null) return [];
  const { name, code, status, statusCode, cause, $metadata } = error as Record<string, unknown>;
  const { httpStatusCode } = ($metadata ?? {}) as Record<string, unknown>;
  const own = [name, code, status, statusCode, httpStatusCode].filter((each) => each !== undefined);
  return [...own.map(String), ...listErrorCodes(cause)];
}

/** Whether the server is away or overloaded. A refusal or a missing object is an answer. */
export const isServerOutage = (error: unknown): boolean =>
  listErrorCodes(error).some((code) => OUTAGE_CODES.test(code) || /^(408|429|50[0234]|52[0-4])$/.test(code));
