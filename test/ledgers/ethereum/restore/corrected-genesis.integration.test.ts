import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, jest, test } from '@jest/globals';
import type { BlockFile } from '#core/chain/chain.ts';
import { NodeName } from '#core/names.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { assessGenesisFile, findCorrectionInHeaders } from '#ledgers/ethereum/restore/corrected-genesis.ts';
import { MemoryVault } from '#test/fakes/memory-vault.ts';
import { createTempFolder } from '#test/support/chain/geth.ts';
import { RAISED } from '#test/support/chain/rule-cases.ts';
import { buildRuleChain } from '#test/support/chain/rule-chain.ts';
import { getChainFileKey } from '#vault/layout/layout.ts';

const node = NodeName.parse('chain');

async function storeBlock(vault: MemoryVault, block: Uint8Array, number: number): Promise<BlockFile> {
  const name = `block-${number}.rlp`;
  await vault.putOnce(getChainFileKey(node, name), block);

  const file = {
    name,
    size: block.length,
    sha256: sha256(block),
    compression: 'none',
    blockBytes: block.length,
  } as const;
  const end = { number, hash: `0x${sha256(block)}`, parentHash: '' };
  return { node, file, start: end, end, client: 'besu' };
}

test('a member’s headers are read only for a correction, and an interrupted reading continues', async () => {
  await using folder = await createTempFolder();
  const { genesis, blocks } = buildRuleChain({ qbft: { blockperiodseconds: 3 } }, RAISED);
  const file = join(folder.path, 'genesis.json');
  await writeFile(file, JSON.stringify(genesis));

  const vault = new MemoryVault();
  const records = await Promise.all(blocks.map((block, number) => storeBlock(vault, block, number)));
  const job = { vault, records, publicKeys: [], client: 'besu', work: folder.path } as const;
  const read = jest.spyOn(vault, 'read');
  const countFilesRead = () => read.mock.calls.filter(([key]) => key.endsWith('.rlp')).length;

  expect((await assessGenesisFile('besu', file, job))?.verdict.outcome).toBe('unchecked');
  expect(countFilesRead()).toBe(0);

  await expect(findCorrectionInHeaders({ ...job, signal: AbortSignal.abort() }, file)).rejects.toThrow(/abort/);
  expect(countFilesRead()).toBe(1);

  const correction = await findCorrectionInHeaders(job, file);
  expect(JSON.parse(correction?.text ?? '').config.transitions.qbft).toEqual([{ block: 5, blockperiodseconds: 3 }]);
  expect(countFilesRead()).toBe(blocks.length);
});
