import type { Answer, BlockRef, EndEvidence, FileCompression } from '#core/chain/chain.ts';
import type { SealRules } from '../export-range.ts';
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
  /** Who must sign new blocks. Absent if the genesis is unknown. */
  readonly sealRules?: SealRules | undefined;
  /** The text of the genesis, without private keys. Absent unless it gives the monitor's block 0. */
  readonly genesis?: string | undefined;
  /** Those of the config's `restore.args` that decide the form of the client's database. */
  readonly storageArgs?: readonly string[];
  /** This chain, read from a node that keeps up. Only if the monitor is a validator, and not all of them must agree. */
  chooseMonitor?(signal?: AbortSignal): Promise<ChainSource>;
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
