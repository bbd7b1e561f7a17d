import { mkdtemp, readdir, rm, utimes, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import { createActivityCounter } from '#local/state/active-processes.ts';

let folder: string;

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'ledgerhold-test-'));
});
afterEach(() => rm(folder, { recursive: true }));

async function leaveMark(name: string, secondsAgo: number): Promise<void> {
  const at = new Date(Date.now() - secondsAgo * 1000);
  await writeFile(join(folder, name), '');
  await utimes(join(folder, name), at, at);
}

test('active processes count each other', async () => {
  expect(await createActivityCounter(folder)()).toBe(1);
  expect(await createActivityCounter(folder)()).toBe(2);
});

test('an idle process does not count, and the mark of one that has ended long ago is removed', async () => {
  await leaveMark('idle', 10);
  await leaveMark('ended', 3600);

  expect(await createActivityCounter(folder)()).toBe(1);
  expect((await readdir(folder)).filter((name) => name === 'idle' || name === 'ended')).toEqual(['idle']);
});

test('a process that cannot write the folder counts as the only one', async () => {
  await leaveMark('file', 0);

  expect(await createActivityCounter(join(folder, 'file', 'transfers'))()).toBe(1);
});
