import { withOutageWaits } from '#io/async/outages.ts';
import type { BaseContext } from '../context.ts';

/** Runs work that waits out an outage of its stores, with warnings. */
export const runAsTransfer = <T>(
  { signal, report }: Pick<BaseContext, 'signal' | 'report'>,
  work: () => Promise<T>,
): Promise<T> => withOutageWaits({ signal, warn: (message) => report({ type: 'warning', message }) }, work);
