import * as z from 'zod';
import type { Config } from '#config/schema.ts';
import { MachineSchedules } from '#core/retention/machine-schedule.ts';
import { findLongestSetAgeHours, getDeployedPruningWindows } from '#core/retention/node-settings.ts';
import { PruningWindows } from '#core/sets/pruning-windows.ts';
import { RetentionPolicy } from '#core/sets/retention-policy.ts';
import { SnapshotsUnavailable } from '#core/snapshots/janitor.ts';
import { defineStep, VAULT_ENV } from '#core/step.ts';
import { VaultUnavailable } from '#core/vault.ts';

export const CopyRetention = z.object({
  keep: RetentionPolicy,
  timeZone: z.string(),
  /** Set if a chain stores its state, of which two stay. */
  hasStates: z.literal(true).optional(),
  pruningWindows: PruningWindows.optional(),
  /** The longest `maxSetAge` of the config. */
  longestSetAgeHours: z.number().optional(),
  machines: MachineSchedules.optional(),
});
export type CopyRetention = z.infer<typeof CopyRetention>;

/** Undefined if the second vault keeps every backup. */
export function selectCopyRetention({ secondVault, timeZone, nodes }: Config): CopyRetention | undefined {
  if (secondVault?.retention === undefined) return undefined;

  const hasStates = nodes.some((node) => 'monitor' in node && node.restore?.storeState === true);
  return {
    keep: secondVault.retention,
    timeZone,
    pruningWindows: getDeployedPruningWindows(nodes),
    longestSetAgeHours: findLongestSetAgeHours(nodes),
    hasStates: hasStates ? true : undefined,
  };
}

/**
 * Applies `secondVault.retention` to snapshot copies and files. It runs in the second vault's account. `OWN_ROLE`: the
 * name of its role, which is as old as the owner's choice of a retention.
 */
export const pruneCopies = defineStep({
  name: 'prune-copies',
  env: [...VAULT_ENV, 'NETWORK', 'OWN_ROLE'],
  settings: CopyRetention,
  input: z.strictObject({}),
  /** `kept` and `removed` count snapshot copies. */
  output: z.strictObject({ kept: z.int().min(0), removed: z.int().min(0), removedFiles: z.int().min(0) }),
  errors: [SnapshotsUnavailable, VaultUnavailable],
});
