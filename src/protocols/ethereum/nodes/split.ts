import type { Split } from '../../../core/chain/observations.ts';
import { ignoreNodeError } from '../../shared/answers.ts';
import type { ChainNode } from './chain-node.ts';
import { fetchConsensusHeader } from './consensus-header.ts';

interface NodeHead {
  readonly node: Omit<ChainNode, 'fetchHead'>;
  readonly head: number;
}

/**
 * Finds two nodes with different final blocks at one height. Each is compared at its own head with the highest, because
 * a branch that has halted looks like a node that is behind. Leaves out nodes that fail, or lack the first one's genesis.
 */
export async function findSplit(heads: readonly NodeHead[], signal?: AbortSignal): Promise<Split | undefined> {
  const fetchHash = async ({ node }: NodeHead, number: number) =>
    (await ignoreNodeError(node.fetchHashes([number], signal)))?.[0];
  const geneses = await Promise.all(heads.map((each) => fetchHash(each, 0)));
  const genesis = geneses.find((hash) => hash !== undefined);
  const [highest, ...rest] = heads.filter((_, at) => geneses[at] === genesis).toSorted((a, b) => b.head - a.head);
  if (highest === undefined) return undefined;
  const splits = rest.map(async (other): Promise<Split | undefined> => {
    const differsAt = async (number: number) => {
      const hashes = await Promise.all([fetchHash(highest, number), fetchHash(other, number)]);
      return !hashes.includes(undefined) && hashes[0] !== hashes[1];
    };
    if (!(await differsAt(other.head))) return undefined;
    const block = await ignoreNodeError(fetchCommonFinalHeight(highest, other, signal));
    return block !== undefined && (await differsAt(block))
      ? { block, nodes: [highest.node.name, other.node.name] }
      : undefined;
  });
  return (await Promise.all(splits)).find((split) => split !== undefined);
}

/** On a chain without finality, that is the genesis. */
async function fetchCommonFinalHeight(higher: NodeHead, lower: NodeHead, signal?: AbortSignal): Promise<number> {
  if ((await fetchConsensusHeader(higher.node, higher.head, signal)).isFinal) return lower.head;
  const finalized = await Promise.all([higher, lower].map(({ node }) => node.fetchFinalized(signal)));
  return Math.min(lower.head, ...finalized.map((number) => number ?? 0));
}
