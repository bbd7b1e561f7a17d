import * as z from 'zod';
import type { Config } from '#config/schema.ts';
import { KmsUnavailable } from '#core/aws/kms.ts';
import { NodeName, Sha256 } from '#core/names.ts';
import { CopyName } from '#core/restore/database-copy.ts';
import { MachineSchedules } from '#core/retention/machine-schedule.ts';
import {
  findLongestSetAgeHours,
  getDeployedPruningWindows,
  groupOwnRetentions,
} from '#core/retention/node-settings.ts';
import { PruningWindows } from '#core/sets/pruning-windows.ts';
import { RetentionPolicy } from '#core/sets/retention-policy.ts';
import { SnapshotsUnavailable } from '#core/snapshots/janitor.ts';
import { defineStep, LOCKING_VAULT_ENV } from '#core/step.ts';
import { VaultUnavailable } from '#core/vault.ts';

/** How many sets to keep of each node: `retention` and `timeZone` of the config. Default: all. */
export const RetainPolicy = z.strictObject({
  /** The nodes that the config schedules. Any other is pruned only if a record shows that this stack has retired it. */
  scheduled: z.array(z.string()).optional(),
  keep: RetentionPolicy.extend({
    /** Only for nodes with snapshots in RDS, because these have a quota. Other nodes keep all sets. */
    onlyWithSnapshots: z.literal(true).optional(),
  }),
  /** The nodes with a policy of their own, which replaces `keep`. */
  own: z.array(z.strictObject({ nodes: z.array(z.string()), keep: RetentionPolicy })).optional(),
  /** The second vault, with its `history`, `monthly` and `yearly`. A backup that they keep waits for its copy. */
  second: z.strictObject({ url: z.string(), keep: RetentionPolicy }).optional(),
  timeZone: z.string(),
  pruningWindows: PruningWindows.optional(),
  /** The longest `maxSetAge` of the config. */
  longestSetAgeHours: z.number().optional(),
  machines: MachineSchedules.optional(),
  /** Fingerprints of earlier signing keys: `signing.earlier` of the config. Sets of unknown keys are kept. */
  earlierKeys: z.array(Sha256).optional(),
});
export type RetainPolicy = z.infer<typeof RetainPolicy>;

export const selectRetainPolicy = ({ nodes }: Config): Partial<RetainPolicy> => ({
  scheduled: nodes.filter(({ enabled }) => enabled).map(({ name }) => name),
  own: groupOwnRetentions(nodes),
  pruningWindows: getDeployedPruningWindows(nodes),
  longestSetAgeHours: findLongestSetAgeHours(nodes),
});

/** Only the first 100 names, because Step Functions state is limited to 256 KiB. The tombstones list them all. */
const TruncatedNames = z.array(z.string()).max(100);

/** Removes a node's sets that no rule keeps, from the vault and from RDS, and its expired database copies. No other step can delete. */
export const retainNode = defineStep({
  name: 'retain-node',
  env: [...LOCKING_VAULT_ENV, 'SIGNING_KEY', 'NETWORK'],
  settings: RetainPolicy,
  input: z.union([
    z.strictObject({ node: NodeName }),
    // From `restore remove`: delete this database copy now, and nothing else. `busy` then has its remaining databases.
    z.strictObject({ node: NodeName, removeCopy: z.strictObject({ name: CopyName, by: z.string() }) }),
  ]),
  output: z.strictObject({
    expired: TruncatedNames,
    /** `snapshots` were deleted; `busy` are the snapshots that RDS could not delete yet. */
    snapshots: TruncatedNames,
    busy: TruncatedNames,
    /** Number of removed objects and uploads that belonged to no set. */
    swept: z.int().min(0),
    /** Bytes that were removed from the vault. */
    bytes: z.int().min(0),
    /** Sets that no rule retains, but that are not deleted because part of them is missing. */
    damaged: TruncatedNames,
  }),
  errors: [KmsUnavailable, SnapshotsUnavailable, VaultUnavailable],
});
