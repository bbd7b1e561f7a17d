import { findHighestAgreedBlock } from '#protocols/ethereum/nodes/agreement.ts';
import type { ChainNode } from '#protocols/ethereum/nodes/chain-node.ts';
import type { BenchResult } from './result.ts';
import { chooseSize } from './support/size.ts';

const VALIDATORS = 7;
const HEIGHT = 1_000_000;
const DIFFERING = chooseSize(5_000, 2_000);
const MAX_ROUNDS = 40;

const buildBlockHash = (branch: number, number: number) =>
  `0x${branch.toString(16).padStart(8, '0')}${number.toString(16).padStart(56, '0')}`;

/** Creates a node whose blocks are on a branch of its own from the given height on. */
const createMockNode = (name: string, branch: number, forkHeight: number): ChainNode => ({
  name,
  fetchHead: async () => HEIGHT,
  fetchFinalized: async () => undefined,
  fetchHashes: async (numbers) => numbers.map((number) => buildBlockHash(number < forkHeight ? 0 : branch, number)),
  streamBlocks: () => {
    throw new Error('no block is asked for');
  },
});

/** Counts the rounds of calls that seven validators need to agree on a block when their last 5,000 blocks differ. */
export async function run(): Promise<BenchResult> {
  const clock = { now: () => new Date() };
  const rounds: number[] = [];
  for (let offset = 0; offset < 1000; offset += 37) {
    const getForkHeight = (n: number) => HEIGHT - DIFFERING + (n === 0 ? offset : 1 + offset + n * 97);
    const validators = Array.from({ length: VALIDATORS }, (_, n) => createMockNode(`v${n}`, n + 1, getForkHeight(n)));
    const monitor = createMockNode('monitor', 0, Number.POSITIVE_INFINITY);
    const evidence = await findHighestAgreedBlock(0, HEIGHT, { monitor, validators, rule: 'all', clock });
    if (evidence.end.number !== getForkHeight(0) - 1)
      throw new Error(`agreed on ${evidence.end.number}, not ${getForkHeight(0) - 1}`);
    rounds.push(evidence.rounds);
  }
  const ours = Math.max(...rounds);
  return {
    name: 'agree',
    unit: 'rounds',
    ours,
    peer: { name: 'one block at a time', value: DIFFERING },
    ratio: ours / DIFFERING,
    limit: { name: `${MAX_ROUNDS} rounds`, value: MAX_ROUNDS },
  };
}
