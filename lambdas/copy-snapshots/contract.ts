import * as z from 'zod';
import { KmsUnavailable } from '#core/aws/kms.ts';
import { SecondAccountRefused, SnapshotNotCopied, UncopiedSnapshot } from '#core/copies/copies.ts';
import { Instant } from '#core/names.ts';
import { SnapshotsUnavailable } from '#core/snapshots/janitor.ts';
import { RdsUnavailable } from '#core/snapshots/rds.ts';
import { defineStep, LOCKING_VAULT_ENV } from '#core/step.ts';
import { VaultUnavailable } from '#core/vault.ts';

/** Starts or continues copying RDS snapshots for the second vault. The workflow calls it until `done`. */
export const copySnapshots = defineStep({
  name: 'copy-snapshots',
  env: [
    ...LOCKING_VAULT_ENV,
    'SECOND_BUCKET',
    'SECOND_PREFIX',
    'SECOND_ACCOUNT',
    'SECOND_REGION',
    'SECOND_ROLE',
    'SECOND_KEY',
    'NETWORK',
    // Empty without `secondVault.intermediateCopies`.
    'INTERMEDIATE_KEY',
    // The `SnapshotNeeds` of the next backups, as JSON.
    'RESERVED_SNAPSHOTS',
    // `yes` if the second vault is in this account and Region.
    'SHARES_QUOTA',
  ],
  input: z.strictObject({
    snapshots: z.array(UncopiedSnapshot),
    /** Deadline for polling. Copies unfinished by then are left to the next run. */
    lookUntil: Instant,
    /** From `copy-vault`. The run fails for them at its end. */
    failedNodes: z.array(z.string()).optional(),
  }),
  output: z.strictObject({
    /** Whether this run has nothing left to wait for. */
    done: z.boolean(),
    waitSeconds: z.int().min(0),
    copied: z.int().min(0),
    going: z.int().min(0),
    waiting: z.int().min(0),
  }),
  errors: [
    KmsUnavailable,
    VaultUnavailable,
    RdsUnavailable,
    SnapshotsUnavailable,
    SnapshotNotCopied,
    SecondAccountRefused,
  ],
});
