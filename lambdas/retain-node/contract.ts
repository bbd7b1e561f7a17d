import * as z from 'zod';
import { KmsUnavailable } from '../../src/core/kms.ts';
import { NodeName, Sha256 } from '../../src/core/names.ts';
import { defineStep } from '../../src/core/step.ts';
import { VaultUnavailable } from '../../src/core/vault.ts';

const keep = z.int().min(1).max(10_000).optional();

/** How many sets to keep of each node: `retention` and `timeZone` of the config. Default: all. */
export const RetainPolicy = z.strictObject({
  keep: z.strictObject({
    ...{ keepLast: keep, daily: keep, weekly: keep },
    /** Only for nodes with snapshots in RDS, because these have a quota. Other nodes keep all sets. */
    onlyWithSnapshots: z.literal(true).optional(),
  }),
  timeZone: z.string(),
  /** Fingerprints of earlier signing keys: `signing.earlier` of the config. Sets of unknown keys are kept. */
  earlierKeys: z.array(Sha256).optional(),
});
export type RetainPolicy = z.infer<typeof RetainPolicy>;

/** The first names only, because a state may have 256 KiB. The tombstones have all of them. */
const Some = z.array(z.string()).max(100);

/**
 * Removes a node's sets that no rule keeps, from the vault and from RDS. No other step can delete. `RETENTION`: the
 * policy as JSON.
 */
export const retainNode = defineStep({
  name: 'retain-node',
  env: ['VAULT_BUCKET', 'VAULT_PREFIX', 'VAULT_ACCOUNT', 'VAULT_LOCK', 'SIGNING_KEY', 'NETWORK', 'RETENTION'],
  input: z.strictObject({ node: NodeName }),
  output: z.strictObject({
    expired: Some,
    /** Snapshots that were deleted, and those that RDS did not delete now. */
    snapshots: Some,
    busy: Some,
    /** Number of removed objects and uploads that belonged to no set. */
    swept: z.int().min(0),
    /** Bytes that were removed from the vault. */
    bytes: z.int().min(0),
    /** Sets that are kept because something of them is missing, although no rule keeps them. */
    damaged: Some,
  }),
  errors: [KmsUnavailable, VaultUnavailable],
});
