import { RlpInvalid } from '../errors.ts';
import { isSameHash } from './keccak.ts';
import { type BlockLayout, FIELD, getFieldEnd, getFieldPayloadStart } from './layout.ts';
import { findItemEnd, getPayloadStart, isList } from './rlp.ts';

/**
 * The rules for a block's hash. `keccak`: the hash of the unchanged header (proof of work, proof of stake, Clique,
 * Raft). The other rules leave out the validators' seals, which differ between nodes:
 * - `ibft`, the legacy IBFT of Quorum: extra data is 32 bytes of vanity and the RLP of `[validators, seal, seals]`;
 *   `seals` are emptied, the proposer's seal stays (GoQuorum `core/types/istanbul.go`, `FilteredHeader`)
 * - `qbft`: extra data is `[vanity, validators, vote, round, seals]`; the round becomes 0, seals are emptied
 * - `ibft2`, of Besu: the same five items, with a round of four bytes; the last two items are removed
 */
export const HASH_RULES = ['keccak', 'ibft', 'qbft', 'ibft2'] as const;
export type HashRule = (typeof HASH_RULES)[number];
/** With `auto`, the header determines the candidate rules, and the next block's parent hash selects one. */
export type RuleChoice = 'auto' | HashRule;

/** The fixed `mixHash` that marks IBFT and QBFT headers: the ASCII bytes of "ctical byzantine fault tolerance". */
export const ISTANBUL_MIX = Buffer.from('63746963616c2062797a616e74696e65206661756c7420746f6c6572616e6365', 'hex');

export const hasIstanbulMixHash = (bytes: Uint8Array, layout: BlockLayout): boolean =>
  isSameHash(bytes, getFieldPayloadStart(bytes, layout, FIELD.mixHash), ISTANBUL_MIX);

/** One shared rule list for all blocks whose header is hashed unchanged, to avoid allocations. */
const PLAIN_KECCAK: readonly HashRule[] = ['keccak'];

/** The possible rules for a header, most likely first. Never empty. */
export function getCandidateHashRules(bytes: Uint8Array, layout: BlockLayout, choice: RuleChoice): readonly HashRule[] {
  if (choice !== 'auto') return getChosenRuleWithGenesisFallback(bytes, layout, choice);
  if (!hasIstanbulMixHash(bytes, layout)) return PLAIN_KECCAK;
  const form = parseBftExtraDataOffsets(bytes, layout);
  if (form === undefined) return PLAIN_KECCAK;
  const filtered = form.items.length === 4 ? (['ibft'] as const) : rankQbftAndIbft2ByRoundLength(bytes, form);
  // Besu hashes its unchanged genesis. GoQuorum's genesis has no seals, so both rules give the same hash.
  return layout.number === 0 ? ['keccak', ...filtered] : [...filtered, 'keccak'];
}

/** Returns only the user's rule, plus `keccak` for a genesis block, which Besu always hashes unchanged. */
function getChosenRuleWithGenesisFallback(bytes: Uint8Array, layout: BlockLayout, rule: HashRule): readonly HashRule[] {
  if (layout.number > 0 || rule === 'keccak') return [rule];
  return selectHashedExtraData(bytes, layout, rule) === undefined ? ['keccak'] : ['keccak', rule];
}

/** A four-byte round field suggests `ibft2`: as a QBFT integer, the round would exceed 16 million. */
const rankQbftAndIbft2ByRoundLength = (bytes: Uint8Array, { items }: ExtraDataLayout): readonly HashRule[] => {
  const round = items[3] ?? 0;
  return (items[4] ?? 0) - getPayloadStart(bytes, round) === 4 ? ['ibft2', 'qbft'] : ['qbft', 'ibft2'];
};

/** Offsets of the items in extraData's RLP list, followed by its end. `ibft` has three items; the others have five. */
export interface ExtraDataLayout {
  readonly items: readonly number[];
}

export const VANITY_BYTES = 32;

/** Parses extraData as the legacy IBFT list or the five-item IBFT2/QBFT list. Returns undefined if it is neither. */
export function parseBftExtraDataOffsets(bytes: Uint8Array, layout: BlockLayout): ExtraDataLayout | undefined {
  const start = getFieldPayloadStart(bytes, layout, FIELD.extraData);
  const end = getFieldEnd(layout, FIELD.extraData);
  return (
    parseListOffsetsIfShapeMatches(bytes, start + VANITY_BYTES, end, LEGACY_IBFT_SHAPE) ??
    parseListOffsetsIfShapeMatches(bytes, start, end, FIVE_ITEM_SHAPE)
  );
}

const LEGACY_IBFT_SHAPE = [true, false, true] as const;
/** Which of the five items of QBFT/IBFT2 extraData must be a list. The vote (undefined) may be a list or a string. */
const FIVE_ITEM_SHAPE = [false, true, undefined, false, true] as const;

/** Returns an RLP list's item offsets, if each item is as expected: list (true), string (false), any (undefined). */
function parseListOffsetsIfShapeMatches(
  bytes: Uint8Array,
  listStart: number,
  end: number,
  expectedIsListByItem: readonly (boolean | undefined)[],
): ExtraDataLayout | undefined {
  if (listStart >= end || !isList(bytes, listStart)) return undefined;
  try {
    if (findItemEnd(bytes, listStart, end) !== end) return undefined;
    const items: number[] = [];
    for (let next = getPayloadStart(bytes, listStart); next < end; next = findItemEnd(bytes, next, end)) {
      if (items.length === expectedIsListByItem.length) return undefined;
      const kind = expectedIsListByItem[items.length];
      if (kind !== undefined && isList(bytes, next) !== kind) return undefined;
      items.push(next);
    }
    return items.length === expectedIsListByItem.length ? { items: [...items, end] } : undefined;
  } catch (error) {
    if (error instanceof RlpInvalid) return undefined;
    throw error;
  }
}

/** The parts of extra data that a rule hashes. Undefined if the data does not have the rule's form. */
export function selectHashedExtraData(
  bytes: Uint8Array,
  layout: BlockLayout,
  rule: HashRule,
): ExtraDataParts | undefined {
  const items = parseBftExtraDataOffsets(bytes, layout)?.items;
  const start = getFieldPayloadStart(bytes, layout, FIELD.extraData);
  if (items === undefined || (items.length === 4) !== (rule === 'ibft')) return undefined;
  const [first = 0, , third = 0, fourth = 0] = items;
  if (rule === 'ibft') return { before: [start, start + VANITY_BYTES], kept: [first, third], added: EMPTY_LIST };
  return { before: [start, start], kept: [first, fourth], added: rule === 'qbft' ? ZERO_ROUND_NO_SEALS : EMPTY_BYTES };
}

/**
 * Recipe for the extraData to hash: the byte range `before`, then an RLP list of the range `kept` followed by `added`.
 * Without `kept`, there is no list.
 */
export interface ExtraDataParts {
  readonly before: readonly [from: number, to: number];
  readonly kept?: readonly [from: number, to: number];
  readonly added: Uint8Array;
}

export const EMPTY_BYTES = Uint8Array.of();
export const EMPTY_LIST = Uint8Array.of(0xc0);
const ZERO_ROUND_NO_SEALS = Uint8Array.of(0x80, 0xc0);
