import type { HashRule } from './blocks/hash-rules.ts';
import type { SealSpan } from './seals/spans.ts';

/**
 * The result of verifying one block file. Plain data, because it is passed between threads and printed by commands.
 */
export interface ChainFileReport {
  readonly file: string;
  readonly compression: ChainFileCompression;
  /** Size of the blocks, decompressed. */
  readonly bytes: number;
  readonly blocks: number;
  readonly transactions: number;
  readonly first?: FirstBlock;
  readonly last?: LastBlock;
  /** The number of blocks for each hash rule. */
  readonly rules: Readonly<Partial<Record<HashRule, number>>>;
  /** The number of block body items that could not be verified, because no known header field has their hash. */
  readonly unchecked: number;
  /** The first problems found. `moreProblems` counts the rest. */
  readonly problems: readonly ChainProblem[];
  readonly moreProblems: number;
  /**
   * SHA-256 of the file as supplied, which may be an archive, then of each part if it is split. Present only if
   * requested and the file was read to its end.
   */
  readonly sums?: readonly string[];
  /** Present only if seal verification was requested. */
  readonly seals?: readonly SealSpan[];
}

/** A file's compression. A tar entry that is not compressed itself reports the archive's compression. */
export type ChainFileCompression = 'none' | 'gzip' | 'zstd' | 'bzip2';

export interface FirstBlock {
  readonly number: number;
  readonly hash: string;
  readonly parentHash: string;
}

/** `hashes`: the block's possible hashes, one per candidate hash rule, most likely first. `hash` is the first. */
export interface LastBlock extends FirstBlock {
  readonly hashes: readonly { readonly rule: HashRule; readonly hash: string }[];
  /** The header belongs to the Istanbul family, but the form of its extra data is unknown. */
  readonly unclear: boolean;
}

export interface ChainProblem {
  readonly error: string;
  readonly text: string;
  /** The block number, if it is readable. */
  readonly block?: number;
  /** The position of the block or of the problem in the decompressed file. */
  readonly offset?: number;
}
