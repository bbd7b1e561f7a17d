import { getErrorMessage } from '#core/errors.ts';
import { isDatabaseGone } from './failures.ts';

/** What Node.js and libpq say if a server has accepted the connection, and then dropped it. */
const DROPPED = /\bECONNRESET\b|connection terminated unexpectedly|server closed the connection/i;

/** Like `isDatabaseGone`, for a caller that asks only once: one dropped connection does not show that. */
export const isDatabaseAbsent = (error: unknown): boolean =>
  isDatabaseGone(error) && !DROPPED.test(getErrorMessage(error));

/** For `catch`: gives undefined if the database is absent, and throws any other error. */
export function ignoreAbsentDatabase(error: unknown): undefined {
  if (!isDatabaseAbsent(error)) throw error;
}
