import { createKeccak256 } from '../blocks/keccak.ts';
import { splitBlocks } from '../blocks/split-blocks.ts';
import type { ChainProblem } from '../report.ts';
import { findGenesisDifferences } from '../restore/genesis-check.ts';
import { OtherGenesis } from './errors.ts';

/** Compares a genesis file with the first block of a decompressed file, which must be block 0. */
export async function findGenesisProblems(genesis: object, source: AsyncIterable<Uint8Array>): Promise<ChainProblem[]> {
  for await (const block of splitBlocks(source)) {
    const differing = findGenesisDifferences(genesis, block, await createKeccak256());
    if (differing.length === 0) return [];
    const { name, message } = new OtherGenesis(`the genesis belongs to another chain: ${differing.join(', ')} differ`);
    return [{ error: name, text: message, block: 0 }];
  }
  return [];
}
