import type { LedgerholdError } from '#core/errors.ts';
import { BlockDamaged, ChainBroken, describeUncertainHash, HashRuleUnclear, RlpInvalid } from '../errors.ts';
import type { ChainFileReport, ChainProblem, LastBlock } from '../report.ts';
import { createBodyAgainstHeaderChecker } from './body.ts';
import { computeBlockHash } from './hash.ts';
import { getCandidateHashRules, type HashRule, hasIstanbulMixHash, type RuleChoice } from './hash-rules.ts';
import { isSameHash, type Keccak, toHex } from './keccak.ts';
import {
  type BlockLayout,
  createEmptyBlockLayout,
  FIELD,
  getFieldPayloadStart,
  parseBlockOffsetsIntoLayout,
  parseHeaderOffsetsIntoLayout,
} from './layout.ts';

/** Verifies a stream of blocks. Continues after damage as long as it can find the next block. */
export interface BlockVerifier {
  block(bytes: Uint8Array, at: number, end: number, offset: number): void;
  problem(error: LedgerholdError, where?: { readonly block?: number; readonly offset?: number }): void;
  /** The first problem so far. */
  getFirstProblem(): ChainProblem | undefined;
  report(): BlockFindings;
}

export type OnHeader = (bytes: Uint8Array, layout: BlockLayout) => void;

export type BlockFindings = Omit<ChainFileReport, 'file' | 'compression' | 'bytes' | 'seals'>;

/** Caps the reported problems: in a file from another chain, every block has one. */
const MAX_PROBLEMS = 16;

/** What is needed of the previous block to check the next block's parent hash. */
interface BlockSummary {
  readonly number: number;
  readonly hash: Uint8Array;
  readonly rules: readonly HashRule[];
  /** A copy of the header, kept only if several hash rules are possible, so that it can be hashed by the others. */
  readonly header: Uint8Array | undefined;
  readonly unclear: boolean;
}

type State = { -readonly [K in keyof BlockFindings]: BlockFindings[K] } & { previous: BlockSummary | undefined };

/** `onHeader` is called for each readable header, and may throw `RlpInvalid`. */
export function createBlockVerifier(keccak: Keccak, choice: RuleChoice, onHeader?: OnHeader): BlockVerifier {
  const layout = createEmptyBlockLayout();
  const earlier = createEmptyBlockLayout();
  const check = createBodyAgainstHeaderChecker(keccak);
  const rules: Partial<Record<HashRule, number>> = {};
  const problems: ChainProblem[] = [];
  /** Parent hash of the newest block. */
  const newestParent = new Uint8Array(32);
  const state: State = {
    blocks: 0,
    transactions: 0,
    rules,
    unchecked: 0,
    problems,
    moreProblems: 0,
    previous: undefined,
  };

  const problem: BlockVerifier['problem'] = (error, where = {}) => {
    if (problems.length >= MAX_PROBLEMS) state.moreProblems += 1;
    else problems.push({ error: error.name, text: error.message, ...where });
  };

  /** Counts the previous block's hash rule, once the next block has shown which rule applies. */
  function settleBlockHash(hash: Uint8Array, rule: HashRule): void {
    rules[rule] = (rules[rule] ?? 0) + 1;
    if (state.first !== undefined && state.first.hash === '') state.first = { ...state.first, hash: toHex(hash) };
  }

  /** Checks that the current block follows the previous one. */
  function checkParentLink(bytes: Uint8Array, { number, hash, rules: all, header, unclear }: BlockSummary): void {
    const parentAt = getFieldPayloadStart(bytes, layout, FIELD.parentHash);
    const isParentHash = (candidate: Uint8Array) => isSameHash(bytes, parentAt, candidate);
    const rule = isParentHash(hash)
      ? all[0]
      : all.slice(1).find((other) => header !== undefined && isParentHash(hashHeader(header, other)));
    const settled = rule === undefined || rule === all[0] ? hash : bytes.subarray(parentAt, parentAt + 32);
    settleBlockHash(settled, rule ?? all[0] ?? 'keccak');
    if (layout.number !== number + 1) throw new ChainBroken(`block ${layout.number} follows block ${number}`);
    if (rule !== undefined) return;
    const declared = toHex(bytes.subarray(parentAt, parentAt + 32));
    if (unclear) throw new HashRuleUnclear(describeUncertainHash(number));
    throw new ChainBroken(`its parent is ${declared}, but block ${number} before it is ${toHex(hash)}`);
  }

  function hashHeader(header: Uint8Array, rule: HashRule): Uint8Array {
    parseHeaderOffsetsIntoLayout(header, 0, header.length, earlier);
    return computeBlockHash(header, earlier, rule, keccak);
  }

  function summarizeCurrentBlock(bytes: Uint8Array): BlockSummary {
    const all = getCandidateHashRules(bytes, layout, choice);
    // `slice` would not copy a Buffer.
    const header = all.length > 1 ? new Uint8Array(bytes.subarray(layout.header, layout.headerEnd)) : undefined;
    const unclear = choice === 'auto' && all.length === 1 && hasIstanbulMixHash(bytes, layout);
    const hash = computeBlockHash(bytes, layout, all[0] ?? 'keccak', keccak);
    return { number: layout.number, hash, rules: all, header, unclear };
  }

  function linkBlock(bytes: Uint8Array): void {
    const next = summarizeCurrentBlock(bytes);
    const { previous } = state;
    const at = getFieldPayloadStart(bytes, layout, FIELD.parentHash);
    // For 32 bytes, a loop is faster than creating a view and copying it.
    for (let n = 0; n < 32; n++) newestParent[n] = bytes[at + n] ?? 0;
    state.first ??= { number: layout.number, hash: '', parentHash: toHex(bytes.subarray(at, at + 32)) };
    state.previous = next;
    if (previous !== undefined) checkParentLink(bytes, previous);
  }

  /** Called after an unreadable block, because the following block then has no parent to be checked against. */
  function breakParentLink(): void {
    if (state.previous !== undefined) settleBlockHash(state.previous.hash, state.previous.rules[0] ?? 'keccak');
    state.previous = undefined;
  }

  /** Runs a check, and returns whether it passed. Records block damage as a problem; rethrows other errors. */
  function tryCheck(blockOffsetInStream: number, blockStartInBuffer: number, work: () => void): boolean {
    try {
      work();
      return true;
    } catch (error) {
      const block = layout.number < 0 ? {} : { block: layout.number };
      if (error instanceof RlpInvalid) {
        problem(new BlockDamaged(error.what), {
          ...block,
          offset: blockOffsetInStream + error.offset - blockStartInBuffer,
        });
      } else if (isBlockProblem(error)) problem(error, { ...block, offset: blockOffsetInStream });
      else throw error;
      return false;
    }
  }

  return {
    problem,
    getFirstProblem: () => problems[0],
    block(bytes, at, end, offset) {
      state.blocks += 1;
      if (!tryCheck(offset, at, () => parseBlockOffsetsIntoLayout(bytes, at, end, layout))) return breakParentLink();
      if (!tryCheck(offset, at, () => linkBlock(bytes)) && state.previous?.number !== layout.number) breakParentLink();
      if (onHeader !== undefined) tryCheck(offset, at, () => onHeader(bytes, layout));
      tryCheck(offset, at, () => {
        const { transactions, unchecked } = check(bytes, layout);
        state.transactions += transactions;
        state.unchecked += unchecked;
      });
    },
    report() {
      const { previous, ...found } = state;
      if (previous === undefined) return found;
      const { number, header, unclear } = previous;
      const [likeliest = 'keccak', ...otherRules] = previous.rules;
      settleBlockHash(previous.hash, likeliest);
      const hash = toHex(previous.hash);
      const others = otherRules.map((rule) => ({ rule, hash: toHex(hashHeader(header ?? previous.hash, rule)) }));
      const hashes = [{ rule: likeliest, hash }, ...others];
      const last: LastBlock = { number, hash, parentHash: toHex(newestParent), hashes, unclear };
      return { ...found, ...(state.first && { first: state.first }), last };
    },
  };
}

const isBlockProblem = (error: unknown): error is LedgerholdError =>
  error instanceof BlockDamaged || error instanceof ChainBroken || error instanceof HashRuleUnclear;
