import * as z from 'zod';
import { BlockRange, ChainRun, FILES_PER_RUN } from '#core/chain/chain.ts';
import { Fence } from '#core/names.ts';
import { StaleFence } from '#core/sets/slot.ts';
import { defineStep, LOCKING_VAULT_ENV } from '#core/step.ts';
import { VaultUnavailable } from '#core/vault.ts';

/**
 * Splits the agreed blocks into one range per file. Ranges exported by an earlier attempt are kept, to reuse the files.
 */
export const planRanges = defineStep({
  name: 'plan-ranges',
  env: [...LOCKING_VAULT_ENV, 'BLOCKS_PER_FILE'],
  input: z.strictObject({ run: ChainRun, fence: Fence }),
  output: z.strictObject({ ranges: z.array(BlockRange).max(2 * FILES_PER_RUN) }),
  errors: [StaleFence, VaultUnavailable],
});
