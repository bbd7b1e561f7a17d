import type { CheckFinding, CheckResult } from '../../core/checks/results.ts';
import { VaultUnavailable } from '../../core/vault.ts';
import { isDatabaseAbsent } from '../../io/postgres/absence.ts';
import { DatabaseUnavailable, LoginRefused, PostgresToolFailed, WrongPassword } from '../../io/postgres/errors.ts';
import { isServerFailure } from '../../protocols/shared/answers.ts';

const DATABASE_FAILURES = [DatabaseUnavailable, LoginRefused, PostgresToolFailed, WrongPassword];

/** False if nothing answers at the address, or if this machine lacks a secret, a program or a permission. */
function isFailedRead(error: unknown): boolean {
  if (error instanceof VaultUnavailable) return true;
  if (DATABASE_FAILURES.some((Failure) => error instanceof Failure)) return !isDatabaseAbsent(error);
  return isServerFailure(error);
}

const markFinding = (finding: CheckFinding): CheckFinding =>
  isFailedRead(finding.failure ?? finding.error) ? { ...finding, hasFailed: true } : finding;

/** Marks the checks that would have run, had a read not failed. They raise no alarm, but never count as passed. */
export const markFailedReads = (results: readonly CheckResult[]): CheckResult[] =>
  results.map((result) => ({ ...result, findings: result.findings.map(markFinding) }));
