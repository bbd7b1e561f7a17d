import { BlockDamaged, RlpInvalid } from '../errors.ts';
import { isSameHash, type Keccak, toHex } from './keccak.ts';
import { type BlockLayout, FIELD, getFieldPayloadStart } from './layout.ts';
import { createListRootHasher } from './list-root.ts';
import { isList, readItemOffsets } from './rlp.ts';

/** What was found in a block's body. */
export interface BodyCount {
  readonly transactions: number;
  /** Number of body items that the header has no hash for. They are stored, but cannot be checked. */
  readonly unchecked: number;
}

/** Compares a block's body with its header. Throws `RlpInvalid` or `BlockDamaged`. */
export type CheckBody = (bytes: Uint8Array, layout: BlockLayout) => BodyCount;

/** Indexes of the items in a block's RLP list. */
const TRANSACTIONS = 1;
const OMMERS = 2;
const WITHDRAWALS = 3;

export function createBodyAgainstHeaderChecker(keccak: Keccak): CheckBody {
  const computeRoot = createListRootHasher(keccak);
  const noOmmers = keccak(Uint8Array.of(0xc0));
  const scratch: number[] = [];
  return (bytes, layout) => {
    const { items, itemCount, fieldCount } = layout;
    const getItemEnd = (itemIndex: number) => items[itemIndex + 1] ?? 0;
    const countVerifiedItems = (itemIndex: number, headerFieldIndex: number, fieldLabel: string) => {
      const count = readItemOffsets(bytes, items[itemIndex] ?? 0, getItemEnd(itemIndex), scratch);
      assertHeaderFieldEqualsHash(bytes, layout, headerFieldIndex, computeRoot(bytes, scratch, count), fieldLabel);
      return count;
    };
    const transactions = countVerifiedItems(TRANSACTIONS, FIELD.transactionsRoot, 'transactions root');
    const ommers = items[OMMERS] ?? 0;
    const ommersHash =
      getItemEnd(OMMERS) - ommers === 1 ? noOmmers : keccak(bytes.subarray(ommers, getItemEnd(OMMERS)));
    assertHeaderFieldEqualsHash(bytes, layout, FIELD.ommersHash, ommersHash, 'ommers hash');
    // From Shanghai on, the header has a hash of the withdrawals.
    if (fieldCount <= FIELD.withdrawalsRoot) return { transactions, unchecked: itemCount - WITHDRAWALS };
    const start = items[WITHDRAWALS];
    if (itemCount <= WITHDRAWALS || start === undefined) throw new BlockDamaged('its withdrawals are missing');
    if (!isList(bytes, start)) throw new RlpInvalid(start, 'there is a string instead of a list');
    countVerifiedItems(WITHDRAWALS, FIELD.withdrawalsRoot, 'withdrawals root');
    return { transactions, unchecked: itemCount - (WITHDRAWALS + 1) };
  };
}

function assertHeaderFieldEqualsHash(
  bytes: Uint8Array,
  layout: BlockLayout,
  headerFieldIndex: number,
  computedHash: Uint8Array,
  fieldLabel: string,
): void {
  const at = getFieldPayloadStart(bytes, layout, headerFieldIndex);
  if (isSameHash(bytes, at, computedHash)) return;
  const declared = toHex(bytes.subarray(at, at + 32));
  throw new BlockDamaged(`its ${fieldLabel} is ${toHex(computedHash)}, but its header says ${declared}`);
}
