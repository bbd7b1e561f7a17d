/**
 * Keys of list items in a trie: the RLP of their index, in nibbles. Sorted, they are 1 to 127 (one byte each), 0
 * (0x80), then 128 and up (0x81…, 0x82…). `position` is the place in this order.
 */

/** Converts a position in trie key order to the item's index in a list of `count` items. */
export function toItemIndexFromKeyOrder(position: number, count: number): number {
  const zero = Math.min(127, count - 1);
  return position < zero ? position + 1 : position === zero ? 0 : position;
}

export const countKeyNibbles = (index: number): number =>
  index < 0x80 ? 2 : index < 0x100 ? 4 : index < 0x1_0000 ? 6 : index < 0x100_0000 ? 8 : 10;

export function getKeyNibble(index: number, depth: number): number {
  const byte = getKeyByte(index, depth >> 1);
  return (depth & 1) === 0 ? byte >> 4 : byte & 15;
}

function getKeyByte(index: number, at: number): number {
  if (index === 0) return 0x80;
  if (index < 0x80) return index;
  const length = countKeyNibbles(index) / 2 - 1;
  return at === 0 ? 0x80 + length : (index >>> (8 * (length - at))) & 0xff;
}

/** Bytes that a trie node's path of this many nibbles takes, hex-prefix and RLP encoded (yellow paper, appendix C). */
export const getEncodedPathLength = (nibbles: number): number => (nibbles < 2 ? 1 : 2 + (nibbles >> 1));

/** Writes a nibble range of an item's trie key, with the flag 0x20 in a leaf, else 0. Returns the end offset. */
export function writeHexPrefixPath(
  index: number,
  from: number,
  to: number,
  flag: number,
  into: Uint8Array,
  at: number,
): number {
  const nibbles = to - from;
  let next = at;
  if (nibbles >= 2) into[next++] = 0x81 + (nibbles >> 1);
  let depth = from;
  into[next++] = (nibbles & 1) === 1 ? flag + 0x10 + getKeyNibble(index, depth++) : flag;
  for (; depth < to; depth += 2) into[next++] = getKeyNibble(index, depth) * 16 + getKeyNibble(index, depth + 1);
  return next;
}
