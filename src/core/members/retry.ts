import { Instant } from '../names.ts';

/** Failures in a row at a member, and the time of the next try. */
export interface Retry {
  readonly failures: number;
  readonly at: Instant;
}

/**
 * One minute after the first failure, doubled each time. The maximum is a little less than an hour, because deliveries
 * run every hour and would otherwise skip every second one.
 */
const retryAfterSeconds = (failures: number): number => Math.min(60 * 2 ** (failures - 1), 50 * 60);

export function retryAfter(before: Retry | null, now: Date): Retry {
  const failures = (before?.failures ?? 0) + 1;
  return { failures, at: Instant.parse(new Date(now.getTime() + retryAfterSeconds(failures) * 1000).toISOString()) };
}

/** Makes the next delivery try again: a person has asked for it. */
export const retryNow = (retry: Retry | null, now: Date): Retry | null =>
  retry === null || Date.parse(retry.at) <= now.getTime() ? retry : { ...retry, at: Instant.parse(now.toISOString()) };
