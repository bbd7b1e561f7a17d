import { LedgerholdError } from '../src/core/errors.ts';
import { KmsUnavailable } from '../src/core/kms.ts';
import type { DrillRecord } from '../src/core/sets/drill.ts';
import { RdsUnavailable } from '../src/core/snapshots/rds.ts';
import { VaultUnavailable } from '../src/core/vault.ts';

/** How a part of a drill has ended. */
export type Ended = Pick<DrillRecord['steps'][number], 'outcome' | 'text'>;

/** The state machine calls the step again after these. */
const PASSING = [KmsUnavailable, RdsUnavailable, VaultUnavailable];

/** `failed`: something is wrong with the set. `unknown`: it could not be checked. */
export function asEnd(error: unknown): Ended {
  if (!(error instanceof LedgerholdError) || PASSING.some((each) => error instanceof each)) throw error;
  const outcome = error.kind === 'violation' ? 'failed' : 'unknown';
  return { outcome, text: `${error.name}: ${error.message}. ${error.remedy}` };
}
