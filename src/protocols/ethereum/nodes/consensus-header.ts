import { hasIstanbulMixHash } from '../blocks/hash-rules.ts';
import { parseBlockLayout } from '../blocks/layout.ts';
import { isRaftTimestamp, readTimestamp } from '../blocks/timestamp.ts';
import { readListedValidators } from '../seals/read-seals.ts';
import type { ChainNode } from './chain-node.ts';

export interface ConsensusHeader {
  /** QBFT, IBFT and Raft never take a block back. */
  readonly isFinal: boolean;
  /** Their addresses. Empty with Clique and Raft, and where a contract names them. */
  readonly validators: readonly string[];
}

/** What the header of a node's block says about its consensus. */
export async function fetchConsensusHeader(
  node: Pick<ChainNode, 'streamBlocks'>,
  number: number,
  signal?: AbortSignal,
): Promise<ConsensusHeader> {
  for await (const block of node.streamBlocks(number, number, signal)) {
    const layout = parseBlockLayout(block);
    return hasIstanbulMixHash(block, layout)
      ? { isFinal: true, validators: readListedValidators(block, layout, false) }
      : { isFinal: isRaftTimestamp(readTimestamp(block, layout)), validators: [] };
  }
  throw new RangeError(`a node returned nothing for block ${number}`);
}
