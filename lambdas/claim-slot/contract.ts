import * as z from 'zod';
import { Fence } from '../../src/core/names.ts';
import { ChainDamaged } from '../../src/core/sets/manifest.ts';
import { AskedRun, NotASlot, Run } from '../../src/core/sets/run.ts';
import { defineStep } from '../../src/core/step.ts';
import { VaultUnavailable } from '../../src/core/vault.ts';

/**
 * Claims a run's slot: it is sealed, running, or taken with the next fence. Refuses if the newest set is damaged,
 * because no set could follow it.
 */
export const claimSlot = defineStep({
  name: 'claim-slot',
  env: ['VAULT_BUCKET', 'VAULT_PREFIX', 'VAULT_ACCOUNT', 'VAULT_LOCK'],
  /** `holder`: the execution's id (`$$.Execution.Id`), unique to this run. */
  input: z.strictObject({ run: AskedRun, holder: z.string().min(1) }),
  output: z.strictObject({
    /** The run, with its slot in the standard form. The later steps use it. */
    run: Run,
    outcome: z.enum(['taken', 'sealed', 'running']),
    /** The attempt's number: ours if taken, the holder's if running, the set's if sealed. */
    fence: Fence,
    /** The set if sealed, else empty. */
    set: z.string(),
  }),
  errors: [ChainDamaged, NotASlot, VaultUnavailable],
});
