import { formatCount } from '#core/text/format-count.ts';
import { waitAtMost } from '../../async/time-limit.ts';
import type { Connection } from '../connection.ts';
import { DatabaseUnavailable } from '../errors.ts';

/** For the first answers of a new session, and other answers that take no work. */
export const GREETING_MINUTES = 2;

/** For a statement, or the next bytes of a dump. Keepalives do not notice a frozen server or a hanging `via` command. */
export const ANSWER_MINUTES = 60;

/** Rejects with `DatabaseUnavailable` if `answer` takes too long. The caller then closes the connection. */
export async function waitForAnswer<T>(answer: Promise<T>, minutes: number, { database }: Connection): Promise<T> {
  if (minutes === Infinity) return answer;
  return waitAtMost(answer, minutes * 60_000, () => {
    throw new DatabaseUnavailable(
      `database ${database}: no answer for ${formatCount(minutes, 'minute')}`,
      'Check that the server, its disk and the command in `via` are not frozen, then run again.',
    );
  });
}
