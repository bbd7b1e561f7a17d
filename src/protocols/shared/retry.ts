import type { Pacer } from '#io/async/pacer.ts';
import { getPushback } from '#io/async/pushback.ts';
import {
  createJitteredTiming,
  type RetryPolicy,
  type RetryTiming,
  systemRetryTiming,
  withRetry,
} from '#io/async/retry.ts';
import { HostUnreachable, RequestTimedOut } from '#io/http/http-errors.ts';
import { RpcUnavailable } from '#io/http/json-rpc-errors.ts';

export { type RetryTiming, systemRetryTiming };

/** How the requests to one node are repeated. */
export interface NodeRetry {
  readonly timing: RetryTiming;
  readonly pacer: Pacer;
  /** The seconds between attempts at a node that is down. Default: 1 and 4. */
  readonly delays?: readonly number[];
}

/** For a node that is expected to be down, or a call that it need not offer. A rate limit is still waited for. */
export const IMMEDIATE_RETRIES = [0, 0] as const;

const isRetryable = (error: unknown): boolean =>
  error instanceof RequestTimedOut || error instanceof HostUnreachable || error instanceof RpcUnavailable;

/** Tries `work` again after a timeout, a dropped or refused connection, a 5xx status, or a rate limit. */
export const withNetworkRetry = <T>(
  { timing, pacer, delays = [1, 4] }: NodeRetry,
  signal: AbortSignal,
  work: () => Promise<T>,
  onRetry?: RetryPolicy['onRetry'],
): Promise<T> => withRetry(work, { ...createJitteredTiming(timing, signal), delays, pacer, isRetryable, onRetry });

/** For a call that must not run twice: repeats it only after pushback, which shows that it has not run. */
export const withRateLimitWaits = <T>(
  { timing, pacer }: NodeRetry,
  signal: AbortSignal,
  work: () => Promise<T>,
): Promise<T> =>
  withRetry(work, {
    ...createJitteredTiming(timing, signal),
    delays: [],
    pacer,
    isRetryable: (error) => getPushback(error) !== undefined,
  });
