import { getErrorMessage } from '#core/errors.ts';
import { isDatabaseGone } from './failures.ts';

/** What Node.js and libpq say if a server has accepted the connection, and then dropped it. */
const DROPPED = /\bECONNRESET\b|connection terminated unexpectedly|server closed the connection/i;

/** Like `isDatabaseGone`, for a caller that asks only once: one dropped connection does not show that. */
export const isDatabaseAbsent = (error: unknown): boolean =>
  isDatabaseGone(error) && !DROPPED.test(getErrorMessage(error));

/** Repeats a read once if its connection was dropped. A proxy before a lost server drops the second one too. */
export const repeatIfDropped = <T>(read: () => Promise<T>): Promise<T> =>
  read().catch((error: unknown) => {
    if (!isDatabaseGone(error) || isDatabaseAbsent(error)) throw error;
    return read();
  });

/** For `catch`: gives undefined if the database is absent, and throws any other error. */
export function ignoreAbsentDatabase(error: unknown): undefined {
  if (!isDatabaseAbsent(error)) throw error;
}
