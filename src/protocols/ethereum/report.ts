import type { HashRule } from './blocks/hash-rules.ts';
import type { SealSpan } from './seals/spans.ts';

/**
 * The result of the check of one file of blocks. It is plain data, because threads exchange it and commands print it.
 */
export interface ChainFileReport {
  readonly file: string;
  readonly compression: Compression;
  /** Size of the blocks, decompressed. */
  readonly bytes: number;
  readonly blocks: number;
  readonly transactions: number;
  readonly first?: FirstBlock;
  readonly last?: LastBlock;
  /** The number of blocks for each hash rule. */
  readonly rules: Readonly<Partial<Record<HashRule, number>>>;
  /** The number of items that no known header field covers. */
  readonly unchecked: number;
  /** The first problems. `moreProblems` is the number of the others. */
  readonly problems: readonly ChainProblem[];
  readonly moreProblems: number;
  /**
   * SHA-256 of the file as it was given, perhaps an archive, then of its pieces if it has several. Only if they were asked
   * for, and the file was read to its end.
   */
  readonly sums?: readonly string[];
  /** Only if they were asked for. */
  readonly seals?: readonly SealSpan[];
}

/** Of the file itself; of an archive if its files are not compressed. */
export type Compression = 'none' | 'gzip' | 'zstd' | 'bzip2';

export interface FirstBlock {
  readonly number: number;
  readonly hash: string;
  readonly parentHash: string;
}

/** `hashes` are the hashes that the next block may use for this one, the most likely first. `hash` is that one. */
export interface LastBlock {
  readonly number: number;
  readonly hash: string;
  readonly parentHash: string;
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
