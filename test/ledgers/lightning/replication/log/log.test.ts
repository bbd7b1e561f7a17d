import { readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import { startNewLogFromDatabase } from '#ledgers/lightning/replication/log/reset.ts';
import { add, LogFixture } from './fixture.ts';
import { addsChannel, toyWrites } from './toy-writes.ts';

const damaged = expect.objectContaining({ name: 'LogDamaged' });

describe('the replica’s write log', () => {
  test('a Lightning replica drops only a half-written last change, and accepts it when it is sent again', async () => {
    using here = new LogFixture();
    const [, second = 0] = await here.write(toyWrites(3));
    here.loseJournal();
    rmSync(join(here.folder, 'acknowledged'));
    truncateSync(join(here.folder, '1.log'), second + 50);
    expect(await here.with(({ newest, currentFileBytes }) => [newest, currentFileBytes])).toEqual([2, second]);
    await here.write([addsChannel(3), addsChannel(4)]);
    expect(await here.newest()).toBe(4);
  });

  test('a Lightning replica reports damage if an earlier write has changed on disk', async () => {
    using here = new LogFixture();
    const [first = 0] = await here.write(toyWrites(3));
    here.loseJournal();
    const file = join(here.folder, '1.log');
    const changed = readFileSync(file);
    changed[first + 50] = (changed[first + 50] ?? 0) ^ 1;
    writeFileSync(file, changed);
    await expect(here.newest()).rejects.toEqual(damaged);
  });

  test('a Lightning replica reports damage if its last acknowledged writes are missing', async () => {
    using here = new LogFixture();
    const [, second = 0] = await here.write(toyWrites(3));
    here.loseJournal();
    truncateSync(join(here.folder, '1.log'), second);
    await expect(here.newest()).rejects.toThrow(/1\.log is damaged: it ends at byte/);
  });

  test('a Lightning replica reports damage if a whole file of stored writes is missing', async () => {
    using here = new LogFixture();
    await here.with(async (log) => {
      for (const write of toyWrites(3)) await add(log, write);
      await log.rotate();
      await add(log, addsChannel(4));
    });
    for (const file of ['1.log', '2.log']) {
      const path = join(here.folder, file);
      const bytes = readFileSync(path);
      rmSync(path);
      await expect(here.newest()).rejects.toEqual(damaged);
      writeFileSync(path, bytes);
    }
    expect(await here.newest()).toBe(4);
  });

  test('a Lightning replica accepts a database version that wraps to 0 after 2^32 - 1', async () => {
    using here = new LogFixture();
    await here.write([]);
    writeFileSync(join(here.folder, '1-4294967294.sqlite'), '');
    await here.write([4294967295, 0, 1].map((version) => addsChannel(version)));
    await expect(here.write([addsChannel(4294967295)])).rejects.toThrow(/older/);
    expect(await here.newest()).toBe(1);
  });

  test('a Lightning replica cannot be reset to an older database, even after a power failure', async () => {
    using here = new LogFixture();
    await here.write(toyWrites(3));
    rmSync(join(here.folder, 'acknowledged'));
    await here.write([]);
    const database = join(here.folder, 'uploaded');
    writeFileSync(database, '');
    expect(() => startNewLogFromDatabase(here.folder, database, 2)).toThrow(
      /has version 2, but the replica has acknowledged version 3/,
    );
    startNewLogFromDatabase(here.folder, database, 3);
    expect(await here.newest()).toBe(3);
  });
});
