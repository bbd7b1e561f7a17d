import { readFileSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { decodeConsecutiveBatches, encodeBatch } from '#ledgers/lightning/replication/log/batch.ts';
import { LogFixture } from './fixture.ts';
import { addsChannel, toyWrites } from './toy-writes.ts';

const batch = (epoch: number, number: number, text = `${epoch}/${number}`) => {
  const entries = [{ file: 'node/1.log', position: 7, bytes: Buffer.from(text) }];
  return { epoch, number, entries };
};
const encoded = (...batches: readonly ReturnType<typeof batch>[]) => Buffer.concat(batches.flatMap(encodeBatch));

describe('the batches of a journal', () => {
  test('a Lightning replica’s write-ahead journal reads back as written, ignoring a torn last batch', async () => {
    const before = encoded(batch(3, 0), batch(3, 1));
    const last = encoded(batch(3, 2, 'x'.repeat(6000)));
    await fc.assert(
      fc.property(fc.integer({ min: 0, max: 6000 }), fc.boolean(), (at, isOld) => {
        // What was there before: nothing, or an older epoch.
        const old = isOld ? encoded(batch(1, 2, 'y'.repeat(6000))) : Buffer.alloc(last.length);
        const torn = Buffer.concat([before, last.subarray(0, at), old.subarray(at)]);
        expect(decodeConsecutiveBatches(torn)).toEqual({ batches: [batch(3, 0), batch(3, 1)], beyond: undefined });
      }),
    );
    expect(decodeConsecutiveBatches(Buffer.concat([before, last])).batches).toHaveLength(3);
  });

  test('a Lightning replica detects a damaged batch of writes in the middle of its write-ahead journal', () => {
    const whole = encoded(batch(3, 0), batch(3, 1), batch(3, 2));
    whole[4096 + 60] = 0xff;
    expect(decodeConsecutiveBatches(whole)).toEqual({ batches: [batch(3, 0)], beyond: 3 });
  });
});

describe('the replica’s journal', () => {
  test('after a power failure, a Lightning replica recovers lost writes from its write-ahead journal', async () => {
    using here = new LogFixture();
    // Four batches fill a file: version 5 is in the other one.
    const [, , , , fifth = 0] = await here.write(toyWrites(6));
    rmSync(join(here.folder, 'acknowledged'));
    truncateSync(join(here.folder, '1.log'), 0);
    expect(await here.newest()).toBe(6);
    truncateSync(join(here.folder, '1.log'), fifth + 3);
    await here.write([addsChannel(7)]);
    expect(await here.newest()).toBe(7);
  });

  test('a Lightning replica with a corrupt journal file reports the damage every time it is opened', async () => {
    using here = new LogFixture();
    await here.write(toyWrites(4));
    const file = join(here.root, 'journal-1');
    const bytes = readFileSync(file);
    bytes[4096 + 60] = 0xff;
    writeFileSync(file, bytes);
    await expect(here.newest()).rejects.toThrow(/batch 1 of .*journal-1 is incomplete/);
    await expect(here.newest()).rejects.toMatchObject({ name: 'LogDamaged' });
  });
});
