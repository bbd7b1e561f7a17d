import * as z from 'zod';
import { DrillCopyFailed, DrillSnapshotGone } from '../../src/core/drills/ports.ts';
import { Instant, NodeName } from '../../src/core/names.ts';
import { RdsUnavailable } from '../../src/core/snapshots/rds.ts';
import { defineStep, VAULT_ENV } from '../../src/core/step.ts';
import { VaultUnavailable } from '../../src/core/vault.ts';

/** Restores a set's snapshots into the isolated network. The workflow calls it until all databases are available. */
export const drillRestore = defineStep({
  name: 'drill-restore',
  env: [...VAULT_ENV, 'SUBNET_GROUP', 'SECURITY_GROUP'],
  input: z.strictObject({ node: NodeName, seq: z.int().min(1), began: Instant }),
  output: z.strictObject({ done: z.boolean(), waitSeconds: z.int().min(0) }),
  errors: [DrillCopyFailed, DrillSnapshotGone, RdsUnavailable, VaultUnavailable],
});
