import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { createTestVaultContext } from '../../support/context.ts';

test('the files of a folder vault are dated by the context’s clock', async () => {
  const cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-file-times-'));
  try {
    const ctx = createTestVaultContext({ cwd }, { vault: 'vault' });
    const vault = await ctx.openVault();
    await vault.putOnce('folder/file', new Uint8Array(1));
    const dated = { modifiedAt: ctx.clock.now() };
    expect([await vault.stat('folder/file'), ...(await Array.fromAsync(vault.list('')))]).toMatchObject([dated, dated]);
  } finally {
    await rm(cwd, { recursive: true });
  }
});
