import * as z from 'zod';
import { ComponentName, Sha256 } from '../../src/core/names.ts';
import { CaptureFailed } from '../../src/core/sets/receipts.ts';
import { Ticket } from '../../src/core/sets/run.ts';
import { StaleFence } from '../../src/core/sets/slot.ts';
import { RdsUnavailable } from '../../src/core/snapshots/rds.ts';
import { defineStep, LOCKING_VAULT_ENV } from '../../src/core/step.ts';
import { VaultUnavailable } from '../../src/core/vault.ts';

/** Checks a finished capture, and writes its end receipt. */
export const finishCapture = defineStep({
  name: 'finish-capture',
  env: LOCKING_VAULT_ENV,
  input: z.strictObject({ ticket: Ticket, handle: z.string() }),
  output: z.strictObject({ component: ComponentName, end: Sha256 }),
  errors: [StaleFence, CaptureFailed, VaultUnavailable, RdsUnavailable],
});
