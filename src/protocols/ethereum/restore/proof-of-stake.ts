import type { Client } from '../clients.ts';
import { isProofOfStakeOnlyGeth } from './geth-versions.ts';
import { getLowercasedGenesisConfig } from './rules.ts';

export interface NetworkClient {
  readonly client: Client;
  /** The version that the network runs, not the one that is installed here. */
  readonly clientVersion?: string | undefined;
}

/**
 * Whether a consensus client makes the chain's blocks. `maybe`: the genesis is unknown, or names a terminal difficulty
 * that the chain may not have reached.
 */
export function detectProofOfStake({ client, clientVersion }: NetworkClient, genesis: unknown): 'yes' | 'no' | 'maybe' {
  if (client === 'quorum') return 'no';

  const supportsNothingElse = client === 'geth' && clientVersion !== undefined && isProofOfStakeOnlyGeth(clientVersion);
  if (genesis === undefined) return supportsNothingElse ? 'yes' : 'maybe';

  const rules = getLowercasedGenesisConfig(genesis);
  const terminalDifficulty = rules['terminaltotaldifficulty'];
  if (terminalDifficulty === undefined) return 'no';

  const hasMerged = Number(terminalDifficulty) === 0 || rules['terminaltotaldifficultypassed'] === true;
  const hasBftEngine = 'qbft' in rules || 'ibft2' in rules;
  return supportsNothingElse || (hasMerged && !hasBftEngine) ? 'yes' : 'maybe';
}

export const CONSENSUS_CLIENT_FILES =
  'the consensus client’s files: validator keys, slashing protection database, beacon database, config.yaml and genesis.ssz';

export const CONSENSUS_CLIENT_ADVICE =
  'Keep its validator keys, slashing protection database, config.yaml and genesis.ssz yourself. Back up at least one beacon database in the network: without one, the chain cannot continue. See docs/restore-chain.md#proof-of-stake.';

/** A clause for `doctor` and the plan. Undefined if the chain has no consensus client. */
export function describeConsensusClientGap(network: NetworkClient, genesis: unknown): string | undefined {
  const answer = detectProofOfStake(network, genesis);
  if (answer === 'no') return undefined;

  const condition = answer === 'yes' ? 'under proof of stake' : 'if the chain runs under proof of stake';
  return `Ledgerhold does not back up the consensus client, which a node needs ${condition}`;
}
