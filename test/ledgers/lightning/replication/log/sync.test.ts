import * as fs from 'node:fs';
import { beforeEach, expect, jest, test } from '@jest/globals';
import { addsChannel, toyWrites } from './toy-writes.ts';

type Done = (error: Error | null) => void;

const syncs: string[] = [];
let failing = 0;

jest.unstable_mockModule('node:fs', () => ({
  ...fs,
  fdatasync: (fd: number, done: Done) => {
    syncs.push('begun');
    if (failing > 0) {
      failing -= 1;
      setImmediate(done, new Error('the disk is gone'));
      return;
    }
    fs.fdatasync(fd, (error) => {
      syncs.push('ended');
      done(error);
    });
  },
}));
const { add, LogFixture } = await import('./fixture.ts');

beforeEach(() => {
  syncs.length = 0;
});

test('a Lightning replica acknowledges a write after exactly one fsync, never before', async () => {
  using here = new LogFixture();
  await here.with(async (log) => {
    for (const write of toyWrites(3)) {
      await add(log, write);
      expect(syncs.splice(0)).toEqual(['begun', 'ended']);
    }
  });
});

test('a Lightning replica does not acknowledge a write whose fsync failed, and rewrites it when resent', async () => {
  using here = new LogFixture();
  await here.with(async (log) => {
    for (const write of toyWrites(2)) await add(log, write);
    failing = 1;
    await expect(add(log, addsChannel(3))).rejects.toMatchObject({
      name: 'TargetAway',
      message: expect.stringMatching(/the disk is gone/),
    });
    expect(log.newest).toBe(2);
    syncs.length = 0;
    await add(log, addsChannel(3));
    expect(syncs).toEqual(['begun', 'ended']);
  });
  expect(await here.newest()).toBe(3);
});
