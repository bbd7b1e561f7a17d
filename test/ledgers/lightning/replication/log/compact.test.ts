import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { afterEach, expect, jest, test } from '@jest/globals';
import { compactLogsIntoSnapshot } from '#ledgers/lightning/replication/log/compact.ts';
import { getLogPath, listLogFiles } from '#ledgers/lightning/replication/log/files.ts';
import { WriteJournal } from '#ledgers/lightning/replication/log/journal.ts';
import { rebuildDatabase } from '#ledgers/lightning/replication/log/rebuild.ts';
import type { Write } from '#ledgers/lightning/replication/ports.ts';
import { add, LogFixture } from './fixture.ts';
import { addsChannel, FIRST, toyWrites } from './toy-writes.ts';

afterEach(() => void jest.restoreAllMocks());

/** The version of the newest state, and how many rows this table has in it. */
function rebuilt({ root, folder }: LogFixture, table: string): { version: number; rows: number } {
  const to = join(root, 'rebuilt');
  const version = rebuildDatabase({ folder, files: listLogFiles(folder), to });
  using database = new DatabaseSync(to);
  return { version, rows: database.prepare(`SELECT * FROM ${table}`).all().length };
}

const withStatement = (statement: string, { version, statements }: Write): Write => ({
  version,
  statements: [statement, ...statements],
});

test.each([0, 1, 2])(
  'a Lightning replica still enforces SQLite foreign keys after log rotation fails after %i fsyncs',
  async (syncs) => {
    using here = new LogFixture();
    // As every new node begins.
    await here.write([
      FIRST,
      { version: 1, statements: ['PRAGMA foreign_keys = OFF;'] },
      addsChannel(2),
      { version: 2, statements: ['PRAGMA foreign_keys = ON;'] },
      withStatement('INSERT INTO htlcs (channel) VALUES (1)', addsChannel(3)),
    ]);
    await here.with(async (log) => {
      const store = Reflect.get(WriteJournal.prototype, 'store');
      let left = syncs;
      const failing = jest.spyOn(WriteJournal.prototype, 'store').mockImplementation(function (
        this: WriteJournal,
        ...given
      ) {
        left -= 1;
        return left < 0 ? Promise.reject(new Error('the disk fails')) : store.apply(this, given);
      });
      await Promise.allSettled([log.rotate()]);
      failing.mockRestore();
    });
    await here.write([withStatement('DELETE FROM channels WHERE id = 1', addsChannel(4))]);
    expect(rebuilt(here, 'htlcs')).toEqual({ version: 4, rows: 0 });
  },
);

test('writes that arrive while a Lightning replica compacts its log are applied exactly once', async () => {
  using here = new LogFixture();
  await here.with(async (log) => {
    for (const write of toyWrites(3)) await add(log, write);
    writeFileSync(getLogPath(here.folder, 2), '');
    const finished = await log.rotate();
    for (const version of [4, 5, 6]) await add(log, addsChannel(version));
    await log.flush();
    await compactLogsIntoSnapshot(finished);
  });
  expect(await here.newest()).toBe(6);
  expect(rebuilt(here, 'channels')).toEqual({ version: 6, rows: 5 });
});
