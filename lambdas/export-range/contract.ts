import * as z from 'zod';
import { BlockRange, ChainRun, NodeUnavailable, ReorganisedMeanwhile } from '#core/chain/chain.ts';
import { GenesisSettings } from '#core/chain/settings.ts';
import { Fence } from '#core/names.ts';
import { StaleFence } from '#core/sets/slot.ts';
import { defineStep, LOCKING_VAULT_ENV } from '#core/step.ts';
import { VaultUnavailable } from '#core/vault.ts';

/**
 * Reads the blocks of one file from the node, verifies each, and stores the file and its record. Uses the file of an
 * earlier attempt if there is one.
 */
export const exportRange = defineStep({
  name: 'export-range',
  env: [...LOCKING_VAULT_ENV, 'CHAINS'],
  settings: GenesisSettings,
  input: z.strictObject({ run: ChainRun, fence: Fence, range: BlockRange }),
  output: z.strictObject({
    file: z.string(),
    blocks: z.int().min(1),
    /** Size of the stored file. */
    size: z.int().min(1),
    /** True if a file from an earlier attempt was fully verified and reused. */
    adopted: z.boolean(),
  }),
  errors: [NodeUnavailable, ReorganisedMeanwhile, StaleFence, VaultUnavailable],
});
