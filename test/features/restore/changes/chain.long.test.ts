import { describe } from '@jest/globals';
import { CHAIN_CHANGES, ChainSite } from '#test/support/restore/changes/chain.ts';
import { testChanges } from '#test/support/restore/changes/sweep.ts';

describe('for a chain’s validator', () => testChanges(() => ChainSite.create(), CHAIN_CHANGES));
