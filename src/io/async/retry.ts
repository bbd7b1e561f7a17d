export interface RetryPolicy {
  /** The delays between attempts, in the unit of `pause`. There is one attempt more than delays. */
  readonly delays: readonly number[];
  /** Waits for a delay, with jitter if wanted. If it rejects, so does `withRetry`. */
  readonly pause: (delay: number) => Promise<unknown>;
  readonly isRetryable: (error: unknown) => boolean;
  /** Called before each pause. `isLast`: only one attempt is left. */
  readonly onRetry?: ((error: unknown, isLast: boolean) => void) | undefined;
}

/** Runs `work` until it resolves, or rejects with its last error. Attempts are counted from 1. */
export async function withRetry<T>(
  work: (attempt: number) => Promise<T>,
  { delays, pause, isRetryable, onRetry }: RetryPolicy,
): Promise<T> {
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await work(attempt);
    } catch (error) {
      const delay = delays[attempt - 1];
      if (delay === undefined || !isRetryable(error)) throw error;
      onRetry?.(error, attempt === delays.length);
      await pause(delay);
    }
  }
}
