import type { Split } from '#core/chain/observations.ts';
import { type LedgerholdError, readOrElse } from '#core/errors.ts';
import type { ChainNode } from './chain-node.ts';
import { fetchConsensusHeader } from './consensus-header.ts';

interface NodeHead {
  readonly node: Omit<ChainNode, 'fetchHead'>;
  readonly head: number;
}

export interface BranchComparison {
  readonly split: Split | undefined;
  /** Of the nodes that were not compared. Each of them may be on another branch. */
  readonly failures: readonly LedgerholdError[];
}

/**
 * Finds two nodes with different final blocks at one height. Each is compared at its own head with the highest, because
 * a branch that has halted looks like a node that is behind. Leaves out nodes that lack the first one's genesis.
 */
export async function findSplit(heads: readonly NodeHead[], signal?: AbortSignal): Promise<BranchComparison> {
  const failures: LedgerholdError[] = [];
  const readOrNote = <T>(read: () => Promise<T>) => readOrElse(read, (failure) => void failures.push(failure));

  const geneses = await Promise.all(heads.map((each) => readOrNote(() => fetchHash(each, 0, signal))));
  const genesis = geneses.find((hash) => hash !== undefined);
  const [highest, ...rest] = heads.filter((_, at) => geneses[at] === genesis).toSorted((a, b) => b.head - a.head);
  if (highest === undefined) return { split: undefined, failures };

  const splits = await Promise.all(rest.map((other) => readOrNote(() => compareBranches(highest, other, signal))));
  return { split: splits.find((split) => split !== undefined), failures };
}

const fetchHash = async ({ node }: NodeHead, number: number, signal?: AbortSignal): Promise<string | undefined> =>
  (await node.fetchHashes([number], signal))[0];

async function compareBranches(higher: NodeHead, lower: NodeHead, signal?: AbortSignal): Promise<Split | undefined> {
  const differsAt = async (number: number) => {
    const hashes = await Promise.all([fetchHash(higher, number, signal), fetchHash(lower, number, signal)]);
    return !hashes.includes(undefined) && hashes[0] !== hashes[1];
  };
  if (!(await differsAt(lower.head))) return undefined;

  const block = await fetchCommonFinalHeight(higher, lower, signal);
  return (await differsAt(block)) ? { block, nodes: [higher.node.name, lower.node.name] } : undefined;
}

/** On a chain without finality, that is the genesis. */
async function fetchCommonFinalHeight(higher: NodeHead, lower: NodeHead, signal?: AbortSignal): Promise<number> {
  if ((await fetchConsensusHeader(higher.node, higher.head, signal)).isFinal) return lower.head;
  const finalized = await Promise.all([higher, lower].map(({ node }) => node.fetchFinalized(signal)));
  return Math.min(lower.head, ...finalized.map((number) => number ?? 0));
}
