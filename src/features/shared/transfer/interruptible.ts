import { withRetryLimits } from '#io/async/retry-limits.ts';

/** Runs a command so that `signal` also ends the waits of requests that have no signal of their own, such as deletions. */
export const runInterruptibly = <T>(signal: AbortSignal, work: () => Promise<T>): Promise<T> =>
  withRetryLimits({ signal }, work);
