import type { CheckFinding, CheckInfo, CheckResult } from '#core/checks/results.ts';
import { toErrorFinding } from '#core/checks/results.ts';
import type { Clock } from '#core/ports.ts';
import { CheckTimedOut, withTimeLimit } from '#io/async/time-limit.ts';

/** One check of one subject. */
export interface CheckJob {
  readonly check: CheckInfo;
  readonly subject: string;
  run(signal: AbortSignal): Promise<readonly CheckFinding[]>;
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

    const finding = toErrorFinding(error);
    if (!(error instanceof CheckTimedOut)) return [finding];

    // Without the check's title, so that a vault that delays every check is reported once.
    return [
      { ...finding, text: `${check.needs === 'vault' ? 'a check of the vault' : 'a check'} got ${error.message}` },
    ];
  });
  return { check, subject, checkedAt, findings };
}
