import * as z from 'zod';
import { Fence } from '#core/names.ts';
import { ChainDamaged } from '#core/sets/manifest.ts';
import { NotASlot, Run, RunRequest } from '#core/sets/run.ts';
import { parseRdsAddress } from '#core/snapshots/snapshots.ts';
import { defineStep, LOCKING_VAULT_ENV } from '#core/step.ts';
import { VaultUnavailable } from '#core/vault.ts';

const RdsSource = z.string().transform((at) => ({ id: parseRdsAddress(at)?.id ?? at, at }));

/**
 * The nodes in RDS that may have a successor synchronizer, and their archives. No name is repeated, so that this fits
 * into a Lambda's environment whenever the group's sources do.
 */
export const UpgradingNodes = z.array(
  z.object({
    node: z.string(),
    /** The node whose probe reads the databases. Default: this one. */
    probedNode: z.string().optional(),
    /** By component: the RDS identifier, and the address that receipts record. A snapshot's address has both. */
    sources: z.record(z.string(), z.union([RdsSource, z.object({ id: z.string(), at: z.string() })])),
  }),
);
export type UpgradingNodes = z.infer<typeof UpgradingNodes>;
export type WrittenUpgradingNodes = z.input<typeof UpgradingNodes>;

/** The variable with `UpgradingNodes` as JSON. Only a stack that has such nodes sets it. */
export const UPGRADING_NODES = 'UPGRADING_NODES';

/**
 * Claims a run's slot, or reports that it is already sealed or running, or waits for maintenance.
 * A claim gets the next fence (attempt
 * number). Fails if the newest set is damaged, because a new manifest could not link to it.
 */
export const claimSlot = defineStep({
  name: 'claim-slot',
  env: [...LOCKING_VAULT_ENV, 'SIGNING_KEY'],
  /** `holder`: the execution's id (`$$.Execution.Id`), unique to this run. */
  input: z.strictObject({ run: RunRequest, holder: z.string().min(1) }),
  output: z.strictObject({
    /** The run with its slot normalized and without a successor that has not started, for the later steps. */
    run: Run,
    outcome: z.enum(['taken', 'sealed', 'running', 'postponed']),
    /** Attempt number, by `outcome`: this run's (`taken`), the lease holder's (`running`), the set's (`sealed`), or 1. */
    fence: Fence,
    /** Id of the set if the slot is sealed, otherwise empty. */
    set: z.string(),
  }),
  errors: [ChainDamaged, NotASlot, VaultUnavailable],
});
