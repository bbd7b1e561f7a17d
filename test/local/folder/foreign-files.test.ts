import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { assertOnlyVaultFiles } from '#local/folder/foreign-files.ts';
import { listKeys } from '#vault/access/listing.ts';
import * as layout from '#vault/layout/layout.ts';

let folder: string;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'ledgerhold-foreign-'));
});
afterEach(() => rm(folder, { recursive: true }));

async function put(...names: readonly string[]): Promise<void> {
  for (const name of names) {
    await mkdir(dirname(join(folder, name)), { recursive: true });
    await writeFile(join(folder, name), '');
  }
}

const hex = 'a'.repeat(64);
const run = { node: 'node-1', slot: '2026-11-21T08:00:00Z', fence: 1 };
const document = layout.getManifestKey('node-1', 1);

describe('a new vault may be created in a folder', () => {
  test('a new vault may be created in a folder that is missing, or has only operating system files', async () => {
    await assertOnlyVaultFiles(join(folder, 'not/yet'));
    await put('lost+found/x', '.Trash-1000/info/x', 'System Volume Information/x', '.DS_Store');
    await assertOnlyVaultFiles(folder);
  });

  test('a folder that holds only Ledgerhold’s own kinds of files is accepted as the place for a new vault', async () => {
    await put(
      layout.FORMAT_KEY,
      layout.getPublicKeyObjectKey(hex),
      layout.getEndorsementKey(hex, hex),
      document,
      layout.getSignatureKey(document, hex),
      layout.getTombstoneKey('node-1', 1),
      layout.getReceiptKey(run, 'app', 'end'),
      layout.getChainFileKey('chain', 'slot-block-0-9.rlp.gz'),
      layout.getRecordKey('chain', 'slot-block-0-9.rlp'),
      layout.getChainManifestKey('chain', 1),
      layout.getAgreementKey({ ...run, node: 'chain' }),
      layout.getLeaseKey('node-1', run.slot, 1),
      layout.getDrillKey('node-1', 1),
      layout.getHoldKey('node-1', 1),
      layout.getSettingsKey('chain', 1),
      layout.getMemberKey('bank-a', 1),
      layout.getDeliveryReceiptKey('bank-a', 1),
      layout.getReadBackKey('bank-a', 1),
      layout.getChunkKey(run, 'app-000001.tar'),
      'canary/folder.txt',
    );
    await assertOnlyVaultFiles(folder);
  });
});

describe('a new vault may not be created', () => {
  test.each(['README.md', 'Überweisung.pdf', 'sets/seal.ts', 'members/anna/photo.jpg', 'a/b/c/d.txt'])(
    'creating a vault is refused in a folder that holds the unrelated file %s',
    async (name) => {
      await put(name);
      await expect(assertOnlyVaultFiles(folder)).rejects.toMatchObject({
        name: 'FolderTaken',
        message: expect.stringContaining(name),
        remedy: expect.stringContaining('only for the vault'),
      });
    },
  );

  test('a new vault may not be created in Ledgerhold’s source folder', async () => {
    const sources = join(import.meta.dirname, '../../../src/vault');
    await expect(assertOnlyVaultFiles(sources)).rejects.toMatchObject({ name: 'FolderTaken' });
  });
});

test('files that a Mac, Windows or a NAS leaves at any depth are not objects of the vault', async () => {
  const key = layout.getPublicKeyObjectKey(hex);
  const litter = ['.DS_Store', `._${hex}.pem`, 'Thumbs.db', `@eaDir/${hex}.pem@SynoEAStream`, '#recycle/desktop.ini'];
  await put(key, `${key}:Zone.Identifier`, ...litter, ...litter.map((name) => `keys/${name}`));
  await assertOnlyVaultFiles(folder);
  expect(await listKeys(createFolderVault(folder), '')).toEqual([key]);
});
