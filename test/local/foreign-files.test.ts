import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test } from '@jest/globals';
import { refuseForeignFiles } from '../../src/local/foreign-files.ts';
import * as layout from '../../src/vault/layout.ts';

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
const document = layout.manifestKey('node-1', 1);

describe('a vault may begin in a folder', () => {
  test('that is not there, or has only what an operating system leaves on a disk', async () => {
    await refuseForeignFiles(join(folder, 'not/yet'));
    await put('lost+found/x', '.Trash-1000/info/x', 'System Volume Information/x', '.DS_Store');
    await refuseForeignFiles(folder);
  });

  test('whose files are a vault’s, whatever part of it has been copied there', async () => {
    await put(
      ...[layout.FORMAT_KEY, layout.publicKeyKey(hex), layout.endorsementKey(hex, hex), document],
      ...[layout.signatureKey(document, hex), layout.tombstoneKey('node-1', 1), layout.receiptKey(run, 'app', 'end')],
      ...[layout.chainFileKey('chain', 'slot-block-0-9.rlp.gz'), layout.recordKey('chain', 'slot-block-0-9.rlp')],
      ...[layout.chainManifestKey('chain', 1), layout.agreementKey({ ...run, node: 'chain' })],
      ...[layout.leaseKey('node-1', run.slot, 1), layout.drillKey('node-1', 1), layout.holdKey('node-1', 1)],
      ...[layout.settingsKey('chain', 1), layout.memberKey('bank-a', 1), layout.deliveryKey('bank-a', 1)],
      ...[layout.proofKey('bank-a', 1), layout.pieceKey(run, 'app-000001.tar'), 'canary/folder.txt'],
    );
    await refuseForeignFiles(folder);
  });
});

describe('a vault may not begin', () => {
  test.each(['README.md', 'Überweisung.pdf', 'sets/seal.ts', 'members/anna/photo.jpg', 'a/b/c/d.txt'])(
    'beside %s',
    async (name) => {
      await put(name);
      await expect(refuseForeignFiles(folder)).rejects.toMatchObject({
        ...{ name: 'FolderTaken', message: expect.stringContaining(name) },
        remedy: expect.stringContaining('only for the vault'),
      });
    },
  );

  test('among the sources of this software', async () => {
    const sources = join(import.meta.dirname, '../../src/vault');
    await expect(refuseForeignFiles(sources)).rejects.toMatchObject({ name: 'FolderTaken' });
  });
});
