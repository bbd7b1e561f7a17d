import { AsyncLocalStorage } from 'node:async_hooks';

interface RetryLimits {
  /** On the clock of `performance.now`. */
  readonly deadline: number;
  readonly signal: AbortSignal;
}

/** Follows the calls, because one client serves callers with different limits, such as the invocations of a Lambda. */
const current = new AsyncLocalStorage<RetryLimits>();

/**
 * Limits the retries inside `work`. No pause lasts beyond `seconds` from now, so the caller gets the server's own error
 * before its time ends. `signal` ends the waits for a server that limits its rate. An outer limit still applies.
 */
export function withRetryLimits<T>(
  { seconds = Infinity, signal }: { readonly seconds?: number; readonly signal?: AbortSignal },
  work: () => T,
): T {
  const outer = current.getStore();
  const deadline = Math.min(outer?.deadline ?? Infinity, performance.now() + seconds * 1000);
  const signals = [outer?.signal, signal].filter((each) => each !== undefined);

  return current.run({ deadline, signal: AbortSignal.any(signals) }, work);
}

export const getRetrySecondsLeft = (): number =>
  ((current.getStore()?.deadline ?? Infinity) - performance.now()) / 1000;

export const getRetryStopSignal = (): AbortSignal | undefined => current.getStore()?.signal;
