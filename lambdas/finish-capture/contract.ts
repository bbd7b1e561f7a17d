import * as z from 'zod';
import { ComponentName, Sha256 } from '#core/names.ts';
import { CaptureFailed } from '#core/sets/receipts.ts';
import { Ticket } from '#core/sets/run.ts';
import { StaleFence } from '#core/sets/slot.ts';
import { RdsUnavailable } from '#core/snapshots/rds.ts';
import { defineStep, LOCKING_VAULT_ENV } from '#core/step.ts';
import { VaultUnavailable } from '#core/vault.ts';

/** Checks a finished capture, and writes its end receipt. */
export const finishCapture = defineStep({
  name: 'finish-capture',
  env: LOCKING_VAULT_ENV,
  input: z.strictObject({ ticket: Ticket, handle: z.string() }),
  output: z.strictObject({ component: ComponentName, end: Sha256 }),
  errors: [StaleFence, CaptureFailed, VaultUnavailable, RdsUnavailable],
});
