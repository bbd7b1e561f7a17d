import { getRlpPrefixLength, writeRlpPrefix } from './rlp.ts';

/** A string of bytes, or a list of items. */
export type RlpItem = Uint8Array | readonly RlpItem[];

/** Encodes an item. Recursive, so do not use it for untrusted nesting. */
export function encodeRlp(item: RlpItem): Uint8Array {
  const bytes = new Uint8Array(getEncodedLength(item));
  writeItem(item, bytes, 0);
  return bytes;
}

const isBytes = (item: RlpItem): item is Uint8Array => item instanceof Uint8Array;

const getPayloadLength = (item: RlpItem): number =>
  isBytes(item) ? item.length : item.reduce((sum, one) => sum + getEncodedLength(one), 0);

/** A single byte below 0x80 is its own encoding. */
const isSingleByteItem = (item: RlpItem): boolean => isBytes(item) && item.length === 1 && (item[0] ?? 0) < 0x80;

function getEncodedLength(item: RlpItem): number {
  if (isSingleByteItem(item)) return 1;
  const length = getPayloadLength(item);
  return getRlpPrefixLength(length) + length;
}

function writeItem(item: RlpItem, output: Uint8Array, outputOffset: number): number {
  if (isBytes(item)) {
    const from = isSingleByteItem(item) ? outputOffset : writeRlpPrefix(output, outputOffset, 0x80, item.length);
    output.set(item, from);
    return from + item.length;
  }
  return item.reduce<number>(
    (next, one) => writeItem(one, output, next),
    writeRlpPrefix(output, outputOffset, 0xc0, getPayloadLength(item)),
  );
}
