import { setTimeout as sleep } from 'node:timers/promises';
import { type RetryPolicy, withRetry } from '../../io/async/retry.ts';
import { HostUnreachable, RequestTimedOut } from '../../io/http/http-errors.ts';
import { RpcUnavailable } from '../../io/http/json-rpc-errors.ts';

/** The sleep and jitter functions for retries, injectable for tests. */
export interface RetryTiming {
  readonly pause: (seconds: number, signal: AbortSignal) => Promise<void>;
  /** Returns a random number for the jitter: at least 0, less than 1. */
  readonly random: () => number;
}

/** Uses real timers and `Math.random`. */
export const systemRetryTiming: RetryTiming = {
  pause: (seconds, signal) => sleep(seconds * 1000, undefined, { signal }),
  random: Math.random,
};

/** Returns a pause that multiplies its seconds by a random factor from 0.5 to 1.5. */
export const createJitteredPause =
  ({ pause, random }: RetryTiming, signal: AbortSignal): RetryPolicy['pause'] =>
  (seconds) =>
    pause(seconds * (0.5 + random()), signal);

/** The pauses between three attempts, in seconds. */
const PAUSES = [1, 4] as const;

const isRetryable = (error: unknown): boolean =>
  error instanceof RequestTimedOut || error instanceof HostUnreachable || error instanceof RpcUnavailable;

/** Tries `work` again after a timeout, a dropped or refused connection, or a 5xx status. */
export const withNetworkRetry = <T>(
  timing: RetryTiming,
  signal: AbortSignal,
  work: () => Promise<T>,
  onRetry?: RetryPolicy['onRetry'],
): Promise<T> => withRetry(work, { delays: PAUSES, pause: createJitteredPause(timing, signal), isRetryable, onRetry });
