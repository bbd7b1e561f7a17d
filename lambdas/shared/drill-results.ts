import { KmsUnavailable } from '#core/aws/kms.ts';
import { LedgerholdError } from '#core/errors.ts';
import type { DrillRecord } from '#core/sets/drill.ts';
import { RdsUnavailable } from '#core/snapshots/rds.ts';
import { VaultUnavailable } from '#core/vault.ts';
import { describeTestError } from '#vault/sets/test-outcome.ts';

export type DrillStepResult = Pick<DrillRecord['steps'][number], 'outcome' | 'text' | 'error' | 'data'>;

/** These errors are rethrown, so that the state machine retries the step. */
const TRANSIENT_ERRORS = [KmsUnavailable, RdsUnavailable, VaultUnavailable];

/** Maps an error to `failed` if the set is bad, or `unknown` if the set was not checked. Rethrows transient errors. */
export function toStepResultOrRethrow(error: unknown): DrillStepResult {
  if (!(error instanceof LedgerholdError) || TRANSIENT_ERRORS.some((each) => error instanceof each)) throw error;
  return describeTestError(error);
}
