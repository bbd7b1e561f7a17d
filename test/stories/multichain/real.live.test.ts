import { describe, test } from '@jest/globals';
import { openRealDriver } from './real-driver.ts';
import { defineStories } from './stories.ts';

const program = process.env['LEDGERHOLD_MULTICHAIND'];

(program === undefined ? describe.skip : describe)(
  'backup and restore of real MultiChain (needs LEDGERHOLD_MULTICHAIND)',
  () => defineStories(() => openRealDriver(program ?? ''), test.concurrent),
);
