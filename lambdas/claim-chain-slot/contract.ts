import * as z from 'zod';
import { AskedChainRun, ChainRun } from '../../src/core/chain/chain.ts';
import { Fence } from '../../src/core/names.ts';
import { ChainDamaged } from '../../src/core/sets/manifest.ts';
import { NotASlot } from '../../src/core/sets/run.ts';
import { defineStep } from '../../src/core/step.ts';
import { VaultUnavailable } from '../../src/core/vault.ts';

/**
 * Claims the slot of a run for a chain. If the hourly schedule started the run, it first reads the settings in the
 * vault, and ends if no run is due.
 */
export const claimChainSlot = defineStep({
  name: 'claim-chain-slot',
  env: ['VAULT_BUCKET', 'VAULT_PREFIX', 'VAULT_ACCOUNT', 'VAULT_LOCK', 'TICK'],
  /** `holder`: the execution's id (`$$.Execution.Id`), unique to this run. */
  input: z.strictObject({ run: AskedChainRun, holder: z.string().min(1) }),
  output: z.strictObject({
    /** The run, with its slot in the standard form. The later steps use it. */
    run: ChainRun,
    outcome: z.enum(['taken', 'sealed', 'running', 'not-due']),
    /** The attempt's number: ours if taken, the holder's if running, the manifest's if sealed, 1 if there was none. */
    fence: Fence,
    /** Number of the manifest, if sealed; else 0. */
    seq: z.int().min(0),
  }),
  errors: [ChainDamaged, NotASlot, VaultUnavailable],
});
