import { BlockDamaged } from '../errors.ts';
import type { Keccak } from './keccak.ts';
import {
  countKeyNibbles,
  getEncodedPathLength,
  getKeyNibble,
  toItemIndexFromKeyOrder,
  writeHexPrefixPath,
} from './list-keys.ts';
import { getPayloadStart, getRlpPrefixLength, isList, writeRlpPrefix } from './rlp.ts';

/**
 * Computes the trie root of a list, as stored in a block header (`derive_sha`). The key of an item is the RLP of its
 * index, the value is the item; for a typed transaction, the content of its string. The keys come in order, so the trie
 * is built from left to right without changing nodes.
 *
 * `items` holds the start offsets of `count` items, followed by the end offset.
 */
export type ListRoot = (bytes: Uint8Array, items: readonly number[], count: number) => Uint8Array;

/** Leaves up to this size are joined before hashing, because one call is faster than two. */
const LEAF_BYTES = 4096;
/** Keys have at most five bytes, for an index of 32 bits. */
const MAX_NIBBLES = 10;

export function createListRootHasher(keccak: Keccak): ListRoot {
  const empty = keccak(Uint8Array.of(0x80));
  // One scratch buffer per trie depth, sized for a leaf or a branch node (16 references of 33 bytes, and a value).
  const nodes = Array.from({ length: MAX_NIBBLES + 2 }, () => new Uint8Array(LEAF_BYTES + 64));
  return (bytes, items, count) => {
    if (count === 0) return empty;
    const trie: Trie = { bytes, items, count, keccak, nodes };
    const out = getScratchBufferAtDepth(trie, MAX_NIBBLES + 1);
    const length = writeSubtrieReference(trie, 0, count, 0, out, 0);
    // The root is always hashed. A reference of 33 bytes is a hash already.
    return length === 33 && out[0] === 0xa0 ? out.slice(1, 33) : keccak(out.subarray(0, length));
  };
}

interface Trie {
  readonly bytes: Uint8Array;
  readonly items: readonly number[];
  readonly count: number;
  readonly keccak: Keccak;
  readonly nodes: readonly Uint8Array[];
}

const getItemIndex = ({ count }: Trie, keyPosition: number): number => toItemIndexFromKeyOrder(keyPosition, count);

const getScratchBufferAtDepth = ({ nodes }: Trie, depth: number): Uint8Array =>
  nodes[depth] ?? new Uint8Array(LEAF_BYTES + 64);

/** Writes the hash or inline node for a range of sorted keys that are equal before `depth`. Returns the end offset. */
function writeSubtrieReference(
  trie: Trie,
  firstKeyPosition: number,
  endKeyPosition: number,
  depth: number,
  out: Uint8Array,
  outOffset: number,
): number {
  if (endKeyPosition - firstKeyPosition === 1) return writeLeafReference(trie, firstKeyPosition, depth, out, outOffset);
  const shared = countSharedNibbles(trie, firstKeyPosition, endKeyPosition - 1, depth);
  if (shared > 0) return writeExtensionReference(trie, firstKeyPosition, endKeyPosition, depth, shared, out, outOffset);
  const node = getScratchBufferAtDepth(trie, depth);
  let end = 3;
  let first = firstKeyPosition;
  for (let nibble = 0; nibble < 16; nibble++) {
    let next = first;
    while (next < endKeyPosition && getKeyNibble(getItemIndex(trie, next), depth) === nibble) next += 1;
    if (next === first) node[end++] = 0x80;
    else end = writeSubtrieReference(trie, first, next, depth + 1, node, end);
    first = next;
  }
  node[end++] = 0x80;
  return writeNodeReference(trie, node, end, out, outOffset);
}

/** Counts the nibbles that two trie keys share from `depth` on. All keys sorted between them share these too. */
function countSharedNibbles(trie: Trie, firstKeyPosition: number, lastKeyPosition: number, depth: number): number {
  const a = getItemIndex(trie, firstKeyPosition);
  const b = getItemIndex(trie, lastKeyPosition);
  let shared = 0;
  while (getKeyNibble(a, depth + shared) === getKeyNibble(b, depth + shared)) shared += 1;
  return shared;
}

function writeExtensionReference(
  trie: Trie,
  firstKeyPosition: number,
  endKeyPosition: number,
  depth: number,
  sharedNibbleCount: number,
  out: Uint8Array,
  outOffset: number,
): number {
  const node = getScratchBufferAtDepth(trie, depth);
  const branchDepth = depth + sharedNibbleCount;
  const pathEnd = writeHexPrefixPath(getItemIndex(trie, firstKeyPosition), depth, branchDepth, 0x00, node, 3);
  const nodeEnd = writeSubtrieReference(trie, firstKeyPosition, endKeyPosition, branchDepth, node, pathEnd);
  return writeNodeReference(trie, node, nodeEnd, out, outOffset);
}

/** The content of `node` starts at byte 3, leaving room for the longest RLP prefix it can need. */
function writeNodeReference(
  { keccak }: Trie,
  node: Uint8Array,
  nodeEnd: number,
  out: Uint8Array,
  outOffset: number,
): number {
  const length = nodeEnd - 3;
  const start = 3 - getRlpPrefixLength(length);
  writeRlpPrefix(node, start, 0xc0, length);
  return writeNodeInlineOrHash(keccak, node.subarray(start, nodeEnd), undefined, out, outOffset);
}

/** A node shorter than 32 bytes is embedded inline; a longer node is referenced by its hash. */
function writeNodeInlineOrHash(
  keccak: Keccak,
  node: Uint8Array,
  nodeTail: Uint8Array | undefined,
  out: Uint8Array,
  outOffset: number,
) {
  if (nodeTail === undefined && node.length < 32) {
    out.set(node, outOffset);
    return outOffset + node.length;
  }
  out[outOffset] = 0xa0;
  out.set(keccak(node, nodeTail), outOffset + 1);
  return outOffset + 33;
}

function writeLeafReference(
  trie: Trie,
  keyPosition: number,
  depth: number,
  out: Uint8Array,
  outOffset: number,
): number {
  const { bytes, items, keccak } = trie;
  const index = getItemIndex(trie, keyPosition);
  const start = items[index] ?? 0;
  const end = items[index + 1] ?? 0;
  // A typed transaction is already an RLP string and is used as is. A list must be wrapped in a string.
  const typed = !isList(bytes, start);
  if (typed && getPayloadStart(bytes, start) === end) throw new BlockDamaged(`item ${index} of a list is empty`);
  const size = end - start;
  const value = typed ? size : getRlpPrefixLength(size) + size;
  const node = getScratchBufferAtDepth(trie, depth);
  const nibbles = countKeyNibbles(index);
  let from = writeRlpPrefix(node, 0, 0xc0, getEncodedPathLength(nibbles - depth) + value);
  from = writeHexPrefixPath(index, depth, nibbles, 0x20, node, from);
  if (!typed) from = writeRlpPrefix(node, from, 0x80, size);
  if (size > LEAF_BYTES)
    return writeNodeInlineOrHash(keccak, node.subarray(0, from), bytes.subarray(start, end), out, outOffset);
  node.set(bytes.subarray(start, end), from);
  return writeNodeInlineOrHash(keccak, node.subarray(0, from + size), undefined, out, outOffset);
}
