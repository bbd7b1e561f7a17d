import { mkdirSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, jest, test } from '@jest/globals';
import { listFolderKeys } from '#local/folder/folder-names.ts';
import { createFolderTree } from '#local/folder/folder-tree.ts';

let root: string;
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), 'ledgerhold-names-'));
  mkdirSync(join(root, 'large'));
  for (let n = 0; n < 1000; n += 1) writeFileSync(join(root, `large/${n}`), '');
});
afterEach(() => {
  jest.restoreAllMocks();
  rmSync(root, { recursive: true });
});

test('a large folder’s listing is cached, and read again when the folder has changed', async () => {
  const tree = createFolderTree(root);
  jest.spyOn(Date, 'now').mockReturnValue(Date.now() + 60_000);
  const [first, second] = await Promise.all([listFolderKeys(tree, 'large/'), listFolderKeys(tree, 'large/')]);
  expect(second).toBe(first);
  writeFileSync(join(root, 'large/new'), '');
  // A real minute would have moved the folder's time.
  utimesSync(join(root, 'large'), 1, 1);
  expect(await listFolderKeys(tree, 'large/')).toEqual([...first, 'large/new']);
});

test('the listing of a folder that has just changed is not cached', async () => {
  const tree = createFolderTree(root);
  jest.spyOn(Date, 'now').mockReturnValue(Date.now() - 60_000);
  expect(await listFolderKeys(tree, 'large/')).not.toBe(await listFolderKeys(tree, 'large/'));
});
