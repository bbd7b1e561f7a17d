import { type OrUnread, readOrElse } from '#core/errors.ts';
import type { BaseContext } from '../shared/context.ts';

/** Creates a callback that reports each message as a warning. */
export const createWarningReporter =
  ({ report }: Pick<BaseContext, 'report'>) =>
  (message: string): void =>
    report({ type: 'warning', message });

/** Resolves to undefined after a failure, and warns of it. Its message follows `warningPrefix`. */
export async function queryOrWarn<T>(
  { report }: Pick<BaseContext, 'report'>,
  warningPrefix: string,
  query: () => Promise<T>,
): Promise<OrUnread<T>> {
  return readOrElse(query, (failure): undefined => {
    report({ type: 'warning', message: `${warningPrefix}: ${failure.message}` });
  });
}
