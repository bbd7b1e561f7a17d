import { join } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import { listLogFiles } from '#ledgers/lightning/replication/log/files.ts';
import { rebuildDatabase } from '#ledgers/lightning/replication/log/rebuild.ts';
import { LogFixture } from './fixture.ts';
import { contentOf, RECORDINGS, recordedDatabase, recordedWrites } from './recordings.ts';
import { addsChannel, toyWrites } from './toy-writes.ts';

test('if an older release stored two Lightning writes with one sequence number, a restore uses the last', async () => {
  using here = new LogFixture();
  const to = join(here.root, 'rebuilt.sqlite');
  here.writeUnchecked([...toyWrites(2), addsChannel(2, 'instead')]);
  await here.write([addsChannel(3, 'next')]);
  expect(rebuildDatabase({ folder: here.folder, files: listLogFiles(here.folder), to })).toBe(3);
  expect(contentOf(to).filter((row) => row.startsWith('channels'))).toEqual([
    expect.stringContaining('instead'),
    expect.stringContaining('next'),
  ]);
});

const describeRecorded = RECORDINGS === undefined ? describe.skip : describe;

describeRecorded('what lightningd 26.06.6 has written (LEDGERHOLD_FIXTURES)', () => {
  test.each([
    { name: 'a first start', recordings: ['a'], database: 'a' },
    { name: 'a restart', recordings: ['a', 'b'], database: 'b' },
  ])(
    '$name: the database rebuilt from replicated writes equals lightningd’s, including rowids',
    async ({ recordings, database }) => {
      using here = new LogFixture();
      const to = join(here.root, 'rebuilt.sqlite');
      await here.write(recordings.flatMap(recordedWrites));
      expect(rebuildDatabase({ folder: here.folder, files: listLogFiles(here.folder), to })).toBe(await here.newest());
      expect(contentOf(to)).toEqual(contentOf(recordedDatabase(database, join(here.root, 'real.sqlite'))));
    },
  );
});
