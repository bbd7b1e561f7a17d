import * as z from 'zod';
import { EcsUnavailable } from '../../src/core/sets/dump-task.ts';
import { CaptureFailed } from '../../src/core/sets/receipts.ts';
import { Ticket } from '../../src/core/sets/run.ts';
import { StaleFence } from '../../src/core/sets/slot.ts';
import { RdsUnavailable } from '../../src/core/snapshots/rds.ts';
import { defineStep } from '../../src/core/step.ts';
import { VaultUnavailable } from '../../src/core/vault.ts';

/** Looks how far a capture is, and renews the lease. */
export const pollCapture = defineStep({
  name: 'poll-capture',
  env: ['VAULT_BUCKET', 'VAULT_PREFIX', 'VAULT_ACCOUNT'],
  input: z.strictObject({ ticket: Ticket, handle: z.string() }),
  /** `waitSeconds`: the state machine waits this long before the next look. */
  output: z.strictObject({ ended: z.boolean(), waitSeconds: z.int().min(0).max(300) }),
  errors: [StaleFence, CaptureFailed, VaultUnavailable, RdsUnavailable, EcsUnavailable],
});
