/** A server's sign that it gets too many requests. It has not carried out the request, so a retry is safe. */
export interface Pushback {
  /**
   * `slow-down`: the server says so, as with HTTP 429. `busy`: HTTP 503, which nginx sends for its rate limit, and a
   * load balancer for a server that is down.
   */
  readonly kind: 'slow-down' | 'busy';
  /** From `Retry-After`: more than 0, and at most `MAX_RETRY_AFTER_SECONDS`. */
  readonly retryAfterSeconds?: number | undefined;
}

/** Rate limits count by the second or the minute. A longer wait is left to the schedule. */
export const MAX_RETRY_AFTER_SECONDS = 60;

/** Header names are in lower case. */
export interface ResponseHead {
  readonly status: number;
  readonly headers: ReadonlyMap<string, string>;
}

/** `isThrottled`: the protocol's own error says to slow down, whatever the status. */
export function readPushback({ status, headers }: ResponseHead, isThrottled = false): Pushback | undefined {
  const isSlowDown = isThrottled || status === 429;
  if (!isSlowDown && status !== 503) return undefined;

  return { kind: isSlowDown ? 'slow-down' : 'busy', retryAfterSeconds: parseRetryAfter(headers) };
}

/** Reads seconds or a date (RFC 9110 §10.2.3). Returns undefined for a value that is malformed or in the past. */
function parseRetryAfter(headers: ResponseHead['headers']): number | undefined {
  const value = headers.get('retry-after')?.trim() ?? '';
  // The server's own clock is the reference for its date, because ours may differ.
  const now = parseHttpDate(headers.get('date') ?? '') || Date.now();
  const seconds = /^\d+(\.\d+)?$/.test(value) ? Number(value) : (parseHttpDate(value) - now) / 1000;

  return seconds > 0 ? Math.min(seconds, MAX_RETRY_AFTER_SECONDS) : undefined;
}

/** `Date.parse` alone finds a date in nearly any text with a number. The obsolete asctime form names no zone. */
const parseHttpDate = (text: string): number =>
  /^[A-Z][a-z]+,? .*\d\d:\d\d:\d\d/.test(text) ? Date.parse(text.replace(/( GMT)?$/, ' GMT')) : Number.NaN;

const pushbacks = new WeakMap<object, Pushback>();

/** Marks an error for `withRetry`, and returns it. */
export function markPushback<Failure extends object>(error: Failure, pushback: Pushback | undefined): Failure {
  if (pushback !== undefined) pushbacks.set(error, pushback);
  return error;
}

export const getPushback = (error: unknown): Pushback | undefined => pushbacks.get(Object(error));
