import { readFileSync } from 'node:fs';
import { expect, test } from '@jest/globals';
import { findFolder, listFolders } from '#core/storage/vault-folders.ts';
import { planRecordChanges } from '#vault/catch-up/records.ts';
import { copyMissingVaultObjects } from '#vault/copies/copy-vault.ts';
import { isVaultKey } from '#vault/files/uncited.ts';
import * as layout from '#vault/layout/layout.ts';
import { verifyUnsignedRecords } from '#vault/verify/verify-auxiliary.ts';
import { MemoryVault } from '../../fakes/memory-vault.ts';

test('every prefix of the layout lies in a listed folder', () => {
  const prefixes = Object.entries(layout)
    .filter(([name]) => /prefix$/i.test(name))
    .map(([, each]) => (typeof each === 'string' ? each : (each as (name: string) => string)('a')));
  expect(prefixes).toContain('holds/a/');
  expect(prefixes.filter((prefix) => findFolder(prefix) === undefined)).toEqual([]);
});

test('the format page names every listed folder', () => {
  const page = readFileSync('spec/formats/vault-v1.md', 'utf8');
  const all = listFolders('node log', 'member log', 'files', 'special', 'backups', 'cache', 'local');
  expect(all.filter((name) => !page.includes(`\`${name}/`))).toEqual([]);
});

test.each(listFolders('node log'))('a record in %s/ is copied, caught up and verified', async (folder) => {
  const vault = new MemoryVault();
  const second = new MemoryVault();
  const key = `${folder}/a/00000001.json`;
  await vault.putOnce(key, Buffer.from('{}'));
  expect(isVaultKey(key)).toBe(true);
  await copyMissingVaultObjects(vault, second, { nodes: ['a'] });
  const { take } = await planRecordChanges(new MemoryVault(), { vault: second, isMember: false }, []);
  expect(take).toEqual([key]);
  const damaged = (await verifyUnsignedRecords(vault, undefined)).map(({ about }) => about);
  expect(damaged).toEqual(folder === 'drills' ? [] : [key]);
});
