import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { LIST_FILE } from '../../src/core/members/list.ts';
import type { Journal } from '../../src/core/ports.ts';
import { keccak256 } from '../../src/protocols/ethereum/blocks/keccak.ts';
import type { ChainSource } from '../../src/protocols/ethereum/nodes/chain-source.ts';
import { consensusOf } from '../../src/protocols/ethereum/seals/consensus.ts';
import { genesisProblems } from '../../src/protocols/ethereum/seals/prove-genesis.ts';
import { sealChecks } from '../../src/protocols/ethereum/seals/seal-check.ts';
import { GenesisList } from './contract.ts';

type ChainOf = (node: string) => Promise<ChainSource>;

/** The genesis beside the Lambda's code. Undefined if the config names none. */
export function genesisBeside(folder: string): object | undefined {
  const file = join(folder, LIST_FILE);
  if (!existsSync(file)) return undefined;
  return JSON.parse(GenesisList.parse(JSON.parse(readFileSync(file, 'utf8'))).genesis) as object;
}

/** New blocks must be committed by the validators of the genesis. If it does not fit the chain, the log says so. */
export function withSealCheck(chainOf: ChainOf, genesis: object, journal: Journal): ChainOf {
  return async (node) => {
    const source = await chainOf(node);
    const consensus = consensusOf(genesis);
    const [other] = await genesisProblems(genesis, source.monitor.blocks(0, 0));
    if (consensus !== undefined && other === undefined) {
      return { ...source, sealCheck: await sealChecks(await keccak256(), consensus) };
    }
    journal.note('seals are not checked', { node, why: other?.text ?? 'the genesis has an unknown form' });
    return source;
  };
}
