import * as fs from 'node:fs';
import { expect, jest, test } from '@jest/globals';

const file = Buffer.alloc(12, '.');
let bytesPerWrite = 0;

jest.unstable_mockModule('node:fs', () => ({
  ...fs,
  writev: (_fd: number, buffers: Buffer[], position: number, done: (error: null, result: unknown) => void) =>
    done(null, { bytesWritten: Buffer.concat(buffers).copy(file, position, 0, bytesPerWrite) }),
}));
const { writeAllAt } = await import('#ledgers/lightning/replication/log/write-all.ts');

test.each([1, 2, 3, 4, 9])(
  'a file write that stores only %i bytes at a time is continued to the end',
  async (bytes) => {
    bytesPerWrite = bytes;
    file.fill('.');
    const buffers = ['abc', '', 'd', 'efghi', ''].map((each) => Buffer.from(each));
    await writeAllAt(0, buffers, 2);
    expect(file.toString()).toBe('..abcdefghi.');
  },
);
