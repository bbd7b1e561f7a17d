/**
 * What the seals of a file say, in a form that threads can exchange. A span has consecutive blocks with the same listed
 * validators. It ends with each vote that may change them, so that validators are the same for the whole span.
 */
export interface SealSpan {
  readonly first: number;
  last: number;
  readonly protocol: SealProtocol;
  /** The validators in the headers. Clique lists them only in checkpoints. */
  readonly listed: readonly string[];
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

/** Blocks of a span with the same proposer and signers. */
export interface SealGroup {
  readonly proposer: string;
  /** Sorted. Empty text for a seal that no key can have made. */
  readonly signers: readonly string[];
  /** The seals are valid for this round, not for the one in the header. */
  readonly otherRound?: number;
  /** Clique: how many blocks before this one the signer last signed, if that is in the same file. */
  readonly since?: number;
  readonly first: number;
  last: number;
  blocks: number;
}
