import { randomBytes } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { copyFileWithPeriodicSync, removeGradually } from '#ledgers/lightning/replication/log/in-steps.ts';

const MEGABYTE = 1024 * 1024;

let folder = '';
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'ledgerhold-steps-'));
});
afterAll(() => rmSync(folder, { recursive: true }));

test('a file copied with periodic fsyncs has every byte, whatever its size', () => {
  const from = join(folder, 'from');
  const to = join(folder, 'to');
  for (const size of [0, 1, 4 * MEGABYTE, 4 * MEGABYTE + 1]) {
    writeFileSync(from, randomBytes(size));
    copyFileWithPeriodicSync(from, to);
    expect(readFileSync(to).equals(readFileSync(from))).toBe(true);
  }
});

test('a Lightning replica deletes a large file’s name before shrinking it, so readers see it was deleted', async () => {
  const path = join(folder, 'old');
  writeFileSync(path, Buffer.alloc(33 * MEGABYTE));
  await using reader = await open(path);
  const removal = removeGradually(path);
  for (let { size } = await reader.stat(); size === 33 * MEGABYTE;) ({ size } = await reader.stat());
  expect((await reader.stat()).nlink).toBe(0);
  await removal;
  expect((await reader.stat()).size).toBe(MEGABYTE);
});
