import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { createFolderJanitor, createFolderVault } from '../../src/local/folder-vault.ts';
import { behavesLikeAVault } from '../conformance/behaves-like-a-vault.ts';

behavesLikeAVault('a folder', async () => {
  const home = await mkdtemp(join(tmpdir(), 'ledgerhold-vault-'));
  const path = join(home, 'not', 'yet', 'there');
  return {
    vault: createFolderVault(path),
    janitor: createFolderJanitor(path),
    cleanup: () => rm(home, { recursive: true }),
  };
});

test('a sweep under a clock that is ahead leaves the file that this process is writing', async () => {
  const folder = await mkdtemp(join(tmpdir(), 'ledgerhold-test-'));
  async function* sweepBetweenChunks() {
    yield Buffer.from('a');
    await createFolderJanitor(folder).sweepUnfinished(new Date('2999-01-01'));
    yield Buffer.from('b');
  }
  expect(await createFolderVault(folder).writeOnce('x', sweepBetweenChunks())).toMatchObject({ size: 2 });
  await rm(folder, { recursive: true });
});
