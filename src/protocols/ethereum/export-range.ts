import type { ValidatorState } from '#core/chain/validator-state.ts';
import type { LedgerholdError } from '#core/errors.ts';
import { assertStorable, type SizeLimit } from '#core/parsing/stored-limits.ts';
import type { HashRule } from './blocks/hash-rules.ts';
import type { Keccak } from './blocks/keccak.ts';
import { MAX_BLOCK_BYTES } from './blocks/splitter.ts';
import { type BlockFindings, createBlockVerifier, type OnHeader } from './blocks/verify-blocks.ts';
import { BlockDamaged, ChainBroken, describeUncertainHash, HashRuleUnclear } from './errors.ts';
import type { GenesisRules } from './genesis/rules.ts';
import type { ChainProblem, FirstBlock } from './report.ts';
import { feedVerifier } from './verify-file.ts';

/** The block range to export (`start` and `end` inclusive), and the hashes that it must match. */
export interface ExpectedRange {
  readonly start: number;
  readonly end: number;
  /** Parent hash of `start`. Undefined if unknown, as for genesis. */
  readonly parentHash: string | undefined;
  /** The network's hash for `end`. */
  readonly endHash: string;
}

export interface VerifiedRange {
  readonly start: FirstBlock;
  readonly end: FirstBlock;
  readonly transactions: number;
  readonly rules: Readonly<Partial<Record<HashRule, number>>>;
  readonly blockBytes: number;
}

/** A stream of blocks that are verified as they are read. */
export interface VerifiedBlockStream {
  /** Fails with `BlockDamaged`, `ChainBroken`, `StoredLimitExceeded` or `HashRuleUnclear`, at its end at the latest. */
  readonly bytes: AsyncIterable<Uint8Array>;
  /** Valid only after `bytes` has been read to its end. */
  getVerifiedRange(): VerifiedRange;
}

/** Checks that the validators signed each block. */
export interface SealCheck {
  readonly onHeader: OnHeader;
  /**
   * Call after the last block. Throws `SealsWrong` for committed seals: no hash covers them, so another node may have
   * better ones. Any other problem is part of the chain that the validators have confirmed, and only enters the state.
   */
  assertSealed(): void;
  /** As of the last block. */
  getState(): ValidatorState;
}

export interface OtherSealRules {
  readonly digest: string;
  /** Whether their state after this block is also that of the current rules. */
  holds(state: ValidatorState, block: number): boolean;
}

/** The rules of one genesis for who must sign a block. */
export interface SealRules {
  /** Changes with the rules, such as with a new transition. */
  readonly digest: string;
  /** The rules of another version of the genesis. Undefined if it cannot be read, or has the same ones. */
  compareWith(text: string): OtherSealRules | undefined;
  /** `earlier` is the state as of the block before the first. Without it, the first header's validators are trusted. */
  createCheck(earlier: ValidatorState | undefined): SealCheck;
  /** The other rules of the same genesis that headers show. A block that breaks one is stored all the same. */
  readonly headerRules?: GenesisRules | undefined;
}

const BLOCK_LIMIT: SizeLimit = {
  name: 'a block',
  maxBytes: MAX_BLOCK_BYTES,
  remedy:
    'The files before this block can still be restored. Keep a copy of the node’s data directory, and lower the network’s gas limit: nodes cannot send each other such a block.',
};

/** Large enough that the per-chunk overhead is negligible. */
const CHUNK_BYTES = 256 * 1024;

/**
 * Passes blocks on unchanged and verifies each: its body against its header, its header against the block before it,
 * and the first and last block against `expected`. One pass, with memory for one chunk.
 */
export function verifyBlockStream(
  source: AsyncIterable<Uint8Array>,
  expected: ExpectedRange,
  keccak: Keccak,
  seals?: SealCheck,
): VerifiedBlockStream {
  const verifier = createBlockVerifier(keccak, 'auto', seals?.onHeader);
  let proven: VerifiedRange | undefined;
  async function* streamVerifiedChunks(): AsyncGenerator<Uint8Array> {
    let chunk = Buffer.allocUnsafe(CHUNK_BYTES);
    let filled = 0;
    let offset = 0;
    let number = expected.start;
    for await (const block of source) {
      assertStorable(`block ${number}`, block.length, BLOCK_LIMIT);
      number += 1;
      verifier.block(block, 0, block.length, offset);
      const failed = verifier.getFirstProblem();
      if (failed !== undefined) throw toProblemError(failed);
      offset += block.length;
      if (filled + block.length > chunk.length) {
        if (filled > 0) yield chunk.subarray(0, filled);
        chunk = Buffer.allocUnsafe(Math.max(CHUNK_BYTES, block.length));
        filled = 0;
      }
      chunk.set(block, filled);
      filled += block.length;
    }
    // Check before yielding the last chunk, so that a failure also aborts the upload.
    const range = requireFindingsMatchExpectedRange(verifier.report(), expected, offset);
    seals?.assertSealed();
    proven = range;
    if (filled > 0) yield chunk.subarray(0, filled);
  }
  return {
    bytes: streamVerifiedChunks(),
    getVerifiedRange: () => {
      if (proven === undefined) throw new Error('the range was requested before the last byte was read');
      return proven;
    },
  };
}

/** Checks the range as a whole, and throws the first problem. */
export function requireFindingsMatchExpectedRange(
  { problems, first, last, transactions, rules }: BlockFindings,
  { start, end, parentHash, endHash }: ExpectedRange,
  blockBytes: number,
): VerifiedRange {
  const [failed] = problems;
  if (failed !== undefined) throw toProblemError(failed);
  if (first === undefined || last === undefined) throw new ChainBroken(`there are no blocks from ${start} to ${end}`);
  if (first.number !== start) throw new ChainBroken(`the first block is ${first.number}, not ${start}`);
  if (last.number !== end) throw new ChainBroken(`the last block is ${last.number}, not ${end}`);
  if (parentHash !== undefined && first.parentHash !== parentHash) {
    throw new ChainBroken(`block ${start} follows ${first.parentHash}, but the block before it is ${parentHash}`);
  }
  if (!last.hashes.some(({ hash }) => hash === endHash)) {
    if (last.unclear) throw new HashRuleUnclear(describeUncertainHash(end));
    throw new ChainBroken(`block ${end} is ${last.hash}, but the network says ${endHash}`);
  }
  const settled = first.number === last.number ? { ...first, hash: endHash } : first;
  const { parentHash: before } = last;
  return { start: settled, end: { number: end, hash: endHash, parentHash: before }, transactions, rules, blockBytes };
}

/** Converts a problem back to its error, with the block's number. */
export function toProblemError({ error, text, block }: ChainProblem): LedgerholdError {
  // oxlint-disable-next-line ledgerhold/no-message-search -- only avoids printing it twice
  const what = block === undefined || text.includes(`block ${block}`) ? text : `block ${block}: ${text}`;
  if (error === 'ChainBroken') return new ChainBroken(what);
  if (error === 'HashRuleUnclear') return new HashRuleUnclear(what);
  return new BlockDamaged(what);
}

/** Like `verifyBlockStream`, for the bytes of a file. */
export async function verifyRangeFile(
  source: AsyncIterable<Uint8Array>,
  expected: ExpectedRange,
  keccak: Keccak,
  onHeader?: OnHeader,
): Promise<VerifiedRange> {
  const verifier = createBlockVerifier(keccak, 'auto', onHeader);
  const length = await feedVerifier(source, verifier);
  return requireFindingsMatchExpectedRange(verifier.report(), expected, length);
}
