import { mkdtemp, readdir, readFile, rm, utimes, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import * as fc from 'fast-check';
import { appendProgress, readProgress, removeAbandonedProgress } from '#local/state/progress-file.ts';

let folder: string;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'ledgerhold-test-'));
});
afterEach(() => rm(folder, { recursive: true }));

test('a cut or changed file yields only entries that were saved, and takes further ones', async () => {
  const path = join(folder, 'one.progress');
  const entries = [1, 2, 3].map((n) => ({ id: `file ${n}`, seals: [{ first: n }] }));
  for (const entry of entries) appendProgress(path, entry);
  const whole = await readFile(path);
  expect(await readProgress(path)).toEqual(entries);

  const position = fc.nat(whole.length - 1);
  await fc.assert(
    fc.property(position, position, fc.nat(255), async (cutAt, changeAt, value) => {
      await writeFile(path, whole.map((byte, at) => (at === changeAt ? value : byte)).subarray(0, cutAt));
      appendProgress(path, { id: 'later' });

      const read = await readProgress(path);
      expect(read.pop()).toEqual({ id: 'later' });
      expect(entries).toEqual(expect.arrayContaining(read));
    }),
  );
});

test('only old progress files are removed as abandoned', async () => {
  for (const name of ['old.progress', 'new.progress', 'old.json']) await writeFile(join(folder, name), '');
  for (const name of ['old.progress', 'old.json']) await utimes(join(folder, name), 1, 1);

  await removeAbandonedProgress(folder, 3_600_000);
  expect((await readdir(folder)).sort()).toEqual(['new.progress', 'old.json']);
});
