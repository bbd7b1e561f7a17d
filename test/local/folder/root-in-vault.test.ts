import { chownSync, mkdtempDisposableSync, readdirSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { refillReserveFile } from '#local/disk/reserve.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { createJsonStore } from '#local/state/json-store.ts';

const testAsRoot = process.getuid?.() === 0 ? test : test.skip;

testAsRoot('what root writes into the vault and the state of a service belongs to that service', async () => {
  using home = mkdtempDisposableSync(join(tmpdir(), 'ledgerhold-owner-'));
  chownSync(home.path, 4321, 4321);
  await createFolderVault(join(home.path, 'vault')).putOnce('a/b/c.json', Buffer.from('{}'));
  await refillReserveFile(join(home.path, 'vault'));
  await createJsonStore(join(home.path, 'state/mounts.json')).write({});
  const names = readdirSync(home.path, { recursive: true, encoding: 'utf8' });
  expect(names).toContain('vault/a/b/c.json');
  expect(names.filter((name) => statSync(join(home.path, name)).uid !== 4321)).toEqual([]);
});
