import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from '@jest/globals';
import type { VaultContext } from '#features/shared/context.ts';
import { toVerifyJson, VerifyJson } from '#features/verify/backups-json.ts';
import { verifyBackups } from '#features/verify/verify-backups.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { CHAIN_NODE, createHistoryFixture } from '../../support/chain/toy-history.ts';
import { createTestVaultContext } from '../../support/context.ts';
import { assertMatchesSchema } from '../../support/json-result.ts';

let cwd: string;
let ctx: VaultContext;
let chainFile: string;

beforeEach(async () => {
  cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-verify-'));
  const fixture = await createHistoryFixture(4);
  await fixture.run('one');
  const vault = createFolderVault(join(cwd, 'vault'));
  for (const [key, bytes] of fixture.vault.objects) await vault.putOnce(key, bytes);
  chainFile = [...fixture.vault.objects.keys()].find((key) => key.endsWith('.rlp')) ?? '';
  ctx = createTestVaultContext({ cwd }, { vault: 'vault', publicKey: [fixture.keys.publicKey] });
});
afterEach(() => rm(cwd, { recursive: true }));

test('verify needs only the public key to check a vault and compare it with a copy', async () => {
  const result = await verifyBackups(ctx, { sets: 'all', mode: 'bytes', remember: 'seen.json', compare: ['vault'] });

  expect(result).toMatchObject({
    report: { status: 'proven', chains: [{ node: CHAIN_NODE, files: 1, head: { number: 3 } }] },
    compared: [{ with: result.vault, chains: [{ node: CHAIN_NODE, seq: 1 }] }],
    remembered: { file: join(cwd, 'seen.json'), written: true },
  });
  assertMatchesSchema(VerifyJson, toVerifyJson(result));
});

test('verify reports a damaged vault in its result instead of throwing', async () => {
  await writeFile(join(cwd, 'vault', chainFile), 'damaged');

  const result = await verifyBackups(ctx, { sets: 'newest', mode: 'structure', remember: 'seen.json' });

  expect(result).toMatchObject({ report: { status: 'violated' }, remembered: { written: false } });
  assertMatchesSchema(VerifyJson, toVerifyJson(result));
});
