import { queryWithFallback } from '../../core/errors.ts';
import type { BaseContext } from '../shared/context.ts';

/** Creates a callback that reports each message as a warning. */
export const createWarningReporter =
  ({ report }: Pick<BaseContext, 'report'>) =>
  (message: string): void =>
    report({ type: 'warning', message });

/** Like `queryWithFallback` without a fallback, and warns of a failure, whose message follows `warningPrefix`. */
export async function queryOrWarn<T>(
  { report }: Pick<BaseContext, 'report'>,
  warningPrefix: string,
  query: () => Promise<T>,
): Promise<T | undefined> {
  const { answer, unasked } = await queryWithFallback<T | undefined>(query, undefined);
  if (unasked !== undefined) report({ type: 'warning', message: `${warningPrefix}: ${unasked}` });
  return answer;
}
