import type { Journal } from '#core/ports.ts';
import { createKeccak256 } from '#protocols/ethereum/blocks/keccak.ts';
import { readGenesisRules } from '#protocols/ethereum/genesis/rules.ts';
import { describeGenesisFormError, parseConsensus } from '#protocols/ethereum/seals/consensus.ts';
import { createSealRules } from '#protocols/ethereum/seals/seal-check.ts';
import { findGenesisProblems } from '#protocols/ethereum/seals/verify-genesis.ts';
import type { ChainPorts } from './chain-ports.ts';

type ChainOpener = ChainPorts['openChain'];

/** Adds the genesis that is bundled with the Lambda's code, and its rules. An unusable one is only logged. */
export function withBundledGenesis(openChain: ChainOpener, genesis: string | undefined, journal: Journal): ChainOpener {
  if (genesis === undefined) return openChain;

  const parsed = JSON.parse(genesis);
  const consensus = parseConsensus(parsed);
  return async (node) => {
    const source = await openChain(node);
    const why =
      describeGenesisFormError(parsed) ??
      (await findGenesisProblems(parsed, source.monitor.streamBlocks(0, 0)))[0]?.text;
    if (why === undefined) {
      const sealRules = consensus && (await createSealRules(await createKeccak256(), consensus));
      const headerRules = readGenesisRules(source.client, genesis);
      return { ...source, genesis, sealRules: sealRules && { ...sealRules, headerRules } };
    }
    journal.note('seals are not checked, and the genesis is not stored', { node, why });
    return source;
  };
}
