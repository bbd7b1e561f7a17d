import { mkdirSync, mkdtempSync, rmSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { createFolderJanitor, createFolderVault } from '#local/folder/folder-vault.ts';
import { behavesLikeAVault } from '../../conformance/behaves-like-a-vault.ts';

behavesLikeAVault('a folder', async () => {
  const home = await mkdtemp(join(tmpdir(), 'ledgerhold-vault-'));
  const path = join(home, 'not', 'yet', 'there');
  return {
    vault: createFolderVault(path),
    janitor: createFolderJanitor(path),
    cleanup: () => rm(home, { recursive: true }),
  };
});

test('cleanup of unfinished vault files spares one that is still being written, however old it seems', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'ledgerhold-test-'));
  async function* sweepBetweenChunks() {
    yield Buffer.from('a');
    await createFolderJanitor(folder).sweepUnfinished(new Date('2999-01-01'));
    yield Buffer.from('b');
  }
  expect(await createFolderVault(folder).writeOnce('x', sweepBetweenChunks())).toMatchObject({ size: 2 });
  await rm(folder, { recursive: true });
});

describe('a listing large enough to use a worker thread', () => {
  let folder: string;
  const keys = Array.from({ length: 700 }, (_, n) => [`a/${n}-x`, `a/${n}/1/file`, `a/${n}0x`]).flat();
  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), 'ledgerhold-test-'));
    for (const [n, key] of [...keys, 'a/998/ü'].entries()) {
      mkdirSync(dirname(join(folder, key)), { recursive: true });
      writeFileSync(join(folder, key), key);
      utimesSync(join(folder, key), 0, 1_700_000_000 + n * 0.0003);
    }
  });
  afterAll(() => rm(folder, { recursive: true }));

  test('concurrent listings of a vault on disk each return the files’ metadata in sorted order', async () => {
    const vault = createFolderVault(folder);
    const expected = await Promise.all(keys.toSorted().map(vault.stat));
    const [all, later] = await Promise.all([Array.fromAsync(vault.list('')), Array.fromAsync(vault.list('a/', 'a/3'))]);
    expect(all).toEqual(expected);
    expect(later).toEqual(all.filter(({ key }) => key > 'a/3'));
  });

  test('listing a vault fails at a symbolic link', async () => {
    symlinkSync('0-x', join(folder, 'a/999'));
    const listing = Array.fromAsync(createFolderVault(folder).list(''));
    await expect(listing.finally(() => rmSync(join(folder, 'a/999')))).rejects.toThrow(/a\/999 is a symbolic link/);
  });
});
