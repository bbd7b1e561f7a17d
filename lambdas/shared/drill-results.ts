import { KmsUnavailable } from '../../src/core/aws/kms.ts';
import { LedgerholdError } from '../../src/core/errors.ts';
import type { DrillRecord } from '../../src/core/sets/drill.ts';
import { RdsUnavailable } from '../../src/core/snapshots/rds.ts';
import { VaultUnavailable } from '../../src/core/vault.ts';
import { describeTestError } from '../../src/vault/sets/test-outcome.ts';

export type DrillStepResult = Pick<DrillRecord['steps'][number], 'outcome' | 'text' | 'error'>;

/** These errors are rethrown, so that the state machine retries the step. */
const TRANSIENT_ERRORS = [KmsUnavailable, RdsUnavailable, VaultUnavailable];

/** Maps an error to `failed` if the set is bad, or `unknown` if the set was not checked. Rethrows transient errors. */
export function toStepResultOrRethrow(error: unknown): DrillStepResult {
  if (!(error instanceof LedgerholdError) || TRANSIENT_ERRORS.some((each) => error instanceof each)) throw error;
  return describeTestError(error);
}
