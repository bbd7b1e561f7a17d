import { setTimeout as sleep } from 'node:timers/promises';
import { HostUnreachable, RequestTimedOut } from '../io/http-errors.ts';
import { RpcUnavailable } from '../io/json-rpc-errors.ts';

/** The sleep and jitter functions for retries, injectable for tests. */
export interface RetryTiming {
  readonly pause: (seconds: number, signal: AbortSignal) => Promise<void>;
  /** At least 0, less than 1. */
  readonly random: () => number;
}

/** Uses real timers and `Math.random`. */
export const systemRetryTiming: RetryTiming = {
  pause: (seconds, signal) => sleep(seconds * 1000, undefined, { signal }),
  random: Math.random,
};

/** The pauses between three attempts, in seconds. Each is multiplied by 0.5 to 1.5. */
const PAUSES = [1, 4] as const;

const isRetryable = (error: unknown): boolean =>
  error instanceof RequestTimedOut || error instanceof HostUnreachable || error instanceof RpcUnavailable;

/**
 * Tries `work` again after a timeout, a dropped or refused connection, or a 5xx status. `failed` receives each error,
 * and whether only one attempt is left.
 */
export async function withRetry<T>(
  { pause, random }: RetryTiming,
  signal: AbortSignal,
  work: () => Promise<T>,
  onFailure: (error: unknown, isLast: boolean) => void = () => {},
): Promise<T> {
  for (let attempt = 0; ; attempt += 1) {
    try {
      return await work();
    } catch (error) {
      const seconds = PAUSES[attempt];
      if (seconds === undefined || !isRetryable(error)) throw error;
      onFailure(error, attempt === PAUSES.length - 1);
      await pause(seconds * (0.5 + random()), signal);
    }
  }
}
