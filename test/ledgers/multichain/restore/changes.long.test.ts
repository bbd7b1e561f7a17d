import { describe } from '@jest/globals';
import '#test/support/no-pauses.ts';
import { MULTICHAIN_CHANGES, MultiChainSite } from '#test/support/multichain/changes.ts';
import { testChanges } from '#test/support/restore/changes/sweep.ts';

describe('for a MultiChain miner', () => testChanges(() => MultiChainSite.create(), MULTICHAIN_CHANGES));
