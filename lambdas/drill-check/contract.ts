import * as z from 'zod';
import { KmsUnavailable } from '#core/aws/kms.ts';
import { OpenedComponent } from '#core/drills/opened.ts';
import { CopyBusy } from '#core/drills/ports.ts';
import { Instant, NodeName } from '#core/names.ts';
import { RdsUnavailable } from '#core/snapshots/rds.ts';
import { defineStep, LOCKING_VAULT_ENV } from '#core/step.ts';
import { VaultUnavailable } from '#core/vault.ts';

/**
 * Reads the positions and identity of the restored databases, checks them against the set and the ledger's invariants,
 * and signs the drill record. `DRILL_READER`: name of the Lambda in the isolated network.
 */
export const drillCheck = defineStep({
  name: 'drill-check',
  env: [...LOCKING_VAULT_ENV, 'SIGNING_KEY', 'SUBNET_GROUP', 'SECURITY_GROUP', 'DRILL_READER'],
  input: z.strictObject({
    node: NodeName,
    seq: z.int().min(1),
    began: Instant,
    /** Results of `drill-open` for the set's files. */
    opened: z.array(OpenedComponent),
    /** Whether the set was not the newest. */
    isOlder: z.boolean(),
    /** Why the restore failed. `Error` is empty if it did not. */
    failure: z.strictObject({ Error: z.string(), Cause: z.string() }),
  }),
  output: z.strictObject({
    outcome: z.enum(['passed', 'failed', 'unknown']),
    /** Key of the record in the vault. */
    record: z.string(),
    /** Message of the step that decided the outcome. */
    text: z.string().max(2000),
  }),
  errors: [CopyBusy, KmsUnavailable, RdsUnavailable, VaultUnavailable],
});
