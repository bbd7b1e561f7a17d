import { defineError, type LedgerholdError } from '#core/errors.ts';
import type { SetReport } from '#core/verify/verify-report.ts';
import { PostgresToolFailed } from '#io/postgres/errors.ts';
import { getSqlState, isEnvironmentState } from '#io/postgres/sql-state.ts';
import { assertNoViolations, SetNotProven } from './restorable.ts';

/** Retention has removed the backup. That is no fault, so the test has no result. */
export const BackupExpired = defineError('BackupExpired', 'unknown', (set: string) => [
  `${set} has expired in this vault, so there is nothing to test`,
  'Choose a backup from `ledgerhold list --kept`. If a second vault still has this one, add --vault with its address.',
]);

export const VERIFY_STEP = { name: 'prove the set', passed: 'its signature, metadata and database order are valid' };
export const POSITIONS_MATCH = 'as recorded in the backup, and within the ledger’s consistency rules';

/** The first step of every restore test. Throws `BackupExpired`, `SignerUnknown`, `SetNotSound` or `SetNotProven`. */
export function assertTestable({ set, expired, findings }: Pick<SetReport, 'set' | 'expired' | 'findings'>): void {
  if (expired) throw new BackupExpired(set);
  assertNoViolations(set, findings);

  const unverified = findings.filter(({ level }) => level === 'unknown').map(({ text }) => text);
  if (unverified.length > 0) throw new SetNotProven(set, unverified);
}

/** `failed`: the backup is at fault. `unknown`: the backup was not tested. */
type FailureOutcome = 'failed' | 'unknown';

/**
 * Classifies the error of a step of any restore test, on one machine or on AWS. The backup is at fault only if a check
 * has failed, or if a working server has rejected its SQL.
 */
export function classifyTestError(error: LedgerholdError): FailureOutcome {
  const sqlState = error instanceof PostgresToolFailed ? getSqlState(error) : undefined;
  const isRejected = sqlState !== undefined && !isEnvironmentState(sqlState);
  return isRejected || error.kind === 'violation' ? 'failed' : 'unknown';
}

/** The result of a step that has ended with this error. Only an untested backup has a remedy. */
export function describeTestError(error: LedgerholdError): { outcome: FailureOutcome; text: string; error: string } {
  const outcome = classifyTestError(error);
  const remedy = outcome === 'unknown' ? `. ${error.remedy}` : '';
  return { outcome, text: `${error.name}: ${error.message}${remedy}`, error: error.name };
}

/** The violations that the restore of a snapshot can throw. */
const SNAPSHOT_VIOLATIONS = ['ArtifactDamaged', 'DrillSnapshotGone', 'NotADocument'];

/** The same for an error that Step Functions has caught, of which only the name is known. */
export const classifyTestErrorName = (name: string): FailureOutcome =>
  SNAPSHOT_VIOLATIONS.includes(name) ? 'failed' : 'unknown';
