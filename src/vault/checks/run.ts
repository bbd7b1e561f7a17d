import type { CheckFinding, CheckInfo, CheckResult } from '../../core/checks/results.ts';
import { toErrorFinding } from '../../core/checks/results.ts';
import { defineError } from '../../core/errors.ts';
import type { Clock } from '../../core/ports.ts';

/** One check of one subject. */
export interface CheckJob {
  readonly check: CheckInfo;
  readonly subject: string;
  run(signal: AbortSignal): Promise<readonly CheckFinding[]>;
}

export const CheckTimedOut = defineError('CheckTimedOut', 'external', (seconds: number) => [
  `no answer within ${seconds} s`,
  'Check that the node and the vault answer. `ledgerhold doctor` waits longer.',
]);

/** Rejects with `CheckTimedOut` after `seconds`, or when `signal` aborts, even if `work` ignores its own signal. */
export async function withTimeLimit<T>(
  seconds: number,
  signal: AbortSignal | undefined,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  signal?.throwIfAborted();
  const limit = new AbortController();
  const { promise: aborted, reject } = Promise.withResolvers<never>();
  const abort = (reason: unknown) => {
    reject(reason);
    limit.abort(reason);
  };
  const forwardAbort = () => abort(signal?.reason);
  const timer = setTimeout(() => abort(new CheckTimedOut(seconds)), seconds * 1000);
  signal?.addEventListener('abort', forwardAbort);
  try {
    return await Promise.race([aborted, work(limit.signal)]);
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener('abort', forwardAbort);
  }
}

interface JobOptions {
  readonly clock: Clock;
  readonly timeoutSeconds: number;
  readonly signal?: AbortSignal;
}

/** Runs a check. Any error becomes its finding, so that the other checks go on. Rejects only when `signal` aborts. */
export async function runCheckJob(
  { check, subject, run }: CheckJob,
  { clock, timeoutSeconds, signal }: JobOptions,
): Promise<CheckResult> {
  const checkedAt = clock.now();
  const findings = await withTimeLimit(timeoutSeconds, signal, run).catch((error: unknown) => {
    signal?.throwIfAborted();
    return [toErrorFinding(error)];
  });
  return { check, subject, checkedAt, findings };
}

/** Calls `load` once for each key, and shares its result. */
export function memoize<Key, Value>(load: (key: Key) => Value): (key: Key) => Value {
  const values = new Map<Key, Value>();
  return (key) => {
    if (!values.has(key)) values.set(key, load(key));
    return values.get(key) as Value;
  };
}
