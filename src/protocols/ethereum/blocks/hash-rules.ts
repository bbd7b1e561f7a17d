import { RlpInvalid } from '../errors.ts';
import { sameHash } from './keccak.ts';
import { type BlockLayout, FIELD, fieldAt, fieldEnd } from './layout.ts';
import { isList, itemEnd, payloadAt } from './rlp.ts';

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
/** `auto`: the header gives the possible rules, and the next block decides. */
export type RuleChoice = 'auto' | HashRule;

/** The mix hash of all Istanbul headers: "tically byzantine fault tolerance". */
export const ISTANBUL_MIX = Buffer.from('63746963616c2062797a616e74696e65206661756c7420746f6c6572616e6365', 'hex');

export const isIstanbul = (bytes: Uint8Array, layout: BlockLayout): boolean =>
  sameHash(bytes, fieldAt(bytes, layout, FIELD.mixHash), ISTANBUL_MIX);

/** One list for all blocks that are hashed as they are. */
const UNCHANGED: readonly HashRule[] = ['keccak'];

/** The possible rules for a header, most likely first. Never empty. */
export function rulesOf(bytes: Uint8Array, layout: BlockLayout, choice: RuleChoice): readonly HashRule[] {
  if (choice !== 'auto') return chosenRules(bytes, layout, choice);
  if (!isIstanbul(bytes, layout)) return UNCHANGED;
  const form = extraForm(bytes, layout);
  if (form === undefined) return UNCHANGED;
  const filtered = form.items.length === 4 ? (['ibft'] as const) : bftRules(bytes, form);
  // Besu hashes its unchanged genesis. GoQuorum's genesis has no seals, so both rules give the same hash.
  return layout.number === 0 ? ['keccak', ...filtered] : [...filtered, 'keccak'];
}

/** Only the given rule. For a genesis also `keccak`, because Besu always uses it there. */
function chosenRules(bytes: Uint8Array, layout: BlockLayout, rule: HashRule): readonly HashRule[] {
  if (layout.number > 0 || rule === 'keccak') return [rule];
  return filteredExtra(bytes, layout, rule) === undefined ? ['keccak'] : ['keccak', rule];
}

/** A round of four bytes means `ibft2`: as a number it would be above 16 million. */
const bftRules = (bytes: Uint8Array, { items }: ExtraForm): readonly HashRule[] => {
  const round = items[3] ?? 0;
  return (items[4] ?? 0) - payloadAt(bytes, round) === 4 ? ['ibft2', 'qbft'] : ['qbft', 'ibft2'];
};

/** The list with the seals in extra data: positions of its items, and its end. `ibft` has three items, others five. */
export interface ExtraForm {
  readonly items: readonly number[];
}

export const VANITY_BYTES = 32;

/** Decodes extra data completely as one of the two lists. Undefined if it is neither. */
export function extraForm(bytes: Uint8Array, layout: BlockLayout): ExtraForm | undefined {
  const start = fieldAt(bytes, layout, FIELD.extraData);
  const end = fieldEnd(layout, FIELD.extraData);
  return exactList(bytes, start + VANITY_BYTES, end, LEGACY) ?? exactList(bytes, start, end, FIVE);
}

const LEGACY = [true, false, true] as const;
/** The vote may be a list or an empty string. */
const FIVE = [false, true, undefined, false, true] as const;

/** Reads a list from `at` to `end`. `kinds` says which items must be lists (true) or strings (false). */
function exactList(
  bytes: Uint8Array,
  at: number,
  end: number,
  kinds: readonly (boolean | undefined)[],
): ExtraForm | undefined {
  if (at >= end || !isList(bytes, at)) return undefined;
  try {
    if (itemEnd(bytes, at, end) !== end) return undefined;
    const items: number[] = [];
    for (let next = payloadAt(bytes, at); next < end; next = itemEnd(bytes, next, end)) {
      if (items.length === kinds.length) return undefined;
      const kind = kinds[items.length];
      if (kind !== undefined && isList(bytes, next) !== kind) return undefined;
      items.push(next);
    }
    return items.length === kinds.length ? { items: [...items, end] } : undefined;
  } catch (error) {
    if (error instanceof RlpInvalid) return undefined;
    throw error;
  }
}

/** The parts of extra data that a rule hashes. Undefined if the data does not have the rule's form. */
export function filteredExtra(bytes: Uint8Array, layout: BlockLayout, rule: HashRule): ExtraPieces | undefined {
  const items = extraForm(bytes, layout)?.items;
  const start = fieldAt(bytes, layout, FIELD.extraData);
  if (items === undefined || (items.length === 4) !== (rule === 'ibft')) return undefined;
  const [first = 0, , third = 0, fourth = 0] = items;
  if (rule === 'ibft') return { before: [start, start + VANITY_BYTES], kept: [first, third], added: EMPTY_LIST };
  return { before: [start, start], kept: [first, fourth], added: rule === 'qbft' ? ZERO_ROUND_NO_SEALS : NOTHING };
}

/** `before` comes before the list. The list has the unchanged items `kept`, and `added`. Without `kept` there is none. */
export interface ExtraPieces {
  readonly before: readonly [from: number, to: number];
  readonly kept?: readonly [from: number, to: number];
  readonly added: Uint8Array;
}

export const NOTHING = Uint8Array.of();
export const EMPTY_LIST = Uint8Array.of(0xc0);
const ZERO_ROUND_NO_SEALS = Uint8Array.of(0x80, 0xc0);
