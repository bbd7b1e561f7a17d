/**
 * Keys of list items in a trie: the RLP of their index, in nibbles. Sorted, they are 1 to 127 (one byte each), 0
 * (0x80), then 128 and up (0x81…, 0x82…). `position` is the place in this order.
 */

/** Converts a position in trie key order to the item's index in a list of `count` items. */
export function toItemIndexFromKeyOrder(position: number, count: number): number {
  const zero = Math.min(127, count - 1);
  return position < zero ? position + 1 : position === zero ? 0 : position;
}

export const countKeyNibbles = (itemIndex: number): number =>
  itemIndex < 0x80 ? 2 : itemIndex < 0x100 ? 4 : itemIndex < 0x1_0000 ? 6 : itemIndex < 0x100_0000 ? 8 : 10;

export function getKeyNibble(itemIndex: number, depth: number): number {
  const byte = getKeyByte(itemIndex, depth >> 1);
  return (depth & 1) === 0 ? byte >> 4 : byte & 15;
}

function getKeyByte(itemIndex: number, bytePosition: number): number {
  if (itemIndex === 0) return 0x80;
  if (itemIndex < 0x80) return itemIndex;
  const length = countKeyNibbles(itemIndex) / 2 - 1;
  return bytePosition === 0 ? 0x80 + length : (itemIndex >>> (8 * (length - bytePosition))) & 0xff;
}

/** Bytes that a trie node's path of this many nibbles takes, hex-prefix and RLP encoded (yellow paper, appendix C). */
export const getEncodedPathLength = (nibbleCount: number): number => (nibbleCount < 2 ? 1 : 2 + (nibbleCount >> 1));

/** Writes a nibble range of an item's trie key, with the flag 0x20 in a leaf, else 0. Returns the end offset. */
export function writeHexPrefixPath(
  itemIndex: number,
  startNibble: number,
  endNibble: number,
  leafFlag: number,
  output: Uint8Array,
  outputOffset: number,
): number {
  const nibbles = endNibble - startNibble;
  let next = outputOffset;
  if (nibbles >= 2) output[next++] = 0x81 + (nibbles >> 1);
  let depth = startNibble;
  output[next++] = (nibbles & 1) === 1 ? leafFlag + 0x10 + getKeyNibble(itemIndex, depth++) : leafFlag;
  for (; depth < endNibble; depth += 2)
    output[next++] = getKeyNibble(itemIndex, depth) * 16 + getKeyNibble(itemIndex, depth + 1);
  return next;
}
