import { createColdFinding } from '../core/cold.ts';
import type { Finding } from '../core/proof.ts';
import { ColdObject } from '../core/vault.ts';

/** For `catch` after a check: a cold object becomes a finding, and any other error is thrown. */
export function toColdFindings(error: unknown): Finding[] {
  if (error instanceof ColdObject) return [createColdFinding(error.key)];
  throw error;
}
