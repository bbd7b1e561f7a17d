import * as z from 'zod';
import { DrillCopyFailed, DrillSnapshotGone } from '#core/drills/ports.ts';
import { Instant, NodeName } from '#core/names.ts';
import { RdsUnavailable } from '#core/snapshots/rds.ts';
import { defineStep, VAULT_ENV } from '#core/step.ts';
import { VaultUnavailable } from '#core/vault.ts';

/** Restores a set's snapshots into the isolated network. The workflow calls it until all databases are available. */
export const drillRestore = defineStep({
  name: 'drill-restore',
  env: [...VAULT_ENV, 'SUBNET_GROUP', 'SECURITY_GROUP'],
  input: z.strictObject({ node: NodeName, seq: z.int().min(1), began: Instant }),
  output: z.strictObject({ done: z.boolean(), waitSeconds: z.int().min(0) }),
  errors: [DrillCopyFailed, DrillSnapshotGone, RdsUnavailable, VaultUnavailable],
});
