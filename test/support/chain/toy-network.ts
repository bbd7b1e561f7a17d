import { ConsensusStalled, type EndEvidence, type FileCompression, NodeBehind } from '#core/chain/chain.ts';
import { toInstant } from '#core/names.ts';
import { compareBlockWithValidators } from '#protocols/ethereum/nodes/agreement.ts';
import type { ChainNode } from '#protocols/ethereum/nodes/chain-node.ts';
import type { ChainSource } from '#protocols/ethereum/nodes/chain-source.ts';
import { readTestTime } from '../clock.ts';
import { buildToyChain, buildToyTransactions, type ToyBlock, type ToyChain } from './toy-chain.ts';

/** A node that holds one toy chain, which a test may lengthen, replace or cut. */
export class ToyNode implements ChainNode {
  chain: ToyChain;
  readonly name: string;
  /** Called before each block is given out: a test may change the chain under it, or fail. */
  onBlock: (number: number) => void = () => {};
  /** Called before hashes are returned. */
  onHashes: () => void = () => {};

  constructor(name: string, chain: ToyChain) {
    this.name = name;
    this.chain = chain;
  }

  fetchHead = async () => this.chain.blocks.length - 1;
  fetchFinalized = async (): Promise<number | undefined> => undefined;
  fetchHashes = async (numbers: readonly number[]) => {
    this.onHashes();
    return numbers.map((number) => this.chain.hashes[number]);
  };

  async *streamBlocks(first: number, last: number): AsyncGenerator<Uint8Array> {
    for (let number = first; number <= last; number++) {
      this.onBlock(number);
      const block = this.chain.blocks[number];
      if (block === undefined) throw new NodeBehind(`no block ${number}`, 'Wait.');
      yield block;
    }
  }
}

/** Blocks that differ from those of any other `branch`. */
export const buildBranch = (count: number, name: number): ToyBlock[] =>
  Array.from({ length: count }, () => ({ transactions: buildToyTransactions(2, name) }));

/** The first `keep` blocks of `chain`, followed by `more`. */
export async function extendChain(chain: ToyChain, keep: number, more: readonly ToyBlock[]): Promise<ToyChain> {
  const parent = Buffer.from((chain.hashes[keep - 1] ?? '').slice(2), 'hex');
  const added = await buildToyChain(more, { from: keep, ...(keep > 0 && { parent }) });
  return {
    blocks: [...chain.blocks.slice(0, keep), ...added.blocks],
    hashes: [...chain.hashes.slice(0, keep), ...added.hashes],
  };
}

interface ToySettings {
  readonly blocksPerFile?: number;
  readonly compression?: FileCompression;
  readonly rule?: EndEvidence['rule'];
  /** The time of the validators' answers. */
  readonly now?: () => Date;
}

/** A `ChainSource` whose validators always agree with the monitor. */
export function createToySource(
  monitor: ToyNode,
  {
    blocksPerFile = 4,
    compression = 'none',
    rule = 'all',
    now = () => new Date('2026-11-01T00:00:00Z'),
  }: ToySettings = {},
): ChainSource {
  const agree = async (lowest: number, highest: number): Promise<EndEvidence> => {
    const number = Math.min(highest, await monitor.fetchHead());
    if (number < lowest) throw new NodeBehind(`${monitor.name} is behind ${lowest}`, 'Wait.');
    const hash = monitor.chain.hashes[number];
    if (hash === undefined) throw new ConsensusStalled('nothing agreed', 'Wait.');
    const at = toInstant(now());
    const answer = { validator: 'one', at, number, hash, outcome: 'agrees' } as const;
    return { end: { number, hash }, rule, monitor: monitor.name, answers: [answer], rounds: 1 };
  };
  return {
    client: 'toy',
    monitor,
    blocksPerFile,
    compression,
    fetchHeight: monitor.fetchHead,
    agree,
    queryValidators: (block) => compareBlockWithValidators([monitor], block, { clock: { now: readTestTime } }),
    readHeads: async () => [],
  };
}
