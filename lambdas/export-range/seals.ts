import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { LIST_FILE } from '../../src/core/members/list.ts';
import type { Journal } from '../../src/core/ports.ts';
import { createKeccak256 } from '../../src/protocols/ethereum/blocks/keccak.ts';
import type { ChainSource } from '../../src/protocols/ethereum/nodes/chain-source.ts';
import { parseConsensus } from '../../src/protocols/ethereum/seals/consensus.ts';
import { createSealCheckFactory } from '../../src/protocols/ethereum/seals/seal-check.ts';
import { findGenesisProblems } from '../../src/protocols/ethereum/seals/verify-genesis.ts';
import { GenesisList } from './contract.ts';

type ChainOpener = (node: string) => Promise<ChainSource>;

/** Reads the genesis file bundled with the Lambda's code. Undefined if the config names none. */
export function readBundledGenesis(folder: string): object | undefined {
  const file = join(folder, LIST_FILE);
  if (!existsSync(file)) return undefined;
  return JSON.parse(GenesisList.parse(JSON.parse(readFileSync(file, 'utf8'))).genesis) as object;
}

/** Requires new blocks to be signed by the validators. Logs and skips the check if the genesis does not match. */
export function withValidatorSignatureCheck(openChain: ChainOpener, genesis: object, journal: Journal): ChainOpener {
  return async (node) => {
    const source = await openChain(node);
    const consensus = parseConsensus(genesis);
    const [other] = await findGenesisProblems(genesis, source.monitor.streamBlocks(0, 0));
    if (consensus !== undefined && other === undefined) {
      return { ...source, sealCheck: await createSealCheckFactory(await createKeccak256(), consensus) };
    }
    journal.note('seals are not checked', { node, why: other?.text ?? 'the genesis has an unknown form' });
    return source;
  };
}
