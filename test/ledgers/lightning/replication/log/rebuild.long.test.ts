import { join } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import { listLogFiles } from '#ledgers/lightning/replication/log/files.ts';
import { rebuildDatabase } from '#ledgers/lightning/replication/log/rebuild.ts';
import { onlyInLongRun } from '#test/support/seeds.ts';
import { LogFixture } from './fixture.ts';
import { contentOf, RECORDINGS, recordedDatabase, recordedWrites } from './recordings.ts';

const describeRecorded = RECORDINGS === undefined ? describe.skip : describe;

describeRecorded('what lightningd 26.06.6 has written (LEDGERHOLD_FIXTURES)', () => {
  test.each([
    ...onlyInLongRun({ name: '200 payments', recordings: ['c-A'], database: 'c-A' }),
    { name: 'three kills', recordings: ['d-B'], database: 'd-B' },
  ])(
    '$name: a Lightning database rebuilt from replicated writes equals the original, row ids included',
    async ({ recordings, database }) => {
      using here = new LogFixture();
      const to = join(here.root, 'rebuilt.sqlite');
      here.writeUnchecked(recordings.flatMap(recordedWrites));
      expect(rebuildDatabase({ folder: here.folder, files: listLogFiles(here.folder), to })).toBe(await here.newest());
      expect(contentOf(to)).toEqual(contentOf(recordedDatabase(database, join(here.root, 'real.sqlite'))));
    },
  );
});
