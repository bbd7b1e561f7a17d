import { describe, test } from '@jest/globals';
import { openRealDriver } from './real-driver.ts';
import { defineStories } from './stories.ts';

const program = process.env['LEDGERHOLD_MULTICHAIND'];

(program === undefined ? describe.skip : describe)(
  'real MultiChain nodes are backed up and restored (needs LEDGERHOLD_MULTICHAIND)',
  () => defineStories(() => openRealDriver(program ?? ''), test.concurrent),
);
