import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { listLogFiles } from '#ledgers/lightning/replication/log/files.ts';
import { rebuildDatabase } from '#ledgers/lightning/replication/log/rebuild.ts';
import { describeWithMount, withSmallDisk } from '#test/support/small-disk.ts';
import { add, LogFixture } from './fixture.ts';
import { addsChannel, FIRST } from './toy-writes.ts';

describeWithMount('a full disk on the replica', () => {
  test('a full disk on the replica makes the node wait, and loses no acknowledged write', async () => {
    const parent = mkdtempSync(join(tmpdir(), 'ledgerhold-full-disk-'));
    const disk = join(parent, 'disk');
    await withSmallDisk(disk, '200k', async () => {
      const filler = join(disk, 'filler');
      writeFileSync(filler, Buffer.alloc(60_000));
      const here = new LogFixture(disk);
      const large = (version: number) => addsChannel(version, 'x'.repeat(3000));
      await here.with(async (log) => {
        await add(log, FIRST);
        let version = 1;
        const fill = async () => {
          for (;;) {
            await add(log, large(version + 1));
            version += 1;
          }
        };
        await expect(fill()).rejects.toMatchObject({
          name: 'TargetAway',
          message: expect.stringMatching(/no space left/),
        });
        expect(log.newest).toBe(version);
        rmSync(filler);
        await add(log, large(version + 1));
        expect(log.newest).toBe(version + 1);
      });
      const newest = await here.newest();
      here.loseJournal();
      expect(await here.newest()).toBe(newest);
    });
    rmSync(parent, { recursive: true });
  });

  test('a full disk during a Lightning database rebuild is not reported as corruption', async () => {
    using here = new LogFixture();
    await here.write([FIRST, addsChannel(2, 'x'.repeat(100_000))]);
    const disk = join(here.root, 'disk');
    await withSmallDisk(disk, '64k', async () => {
      const options = { folder: here.folder, files: listLogFiles(here.folder), to: join(disk, 'rebuilt') };
      expect(() => rebuildDatabase(options)).toThrow(
        expect.objectContaining({ name: 'Error', message: 'database or disk is full' }),
      );
    });
  });
});
