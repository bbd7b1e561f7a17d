import * as z from 'zod';
import { DrillCopyFailed, DrillSnapshotGone } from '../../src/core/drills/ports.ts';
import { Instant, NodeName } from '../../src/core/names.ts';
import { RdsUnavailable } from '../../src/core/snapshots/rds.ts';
import { defineStep } from '../../src/core/step.ts';
import { VaultUnavailable } from '../../src/core/vault.ts';

/** Restores the snapshots of a set into the isolated network. It is called until all copies are available. */
export const drillRestore = defineStep({
  name: 'drill-restore',
  env: ['VAULT_BUCKET', 'VAULT_PREFIX', 'VAULT_ACCOUNT', 'SUBNET_GROUP', 'SECURITY_GROUP'],
  input: z.strictObject({ node: NodeName, seq: z.int().min(1), began: Instant }),
  output: z.strictObject({ done: z.boolean(), waitSeconds: z.int().min(0) }),
  errors: [DrillCopyFailed, DrillSnapshotGone, RdsUnavailable, VaultUnavailable],
});
