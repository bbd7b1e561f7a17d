import * as z from 'zod';
import { ChainRun, ChainRunRequest } from '#core/chain/chain.ts';
import { Fence } from '#core/names.ts';
import { ChainDamaged } from '#core/sets/manifest.ts';
import { NotASlot } from '#core/sets/run.ts';
import { defineStep, LOCKING_VAULT_ENV } from '#core/step.ts';
import { VaultUnavailable } from '#core/vault.ts';

/**
 * Claims the slot of a chain backup run. A run started by the hourly schedule first reads the chain's settings from
 * the vault, and stops if no backup is due.
 */
export const claimChainSlot = defineStep({
  name: 'claim-chain-slot',
  env: [...LOCKING_VAULT_ENV, 'TICK'],
  /** `holder`: the execution's id (`$$.Execution.Id`), unique to this run. */
  input: z.strictObject({ run: ChainRunRequest, holder: z.string().min(1) }),
  output: z.strictObject({
    /** The run with its slot normalized, for the later steps. */
    run: ChainRun,
    outcome: z.enum(['taken', 'sealed', 'running', 'not-due']),
    /** Attempt number, by `outcome`: this run's (`taken`), the other run's (`running`, `sealed`), or 1 (`not-due`). */
    fence: Fence,
    /** Sequence number of the manifest if sealed, otherwise 0. */
    seq: z.int().min(0),
  }),
  errors: [ChainDamaged, NotASlot, VaultUnavailable],
});
