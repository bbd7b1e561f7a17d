import * as z from 'zod';
import { MAX_SNAPSHOTS_PER_RUN, UncopiedSnapshot } from '#core/copies/copies.ts';
import { Instant } from '#core/names.ts';
import { defineStep, LOCKING_VAULT_ENV } from '#core/step.ts';
import { VaultUnavailable } from '#core/vault.ts';

/** Copies missing objects to the second vault within one Lambda call. The workflow calls it until `done`. */
export const copyVault = defineStep({
  name: 'copy-vault',
  env: [...LOCKING_VAULT_ENV, 'SECOND_BUCKET', 'SECOND_PREFIX', 'SECOND_ACCOUNT', 'SECOND_REGION'],
  input: z.strictObject({
    /** When the run began. Default: now. */
    startedAt: z.iso.datetime({ offset: true }).optional(),
  }),
  output: z.strictObject({
    /** Whether the second vault is complete. */
    done: z.boolean(),
    objects: z.int().min(0),
    bytes: z.int().min(0),
    /** If `done`: snapshots in the sets that have no copy in the second vault, the most urgent first. */
    snapshots: z.array(UncopiedSnapshot).max(MAX_SNAPSHOTS_PER_RUN),
    /** Deadline for polling the snapshot copies in this run. */
    lookUntil: Instant,
    /** The nodes whose files could not all be copied. */
    failedNodes: z.array(z.string()),
  }),
  errors: [VaultUnavailable],
});
