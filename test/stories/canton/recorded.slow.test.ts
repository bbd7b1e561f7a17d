import { join } from 'node:path';
import { describe } from '@jest/globals';
import { describeWithPostgres } from '../../support/postgres.ts';
import { openRecordedDriver } from './recorded-driver.ts';
import { defineStories } from './stories.ts';

const fixtures = process.env['LEDGERHOLD_FIXTURES'];

(fixtures === undefined ? describe.skip : describeWithPostgres)(
  'recorded Canton data is backed up and restored (needs LEDGERHOLD_FIXTURES)',
  () => defineStories((server) => openRecordedDriver(join(fixtures ?? '', 'canton/3.5'), server)),
);
