import { readFile } from 'node:fs/promises';
import { describe, jest } from '@jest/globals';
import { SpliceDriver } from './driver.ts';
import { defineStories } from './stories.ts';

// A story starts the validator up to three times, and Splice allows each start ten minutes.
jest.setTimeout(40 * 60_000);

const file = process.env['LEDGERHOLD_SPLICE'];

(file === undefined ? describe.skip : describe)('a real Splice validator is recovered (needs LEDGERHOLD_SPLICE)', () =>
  defineStories(async () => SpliceDriver.parse(JSON.parse(await readFile(file ?? '', 'utf8')))),
);
