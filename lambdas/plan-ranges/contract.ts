import * as z from 'zod';
import { BlockRange, ChainRun, FILES_PER_RUN } from '../../src/core/chain/chain.ts';
import { Fence } from '../../src/core/names.ts';
import { StaleFence } from '../../src/core/sets/slot.ts';
import { defineStep } from '../../src/core/step.ts';
import { VaultUnavailable } from '../../src/core/vault.ts';

/**
 * Divides the agreed blocks into files. Files of an earlier attempt keep their ends, so that they can be used again.
 */
export const planRanges = defineStep({
  name: 'plan-ranges',
  env: ['VAULT_BUCKET', 'VAULT_PREFIX', 'VAULT_ACCOUNT', 'VAULT_LOCK', 'BLOCKS_PER_FILE'],
  input: z.strictObject({ run: ChainRun, fence: Fence }),
  output: z.strictObject({ ranges: z.array(BlockRange).max(2 * FILES_PER_RUN) }),
  errors: [StaleFence, VaultUnavailable],
});
