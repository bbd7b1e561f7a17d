import { hasIstanbulMixHash } from '../blocks/hash-rules.ts';
import { parseBlockLayout } from '../blocks/layout.ts';
import { readListedValidators } from '../seals/read-seals.ts';
import type { ChainNode } from './chain-node.ts';

/** How many validators must have a block. Undefined: as many as `chooseAgreement` says. */
export type AgreementRule = 'all' | number | undefined;

/**
 * How many of the `given` nodes still answer when a QBFT or IBFT network of `listed` validators has lost as many as it
 * can bear. No other consensus needs more than this with `listed` at its default.
 */
export const countBftAgreement = (given: number, listed = given): number =>
  Math.max(1, given - Math.floor(Math.max(given, listed) / 3));

/** The default rule for the `given` number of validators, by the consensus in the header of the node's block `head`. */
export async function chooseAgreement(
  node: Pick<ChainNode, 'streamBlocks'>,
  head: number,
  given: number,
  signal?: AbortSignal,
): Promise<number> {
  if (given === 1) return 1;

  for await (const block of node.streamBlocks(head, head, signal)) {
    const layout = parseBlockLayout(block);
    if (hasIstanbulMixHash(block, layout))
      return countBftAgreement(given, readListedValidators(block, layout, false).length);
  }

  // Clique and Raft continue with a majority.
  return Math.floor(given / 2) + 1;
}
