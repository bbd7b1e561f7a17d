import type { Answer, BlockRef, EndEvidence, FileCompression } from '../../../core/chain/chain.ts';
import type { SealCheck } from '../export-range.ts';
import type { ChainNode } from './chain-node.ts';

export interface NodeHead {
  readonly node: ChainNode;
  readonly head: number;
}

/** A chain from the config: which node is read, which nodes must agree, and the form of its files. */
export interface ChainSource {
  readonly client: string;
  readonly monitor: ChainNode;
  readonly blocksPerFile: number;
  readonly compression: FileCompression;
  /** Creates a check of the validators' signatures for each new file. Absent if the genesis is unknown. */
  readonly sealCheck?: () => SealCheck;
  /** The number of the newest block that a run may export now, if the validators agree. */
  fetchHeight(signal?: AbortSignal): Promise<number>;
  /**
   * The highest block from `lowest` to `highest` on which enough validators agree with the monitor, and the answer of
   * each node. Rejects with `ConsensusStalled`, or with `NodeBehind` if the monitor does not have block `lowest`.
   */
  agree(lowest: number, highest: number, signal?: AbortSignal): Promise<EndEvidence>;
  /** Each validator's answer about a block, whether the monitor has it or not. */
  queryValidators(block: BlockRef, signal?: AbortSignal): Promise<readonly Answer[]>;
  /** The newest block of each of these validators. Leaves out those that do not answer. */
  readHeads(names: readonly string[], signal?: AbortSignal): Promise<readonly NodeHead[]>;
}
