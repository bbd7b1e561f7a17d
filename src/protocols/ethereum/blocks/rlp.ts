import { RlpInvalid } from '../errors.ts';

/**
 * Reads RLP (yellow paper, appendix B) in place: an item is the position of its first byte, and nothing is copied.
 * Strict: only the canonical encoding is accepted. Not recursive: callers read only the levels that they expect.
 */

/** Six length bytes allow 256 TiB, which a JavaScript number represents exactly. */
const MAX_LENGTH_BYTES = 6;

export const isList = (bytes: Uint8Array, at: number): boolean => (bytes[at] ?? 0) >= 0xc0;

/** Number of length bytes after an item's first byte. */
const countLengthBytes = (first: number): number =>
  first >= 0xf8 ? first - 0xf7 : first >= 0xb8 && first < 0xc0 ? first - 0xb7 : 0;

/** Offset of an RLP item's content, after its prefix. A single byte below 0x80 has no prefix. */
export function getPayloadStart(bytes: Uint8Array, at: number): number {
  const first = bytes[at] ?? 0;
  return first < 0x80 ? at : at + 1 + countLengthBytes(first);
}

/** Returns the end offset of an RLP item. Throws `RlpInvalid` if it exceeds `limit` or is not canonically encoded. */
export function findItemEnd(bytes: Uint8Array, at: number, limit: number): number {
  if (at >= limit) throw new RlpInvalid(at, 'an item is missing');
  const first = bytes[at] ?? 0;
  if (first < 0x80) return at + 1;
  const end = at + (readItemLength(bytes, at, limit) ?? limit + 1);
  if (end > limit) throw new RlpInvalid(at, `an item ends ${end - limit} bytes after the end of its list`);
  if (first === 0x81 && (bytes[at + 1] ?? 0) < 0x80) throw new RlpInvalid(at, 'a single byte is encoded as two');
  return end;
}

/** Returns the length of an RLP item, including its prefix. Undefined if `limit` cuts off the prefix. */
export function readItemLength(bytes: Uint8Array, at: number, limit: number): number | undefined {
  if (at >= limit) return undefined;
  const first = bytes[at] ?? 0;
  if (first < 0x80) return 1;
  if (first < 0xb8) return first - 0x7f;
  if (first >= 0xc0 && first < 0xf8) return first - 0xbf;
  return readLongItemLength(bytes, at, limit, countLengthBytes(first));
}

function readLongItemLength(bytes: Uint8Array, at: number, limit: number, count: number): number | undefined {
  if (count > MAX_LENGTH_BYTES) throw new RlpInvalid(at, `the length of an item has ${count} bytes`);
  if (at + count >= limit) return undefined;
  let length = 0;
  for (let i = 1; i <= count; i++) length = length * 256 + (bytes[at + i] ?? 0);
  if (bytes[at + 1] === 0 || length < 56) throw new RlpInvalid(at, 'a length is encoded with too many bytes');
  return 1 + count + length;
}

/** Fills the given array with the start offset of each list item, then the list's end. Returns the item count. */
export function readItemOffsets(bytes: Uint8Array, at: number, limit: number, into: number[]): number {
  const end = findItemEnd(bytes, at, limit);
  if (!isList(bytes, at)) throw new RlpInvalid(at, 'there is a string instead of a list');
  let count = 0;
  let next = getPayloadStart(bytes, at);
  while (next < end) {
    into[count] = next;
    count += 1;
    next = findItemEnd(bytes, next, end);
  }
  into[count] = end;
  return count;
}

/** Reads an integer without leading zeros, up to 2^53 − 1. */
export function readRlpInteger(bytes: Uint8Array, at: number, end: number): number {
  const from = getPayloadStart(bytes, at);
  if (isList(bytes, at) || end - from > 7 || bytes[from] === 0) throw new RlpInvalid(at, 'not a valid number');
  let value = 0;
  for (let i = from; i < end; i++) value = value * 256 + (bytes[i] ?? 0);
  if (!Number.isSafeInteger(value)) throw new RlpInvalid(at, 'a number with more than 53 bits');
  return value;
}

/** Writes the prefix of a string (`base` 0x80) or list (0xc0) of `length` bytes. Returns the start of the content. */
export function writeRlpPrefix(into: Uint8Array, at: number, base: 0x80 | 0xc0, length: number): number {
  if (length < 56) {
    into[at] = base + length;
    return at + 1;
  }
  const count = length < 0x100 ? 1 : length < 0x1_0000 ? 2 : length < 0x100_0000 ? 3 : 4;
  into[at] = base + 55 + count;
  for (let i = 0; i < count; i++) into[at + count - i] = Math.floor(length / 256 ** i) & 0xff;
  return at + 1 + count;
}

export const getRlpPrefixLength = (length: number): number =>
  length < 56 ? 1 : length < 0x100 ? 2 : length < 0x1_0000 ? 3 : length < 0x100_0000 ? 4 : 5;
