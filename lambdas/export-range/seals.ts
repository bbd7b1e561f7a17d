import { createKeccak256 } from '../../src/protocols/ethereum/blocks/keccak.ts';
import type { ChainSource } from '../../src/protocols/ethereum/nodes/chain-source.ts';
import { parseConsensus } from '../../src/protocols/ethereum/seals/consensus.ts';
import { createSealRules } from '../../src/protocols/ethereum/seals/seal-check.ts';

/** Requires new blocks to be signed by the validators, if the genesis is known. */
export async function addSealRules(source: ChainSource): Promise<ChainSource> {
  const consensus = source.genesis === undefined ? undefined : parseConsensus(JSON.parse(source.genesis));
  return { ...source, sealRules: consensus && (await createSealRules(await createKeccak256(), consensus)) };
}
