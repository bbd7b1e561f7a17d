import { MAX_BLOCK_LIST_ITEMS } from '#core/parsing/input-limits.ts';
import { RlpInvalid } from '../errors.ts';

/**
 * Reads RLP (yellow paper, appendix B) in place: an item is the position of its first byte, and nothing is copied.
 * Strict: only the canonical encoding is accepted. Not recursive: callers read only the levels that they expect.
 */

/** Six length bytes allow 256 TiB, which a JavaScript number represents exactly. */
const MAX_LENGTH_BYTES = 6;

export const isList = (bytes: Uint8Array, itemStart: number): boolean => (bytes[itemStart] ?? 0) >= 0xc0;

/** Number of length bytes after an item's first byte. */
const countLengthBytes = (firstByte: number): number =>
  firstByte >= 0xf8 ? firstByte - 0xf7 : firstByte >= 0xb8 && firstByte < 0xc0 ? firstByte - 0xb7 : 0;

/** Offset of an RLP item's content, after its prefix. A single byte below 0x80 has no prefix. */
export function getPayloadStart(bytes: Uint8Array, itemStart: number): number {
  const first = bytes[itemStart] ?? 0;
  return first < 0x80 ? itemStart : itemStart + 1 + countLengthBytes(first);
}

/** Returns the end offset of an RLP item. Throws `RlpInvalid` if it exceeds `limit` or is not canonically encoded. */
export function findItemEnd(bytes: Uint8Array, itemStart: number, limit: number): number {
  if (itemStart >= limit) throw new RlpInvalid(itemStart, 'an item is missing');
  const first = bytes[itemStart] ?? 0;
  if (first < 0x80) return itemStart + 1;
  const end = itemStart + (readItemLength(bytes, itemStart, limit) ?? limit + 1);
  if (end > limit) throw new RlpInvalid(itemStart, `an item ends ${end - limit} bytes after the end of its list`);
  if (first === 0x81 && (bytes[itemStart + 1] ?? 0) < 0x80)
    throw new RlpInvalid(itemStart, 'a single byte is encoded as two');
  return end;
}

/** Returns the length of an RLP item, including its prefix. Undefined if `limit` cuts off the prefix. */
export function readItemLength(bytes: Uint8Array, itemStart: number, limit: number): number | undefined {
  if (itemStart >= limit) return undefined;
  const first = bytes[itemStart] ?? 0;
  if (first < 0x80) return 1;
  if (first < 0xb8) return first - 0x7f;
  if (first >= 0xc0 && first < 0xf8) return first - 0xbf;
  return readLongItemLength(bytes, itemStart, limit, countLengthBytes(first));
}

function readLongItemLength(
  bytes: Uint8Array,
  itemStart: number,
  limit: number,
  lengthByteCount: number,
): number | undefined {
  if (lengthByteCount > MAX_LENGTH_BYTES)
    throw new RlpInvalid(itemStart, `the length of an item has ${lengthByteCount} bytes`);
  if (itemStart + lengthByteCount >= limit) return undefined;
  let length = 0;
  for (let i = 1; i <= lengthByteCount; i++) length = length * 256 + (bytes[itemStart + i] ?? 0);
  if (bytes[itemStart + 1] === 0 || length < 56)
    throw new RlpInvalid(itemStart, 'a length is encoded with too many bytes');
  return 1 + lengthByteCount + length;
}

/** Fills the given array with the start offset of each list item, then the list's end. Returns the item count. */
export function readItemOffsets(bytes: Uint8Array, listStart: number, limit: number, offsets: number[]): number {
  const end = findItemEnd(bytes, listStart, limit);
  if (!isList(bytes, listStart)) throw new RlpInvalid(listStart, 'there is a string instead of a list');
  let count = 0;
  let next = getPayloadStart(bytes, listStart);
  while (next < end) {
    if (count === MAX_BLOCK_LIST_ITEMS) throw new RlpInvalid(listStart, `a list has more than ${count} items`);
    offsets[count] = next;
    count += 1;
    next = findItemEnd(bytes, next, end);
  }
  offsets[count] = end;
  return count;
}

/** Reads an integer without leading zeros, up to 2^53 − 1. */
export function readRlpInteger(bytes: Uint8Array, itemStart: number, end: number): number {
  const from = getPayloadStart(bytes, itemStart);
  if (isList(bytes, itemStart) || end - from > 7 || bytes[from] === 0)
    throw new RlpInvalid(itemStart, 'not a valid number');
  let value = 0;
  for (let i = from; i < end; i++) value = value * 256 + (bytes[i] ?? 0);
  if (!Number.isSafeInteger(value)) throw new RlpInvalid(itemStart, 'a number with more than 53 bits');
  return value;
}

/** Writes the prefix of a string (`base` 0x80) or list (0xc0) of `length` bytes. Returns the start of the content. */
export function writeRlpPrefix(output: Uint8Array, outputOffset: number, base: 0x80 | 0xc0, length: number): number {
  if (length < 56) {
    output[outputOffset] = base + length;
    return outputOffset + 1;
  }
  const count = length < 0x100 ? 1 : length < 0x1_0000 ? 2 : length < 0x100_0000 ? 3 : 4;
  output[outputOffset] = base + 55 + count;
  for (let i = 0; i < count; i++) output[outputOffset + count - i] = Math.floor(length / 256 ** i) & 0xff;
  return outputOffset + 1 + count;
}

export const getRlpPrefixLength = (length: number): number =>
  length < 56 ? 1 : length < 0x100 ? 2 : length < 0x1_0000 ? 3 : length < 0x100_0000 ? 4 : 5;
