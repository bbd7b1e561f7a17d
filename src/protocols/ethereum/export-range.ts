import type { LedgerholdError } from '../../core/errors.ts';
import type { HashRule } from './blocks/hash-rules.ts';
import type { Keccak } from './blocks/keccak.ts';
import { blockVerifier, type Findings, type OnHeader } from './blocks/verify-blocks.ts';
import { BlockDamaged, ChainBroken, HashRuleUnclear, unclearText } from './errors.ts';
import type { ChainProblem, FirstBlock } from './report.ts';
import { verifyStream } from './verify-file.ts';

/** The expected blocks, including `start` and `end`, and what is known about them. */
export interface ExpectedRange {
  readonly start: number;
  readonly end: number;
  /** Parent hash of `start`. Undefined if unknown, as for genesis. */
  readonly parentHash: string | undefined;
  /** The network's hash for `end`. */
  readonly endHash: string;
}

export interface ProvenRange {
  readonly start: FirstBlock;
  readonly end: FirstBlock;
  readonly transactions: number;
  readonly rules: Readonly<Partial<Record<HashRule, number>>>;
  readonly blockBytes: number;
}

/** A stream of blocks that are proved while they pass. */
export interface ProvenBlocks {
  /** Fails with `BlockDamaged`, `ChainBroken` or `HashRuleUnclear`, at its end at the latest. */
  readonly bytes: AsyncIterable<Uint8Array>;
  /** Valid only after `bytes` has been read to its end. */
  proven(): ProvenRange;
}

/** Also checks who committed the blocks. */
export interface SealCheck {
  readonly onHeader: OnHeader;
  /** Call it after the last block. Throws `SealsWrong` or `ValidatorsWrong`. */
  assertSealed(): void;
}

/** Large enough that the overhead for each piece does not matter. */
const PIECE_BYTES = 256 * 1024;

/**
 * Passes blocks on unchanged and verifies each: its body against its header, its header against the block before it,
 * and the first and last block against `expected`. One pass, with memory for one piece.
 */
export function provenBlocks(
  source: AsyncIterable<Uint8Array>,
  expected: ExpectedRange,
  keccak: Keccak,
  seals?: SealCheck,
): ProvenBlocks {
  const verifier = blockVerifier(keccak, 'auto', seals?.onHeader);
  let proven: ProvenRange | undefined;
  async function* verified(): AsyncGenerator<Uint8Array> {
    let piece = Buffer.allocUnsafe(PIECE_BYTES);
    let filled = 0;
    let offset = 0;
    for await (const block of source) {
      verifier.block(block, 0, block.length, offset);
      const failed = verifier.failed();
      if (failed !== undefined) throw errorOf(failed);
      offset += block.length;
      if (filled + block.length > piece.length) {
        if (filled > 0) yield piece.subarray(0, filled);
        piece = Buffer.allocUnsafe(Math.max(PIECE_BYTES, block.length));
        filled = 0;
      }
      piece.set(block, filled);
      filled += block.length;
    }
    // Check before the last piece, so that storing the bytes fails too.
    const range = provenRange(verifier.report(), expected, offset);
    seals?.assertSealed();
    proven = range;
    if (filled > 0) yield piece.subarray(0, filled);
  }
  return {
    bytes: verified(),
    proven: () => {
      if (proven === undefined) throw new Error('asked before the last byte was taken');
      return proven;
    },
  };
}

/** Checks the range as a whole, and throws the first problem. */
export function provenRange(
  { problems, first, last, transactions, rules }: Findings,
  { start, end, parentHash, endHash }: ExpectedRange,
  blockBytes: number,
): ProvenRange {
  const [failed] = problems;
  if (failed !== undefined) throw errorOf(failed);
  if (first === undefined || last === undefined) throw new ChainBroken(`there are no blocks from ${start} to ${end}`);
  if (first.number !== start) throw new ChainBroken(`the first block is ${first.number}, not ${start}`);
  if (last.number !== end) throw new ChainBroken(`the last block is ${last.number}, not ${end}`);
  if (parentHash !== undefined && first.parentHash !== parentHash) {
    throw new ChainBroken(`block ${start} follows ${first.parentHash}, but the block before it is ${parentHash}`);
  }
  if (!last.hashes.some(({ hash }) => hash === endHash)) {
    if (last.unclear) throw new HashRuleUnclear(unclearText(end));
    throw new ChainBroken(`block ${end} is ${last.hash}, but the network says ${endHash}`);
  }
  const settled = first.number === last.number ? { ...first, hash: endHash } : first;
  const { parentHash: before } = last;
  return { start: settled, end: { number: end, hash: endHash, parentHash: before }, transactions, rules, blockBytes };
}

/** Converts a problem back to its error, with the block's number. */
export function errorOf({ error, text, block }: ChainProblem): LedgerholdError {
  const what = block === undefined || text.includes(`block ${block}`) ? text : `block ${block}: ${text}`;
  if (error === 'ChainBroken') return new ChainBroken(what);
  if (error === 'HashRuleUnclear') return new HashRuleUnclear(what);
  return new BlockDamaged(what);
}

/** Like `provenBlocks`, for the bytes of a file. */
export async function provenFile(
  source: AsyncIterable<Uint8Array>,
  expected: ExpectedRange,
  keccak: Keccak,
  onHeader?: OnHeader,
): Promise<ProvenRange> {
  const verifier = blockVerifier(keccak, 'auto', onHeader);
  const length = await verifyStream(source, verifier);
  return provenRange(verifier.report(), expected, length);
}
