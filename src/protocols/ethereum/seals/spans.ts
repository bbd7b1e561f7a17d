/**
 * What the seals of a file say, in a form that threads can exchange. A span has consecutive blocks with the same listed
 * validators. It ends with each vote that may change them, so that validators are the same for the whole span. Its
 * size depends on the number of validators, and not on the number of blocks.
 */
export interface SealSpan {
  readonly first: number;
  last: number;
  readonly protocol: SealProtocol;
  /** The validators in the headers. Clique lists them only in checkpoints. */
  readonly listed: readonly string[];
  /** The headers list nobody, and the genesis says that a contract names the validators. */
  readonly byContract: boolean;
  /** An epoch begins with one of its blocks. */
  startsEpoch: boolean;
  /** How many blocks each key has sealed. */
  readonly sealed: Record<string, number>;
  readonly groups: SealGroup[];
  /** In the last block, if it counts. */
  vote?: Vote;
}

/** `none`: the header has no seals. */
export type SealProtocol = 'qbft' | 'ibft' | 'ibft2' | 'clique' | 'none';

export interface Vote {
  readonly by: string;
  readonly on: string;
  readonly add: boolean;
}

/** Blocks of a span that get the same verdict. Proposer and signers are those of block `first`. */
export interface SealGroup {
  readonly proposer: string;
  /** Sorted. Empty text for a seal that no key can have made. */
  readonly signers: readonly string[];
  /** The seals are valid for this round, not for the one in the header. */
  readonly otherRound?: number;
  /** Clique: the fewest blocks that the signer has waited since its last one, if that is in the same file. */
  readonly since?: number;
  /** The other blocks have wrong seals too, but not in the same way. */
  readonly isMixed?: true;
  readonly first: number;
  last: number;
  blocks: number;
}
