import { describe } from '@jest/globals';
import { openRealDriver } from './real-driver.ts';
import { defineStories } from './stories.ts';

const program = process.env['LEDGERHOLD_CANTON'];

(program === undefined ? describe.skip : describe)('Canton, on the bin/canton in LEDGERHOLD_CANTON', () =>
  defineStories((server, folder) => openRealDriver(program ?? '', server, folder)),
);
