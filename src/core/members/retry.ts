import { type Instant, toInstant } from '../names.ts';

/** Failures in a row at a member, and the time of the next try. */
export interface Retry {
  readonly failures: number;
  readonly at: Instant;
}

/**
 * One minute after the first failure, doubled each time. The maximum is a little less than an hour, because deliveries
 * run every hour and would otherwise skip every second one.
 */
const computeBackoffSeconds = (failures: number): number => Math.min(60 * 2 ** (failures - 1), 50 * 60);

export function scheduleNextRetry(previousRetry: Retry | null, now: Date): Retry {
  const failures = (previousRetry?.failures ?? 0) + 1;
  return {
    failures,
    at: toInstant(new Date(now.getTime() + computeBackoffSeconds(failures) * 1000)),
  };
}

/** Cancels the backoff so that the next delivery retries. Used when a user requests a check. */
export const scheduleImmediateRetry = (retry: Retry | null, now: Date): Retry | null =>
  retry === null || Date.parse(retry.at) <= now.getTime() ? retry : { ...retry, at: toInstant(now) };
