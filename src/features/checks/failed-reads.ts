import { NodeUnavailable } from '#core/chain/chain.ts';
import type { CheckFinding, CheckResult } from '#core/checks/results.ts';
import { VaultUnavailable } from '#core/vault.ts';
import { CheckTimedOut } from '#io/async/time-limit.ts';
import { RpcRefused } from '#io/http/json-rpc-errors.ts';
import { isDatabaseAbsent } from '#io/postgres/absence.ts';
import { DatabaseUnavailable, LoginRefused, PostgresToolFailed, WrongPassword } from '#io/postgres/errors.ts';
import { isDatabaseGone } from '#io/postgres/failures.ts';
import { ledgers } from '#protocols/ledgers.ts';
import { isNodeAbsent, isServerFailure } from '#protocols/shared/answers.ts';

const DATABASE_FAILURES = [DatabaseUnavailable, LoginRefused, PostgresToolFailed, WrongPassword];
const SILENCE_ERRORS = ledgers.flatMap((ledger) => (ledger.keeps === 'sets' ? (ledger.silenceErrors ?? []) : []));

/** False if nothing answers at the address, or if this machine lacks a secret, a program or a permission. */
function isFailedRead(error: unknown): boolean {
  if (error instanceof VaultUnavailable) return true;
  if (DATABASE_FAILURES.some((Failure) => error instanceof Failure)) return !isDatabaseAbsent(error);
  return (isServerFailure(error) || error instanceof RpcRefused) && !isNodeAbsent(error);
}

const isTimeout = (error: unknown): boolean =>
  error instanceof CheckTimedOut || (error instanceof NodeUnavailable && error.cause instanceof CheckTimedOut);

/** What a run of the checks expects of the running nodes. */
export interface Expectation {
  /** The names of all checked nodes. */
  readonly nodes: readonly string[];
  /** Those that this machine backs up now, so that it must be able to reach them. */
  readonly reachable: readonly string[];
  /** Whether the nodes had as long to answer as a script gives them. A glance at `status` does not wait. */
  readonly isPatient: boolean;
}

/** Whether the check has met silence at a node that must answer. */
function isUnexpectedSilence({ check, subject }: CheckResult, finding: CheckFinding, expected: Expectation): boolean {
  if (finding.mayBeDown === true) return false;

  const error = finding.failure ?? finding.error;
  const concerned = (finding.nodes ?? [finding.subject ?? subject]).filter((name) => expected.nodes.includes(name));
  const mustAnswer = (names: readonly string[]) =>
    names.length > 0 && names.every((name) => expected.reachable.includes(name));

  if (isDatabaseGone(error)) return mustAnswer(concerned.length > 0 ? concerned : expected.nodes);
  if (check.needs !== 'node' || !mustAnswer(concerned)) return false;

  const isLate = isTimeout(error) || (error === undefined && finding.problem === 'DATABASE_UNREAD');
  if (isLate) return expected.isPatient;
  return isNodeAbsent(error) || SILENCE_ERRORS.some((Silence) => error instanceof Silence);
}

/** Marks the checks that would have run, had a read not failed. They raise no alarm, but never count as passed. */
export function markFailedReads(results: readonly CheckResult[], expected: Expectation): CheckResult[] {
  return results.map((result) => {
    const findings = result.findings.map((finding) => {
      const hasFailed =
        isFailedRead(finding.failure ?? finding.error) || isUnexpectedSilence(result, finding, expected);
      return hasFailed ? { ...finding, hasFailed } : finding;
    });
    return { ...result, findings };
  });
}
