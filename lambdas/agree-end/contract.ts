import * as z from 'zod';
import {
  AnotherChain,
  BlockNumber,
  ChainRun,
  ConsensusStalled,
  HistoryDamaged,
  NodeBehind,
  NodeUnavailable,
  ValidatorsUnreachable,
} from '#core/chain/chain.ts';
import { Fence } from '#core/names.ts';
import { ChainDamaged } from '#core/sets/manifest.ts';
import { StaleFence } from '#core/sets/slot.ts';
import { defineStep, LOCKING_VAULT_ENV } from '#core/step.ts';
import { VaultUnavailable } from '#core/vault.ts';

/**
 * Finds the newest block that the network agrees on, and checks that the newest records still belong to the chain.
 * Stores what each validator answered.
 */
export const agreeEnd = defineStep({
  name: 'agree-end',
  env: [...LOCKING_VAULT_ENV, 'CHAINS'],
  input: z.strictObject({ run: ChainRun, fence: Fence }),
  output: z.strictObject({
    /** Number of the first block to export; `end` + 1 if there are no new blocks. */
    start: BlockNumber,
    end: BlockNumber,
    /** Records of blocks that are no longer in the chain. */
    orphaned: z.int().min(0),
  }),
  errors: [
    AnotherChain,
    ChainDamaged,
    ConsensusStalled,
    ValidatorsUnreachable,
    HistoryDamaged,
    NodeBehind,
    NodeUnavailable,
    StaleFence,
    VaultUnavailable,
  ],
});
