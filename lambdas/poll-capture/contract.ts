import * as z from 'zod';
import { EcsUnavailable } from '#core/aws/dump-task.ts';
import { CaptureFailed } from '#core/sets/receipts.ts';
import { Ticket } from '#core/sets/run.ts';
import { StaleFence } from '#core/sets/slot.ts';
import { RdsUnavailable } from '#core/snapshots/rds.ts';
import { defineStep, VAULT_ENV } from '#core/step.ts';
import { VaultUnavailable } from '#core/vault.ts';

/** Checks whether a capture has finished, and renews the lease. */
export const pollCapture = defineStep({
  name: 'poll-capture',
  env: VAULT_ENV,
  input: z.strictObject({ ticket: Ticket, handle: z.string() }),
  /** `waitSeconds`: the state machine waits this long before the next poll. */
  output: z.strictObject({ ended: z.boolean(), waitSeconds: z.int().min(0).max(300) }),
  errors: [StaleFence, CaptureFailed, VaultUnavailable, RdsUnavailable, EcsUnavailable],
});
