import { RlpInvalid } from '../errors.ts';
import { getPayloadStart, isList, readItemOffsets, readRlpInteger } from './rlp.ts';

/** Indexes of the header fields in use. Fields after the 17th are preserved but not parsed. */
export const FIELD = {
  parentHash: 0,
  ommersHash: 1,
  coinbase: 2,
  stateRoot: 3,
  transactionsRoot: 4,
  receiptsRoot: 5,
  difficulty: 7,
  number: 8,
  timestamp: 11,
  extraData: 12,
  mixHash: 13,
  nonce: 14,
  withdrawalsRoot: 16,
} as const;

/** Byte lengths of the fixed-size header fields. Ethereum clients reject any other length. */
const WIDTHS: readonly (number | undefined)[] = [
  32,
  32,
  20,
  32,
  32,
  32,
  256,
  undefined,
  undefined,
  undefined,
  undefined,
  undefined,
  undefined,
  32,
  8,
  undefined,
  32,
];
/** Every header since Frontier has at least 15 fields. */
const MIN_HEADER_FIELDS = 15;

/** The fields of a header in which every value is zero. */
export const createBlankHeaderFields = (): Uint8Array[] =>
  WIDTHS.slice(0, MIN_HEADER_FIELDS).map((width = 0) => new Uint8Array(width));

/** Byte offsets of a block's parts. The object is overwritten for each block, to avoid allocations. */
export interface BlockLayout {
  /** Start of the header item. */
  header: number;
  headerEnd: number;
  /** Starts of the header's fields, and the header's end. */
  readonly fields: number[];
  fieldCount: number;
  /** Starts of header, transactions, ommers, withdrawals and further items, and the block's end. */
  readonly items: number[];
  itemCount: number;
  number: number;
}

export const createEmptyBlockLayout = (): BlockLayout => ({
  header: 0,
  headerEnd: 0,
  fields: [],
  fieldCount: 0,
  items: [],
  itemCount: 0,
  number: 0,
});

/** Writes the byte offsets of an RLP block's parts into the given layout. Throws `RlpInvalid`. */
export function parseBlockOffsetsIntoLayout(
  bytes: Uint8Array,
  startOffset: number,
  end: number,
  layout: BlockLayout,
): void {
  layout.number = -1;
  layout.itemCount = readItemOffsets(bytes, startOffset, end, layout.items);
  if (layout.itemCount < 3)
    throw new RlpInvalid(startOffset, 'a block must have at least header, transactions and ommers');
  parseHeaderOffsetsIntoLayout(bytes, layout.items[0] ?? startOffset, layout.items[1] ?? end, layout);
  for (let item = 1; item < 3; item++) {
    const start = layout.items[item] ?? end;
    if (!isList(bytes, start)) throw new RlpInvalid(start, 'there is a string instead of a list');
  }
}

export function parseHeaderOffsetsIntoLayout(
  bytes: Uint8Array,
  startOffset: number,
  end: number,
  layout: BlockLayout,
): void {
  const { fields } = layout;
  layout.header = startOffset;
  layout.headerEnd = end;
  layout.fieldCount = readItemOffsets(bytes, startOffset, end, fields);
  if (layout.fieldCount < MIN_HEADER_FIELDS) {
    throw new RlpInvalid(
      startOffset,
      `a header must have at least ${MIN_HEADER_FIELDS} fields, not ${layout.fieldCount}`,
    );
  }
  layout.number = readRlpInteger(bytes, fields[FIELD.number] ?? end, fields[FIELD.number + 1] ?? end);
  for (let field = 0; field < Math.min(layout.fieldCount, WIDTHS.length); field++) {
    const start = fields[field] ?? end;
    const width = WIDTHS[field];
    if (isList(bytes, start)) throw new RlpInvalid(start, `field ${field + 1} of its header is a list`);
    if (width === undefined || getFieldEnd(layout, field) - getPayloadStart(bytes, start) === width) continue;
    throw new RlpInvalid(start, `field ${field + 1} of its header does not have ${width} bytes`);
  }
}

export const getFieldEnd = ({ fields, headerEnd }: BlockLayout, field: number): number =>
  fields[field + 1] ?? headerEnd;

/** Byte offset at which a header field's value starts, after its RLP prefix. */
export const getFieldPayloadStart = (bytes: Uint8Array, { fields, headerEnd }: BlockLayout, field: number): number =>
  getPayloadStart(bytes, fields[field] ?? headerEnd);

/** A view of a header field's value. */
export const getFieldBytes = (bytes: Uint8Array, layout: BlockLayout, field: number): Uint8Array =>
  bytes.subarray(getFieldPayloadStart(bytes, layout, field), getFieldEnd(layout, field));

/** The layout of one whole block. Throws `RlpInvalid`. */
export function parseBlockLayout(block: Uint8Array): BlockLayout {
  const layout = createEmptyBlockLayout();
  parseBlockOffsetsIntoLayout(block, 0, block.length, layout);
  return layout;
}
