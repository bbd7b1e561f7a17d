import { type Instant, toInstant } from '../names.ts';
import { isInFuture } from '../time/future.ts';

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

/** A retry that is further away than its backoff was scheduled under a wrong clock, and is due now. */
export const isRetryDue = ({ at, failures }: Retry, now: Date): boolean =>
  Date.parse(at) <= now.getTime() || isInFuture(new Date(Date.parse(at) - computeBackoffSeconds(failures) * 1000), now);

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
