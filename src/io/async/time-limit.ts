import { defineError } from '#core/errors.ts';
import { withoutOutageWaits } from './outages.ts';
import { withRetryLimits } from './retry-limits.ts';

export const CheckTimedOut = defineError('CheckTimedOut', 'external', (seconds: number) => [
  `no answer within ${seconds} s`,
  'Check that the node and the vault answer. `ledgerhold doctor` waits longer.',
]);

/** Rejects with `CheckTimedOut` after `seconds`, or when `signal` aborts, even if `work` ignores its own signal. */
export async function withTimeLimit<T>(
  seconds: number,
  signal: AbortSignal | undefined,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  signal?.throwIfAborted();
  const limit = new AbortController();
  const { promise: aborted, reject } = Promise.withResolvers<never>();
  const abort = (reason: unknown) => {
    reject(reason);
    limit.abort(reason);
  };
  const forwardAbort = () => abort(signal?.reason);
  const timer = setTimeout(() => abort(new CheckTimedOut(seconds)), seconds * 1000);
  signal?.addEventListener('abort', forwardAbort);
  try {
    const check = () => withoutOutageWaits(() => work(limit.signal));
    return await Promise.race([aborted, withRetryLimits({ seconds, signal: limit.signal }, check)]);
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener('abort', forwardAbort);
  }
}

/** Settles like `promise`, or like `onTimeout` after `ms`. The work behind `promise` is not stopped. */
export async function waitAtMost<T, Fallback = undefined>(
  promise: Promise<T>,
  ms: number,
  onTimeout?: () => Fallback,
): Promise<T | Fallback> {
  const timeout = Promise.withResolvers<void>();
  const timer = setTimeout(timeout.resolve, ms);
  try {
    return await Promise.race([promise, timeout.promise.then(onTimeout) as Promise<Fallback>]);
  } finally {
    clearTimeout(timer);
  }
}

export type Pause = (seconds: number, signal: AbortSignal) => Promise<void>;

/** Resolves to true when `event` has settled, or to false after `seconds` or when `signal` aborts. Never rejects. */
export async function settlesWithin(
  seconds: number,
  event: Promise<unknown>,
  pause: Pause,
  signal?: AbortSignal,
): Promise<boolean> {
  const timer = new AbortController();
  const elapsed = pause(seconds, signal === undefined ? timer.signal : AbortSignal.any([signal, timer.signal]));
  const hasSettled = await Promise.race([
    Promise.allSettled([event]).then(() => true),
    Promise.allSettled([elapsed]).then(() => false),
  ]);
  timer.abort();
  return hasSettled;
}
