import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from '@jest/globals';
import { ChainFilesJson, toChainFilesJson } from '#features/verify/chain-files-json.ts';
import { verifyChainFiles } from '#features/verify/verify-chain-files.ts';
import { buildToyChain } from '../../support/chain/toy-chain.ts';
import { createTestContext } from '../../support/context.ts';
import { assertMatchesSchema } from '../../support/json-result.ts';

const cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-verify-files-'));
afterAll(() => rm(cwd, { recursive: true }));
const ctx = createTestContext({ cwd });

test('verify sorts exported block files by block number, and fails the first file after missing blocks', async () => {
  const { blocks } = await buildToyChain(Array.from({ length: 6 }, () => ({})));
  await writeFile(join(cwd, 'early.rlp'), Buffer.concat(blocks.slice(0, 2)));
  await writeFile(join(cwd, 'late.rlp'), Buffer.concat(blocks.slice(3)));

  const result = await verifyChainFiles(ctx, { files: ['late.rlp', 'early.rlp'] });

  expect(result).toMatchObject({
    status: 'violated',
    totals: { blocks: 5 },
    files: [
      { file: 'early.rlp', status: 'proven', last: { number: 1 } },
      { file: 'late.rlp', status: 'violated', first: { number: 3 } },
    ],
  });
  assertMatchesSchema(ChainFilesJson, toChainFilesJson(result));
});
