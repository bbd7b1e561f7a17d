import * as z from 'zod';
import { KmsUnavailable } from '../../src/core/kms.ts';
import { RestoreUnfinished, SourceReplaced } from '../../src/core/restore/backup-guard.ts';
import { EcsUnavailable } from '../../src/core/sets/dump-task.ts';
import {
  SecretBeingDeleted,
  SecretKeyUnusable,
  SecretsUnavailable,
  SecretUnusable,
} from '../../src/core/sets/identities-secret.ts';
import { CaptureFailed, PredecessorNotEnded } from '../../src/core/sets/receipts.ts';
import { Components, Ticket } from '../../src/core/sets/run.ts';
import { StaleFence } from '../../src/core/sets/slot.ts';
import { DatabaseBusy, RdsUnavailable } from '../../src/core/snapshots/rds.ts';
import { defineStep } from '../../src/core/step.ts';
import { VaultUnavailable } from '../../src/core/vault.ts';

/**
 * Checks that no restore forbids the run and that the predecessors have ended, writes the start half of the receipt, and
 * starts the capture, in one call.
 */
export const startCapture = defineStep({
  name: 'start-capture',
  /** `COPIED_ELSEWHERE`: `yes` if snapshots are copied to another account, else `no`. */
  env: [
    'VAULT_BUCKET',
    'VAULT_PREFIX',
    'VAULT_ACCOUNT',
    'VAULT_LOCK',
    'CAPTURES',
    'DUMP_PLACES',
    'ENVELOPE_KEY',
    'COPIED_ELSEWHERE',
  ],
  /** `components`: of the whole run. With the protocol they tell which captures must have ended. */
  input: z.strictObject({ ticket: Ticket, components: Components }),
  output: z.strictObject({ handle: z.string() }),
  errors: [
    PredecessorNotEnded,
    RestoreUnfinished,
    SourceReplaced,
    StaleFence,
    CaptureFailed,
    DatabaseBusy,
    VaultUnavailable,
    RdsUnavailable,
    SecretBeingDeleted,
    SecretKeyUnusable,
    SecretsUnavailable,
    SecretUnusable,
    EcsUnavailable,
    KmsUnavailable,
  ],
});
