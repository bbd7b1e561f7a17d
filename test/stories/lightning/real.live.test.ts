import { describe } from '@jest/globals';
import { CAN_CUT_POWER } from './loop-disk.ts';
import { createRealNetwork } from './real-network.ts';
import { defineStories } from './stories.ts';

const program = process.env['LEDGERHOLD_LIGHTNINGD'];

if (program === undefined)
  describe.skip('Core Lightning (LEDGERHOLD_LIGHTNINGD is not set)', () => defineStories(() => createRealNetwork('')));
else
  describe('Core Lightning, on the real program', () => defineStories(() => createRealNetwork(program), CAN_CUT_POWER));
