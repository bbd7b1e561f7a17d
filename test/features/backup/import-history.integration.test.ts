import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { ImportedHistoryJson, toImportedHistoryJson } from '#features/backup/import/history-json.ts';
import { HistoryExists, importHistory } from '#features/backup/import/import-history.ts';
import type { ProgressEvent } from '#features/shared/context.ts';
import { startChainCli } from '../../support/chain/cli.ts';
import { buildToyChain } from '../../support/chain/toy-chain.ts';
import { buildBranch } from '../../support/chain/toy-network.ts';
import { loadTestContext } from '../../support/context.ts';
import { assertMatchesSchema } from '../../support/json-result.ts';

test('importing exported blocks skips, with a warning, files of blocks that the chain has since replaced', async () => {
  await using chain = await startChainCli(8);
  const { blocks, hashes } = await buildToyChain(buildBranch(8, 1));
  const toBlock = (block: number) => ({
    block,
    hash: hashes[block],
    parent_hash: hashes[block - 1] ?? `0x${'0'.repeat(64)}`,
  });
  const range = { start_block: toBlock(0), end_block: toBlock(5) };
  const history = [
    { file: 'blocks.rlp', canonical_chain: true, ...range },
    { file: 'fork.rlp', canonical_chain: false, ...range },
  ];
  await writeFile(join(chain.cwd, 'history.json'), JSON.stringify({ history }));
  await writeFile(join(chain.cwd, 'blocks.rlp'), Buffer.concat(blocks.slice(0, 6)));
  const events: ProgressEvent[] = [];
  const ctx = await loadTestContext({ cwd: chain.cwd, events });
  const request = { historyFile: 'history.json', folder: '.' };

  const imported = await importHistory(ctx, request);
  expect(imported.manifest.value).toMatchObject({ seq: 1, head: { number: 5, hash: hashes[5] } });
  expect(imported).toMatchObject({ records: [{ file: { name: 'blocks.rlp' } }], leftOut: ['fork.rlp'] });
  expect(events).toEqual([
    { type: 'detail', message: 'blocks.rlp: 6 blocks verified and imported' },
    { type: 'warning', message: expect.stringMatching(/^fork\.rlp is left out/) },
  ]);
  assertMatchesSchema(ImportedHistoryJson, toImportedHistoryJson(imported));

  await expect(importHistory(ctx, request)).rejects.toThrow(HistoryExists);
});
