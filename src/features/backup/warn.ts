import type { BaseContext } from '../shared/context.ts';

/** Creates a callback that reports each message as a warning. */
export const createWarningReporter =
  ({ report }: Pick<BaseContext, 'report'>) =>
  (message: string): void =>
    report({ type: 'warning', message });
