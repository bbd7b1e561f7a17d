import * as z from 'zod';
import { OpenedComponent } from '../../src/core/drills/opened.ts';
import { KmsUnavailable } from '../../src/core/kms.ts';
import { Instant, NodeName } from '../../src/core/names.ts';
import { RdsUnavailable } from '../../src/core/snapshots/rds.ts';
import { defineStep } from '../../src/core/step.ts';
import { VaultUnavailable } from '../../src/core/vault.ts';

/**
 * Reads positions and identity of the restored databases, holds them against the set and the ledger's laws, and signs the
 * drill's record. `DRILL_READER`: name of the Lambda in the isolated network.
 */
export const drillCheck = defineStep({
  name: 'drill-check',
  env: [
    ...(['VAULT_BUCKET', 'VAULT_PREFIX', 'VAULT_ACCOUNT', 'VAULT_LOCK', 'SIGNING_KEY'] as const),
    ...(['SUBNET_GROUP', 'SECURITY_GROUP', 'DRILL_READER'] as const),
  ],
  input: z.strictObject({
    node: NodeName,
    seq: z.int().min(1),
    began: Instant,
    /** What was found in the set's files in the vault. A run that began before a deployment may not have it. */
    opened: z.array(OpenedComponent).default([]),
    /** Why the restore failed. `Error` is empty if it did not. */
    failure: z.strictObject({ Error: z.string(), Cause: z.string() }),
  }),
  output: z.strictObject({
    outcome: z.enum(['passed', 'failed', 'unknown']),
    /** Key of the record in the vault. */
    record: z.string(),
    /** What the last step says. */
    text: z.string().max(2000),
  }),
  errors: [KmsUnavailable, RdsUnavailable, VaultUnavailable],
});
