import * as z from 'zod';
import { defineStep, LOCKING_VAULT_ENV } from '#core/step.ts';
import { VaultUnavailable } from '#core/vault.ts';

/** Extends the locks that have reached half of their period. Most of its hourly calls find that none can be due yet. */
export const renewLocks = defineStep({
  name: 'renew-locks',
  env: LOCKING_VAULT_ENV,
  input: z.strictObject({}),
  output: z.strictObject({ renewed: z.int().min(0) }),
  errors: [VaultUnavailable],
});
