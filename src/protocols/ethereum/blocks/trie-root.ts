import type { Keccak } from './keccak.ts';
import { encodeRlp, type RlpItem } from './rlp-write.ts';

/** All keys of a trie have the same length. */
export interface TrieEntry {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
}

/** `path` is the key in hexadecimal: one digit for each nibble. */
interface Leaf {
  readonly path: string;
  readonly value: Uint8Array;
}

/** Computes the root of a trie (yellow paper, appendix D) in memory. Only for the accounts of a genesis. */
export function trieRoot(entries: readonly TrieEntry[], keccak: Keccak): Uint8Array {
  const leaves = entries.map(({ key, value }) => ({ path: Buffer.from(key).toString('hex'), value }));
  leaves.sort((a, b) => (a.path < b.path ? -1 : 1));
  return keccak(encodeRlp(leaves.length === 0 ? NOTHING : nodeOf(leaves, 0, keccak)));
}

const NOTHING = new Uint8Array();

/** The node with these sorted leaves, which differ at `depth` or later. */
function nodeOf(leaves: readonly Leaf[], depth: number, keccak: Keccak): RlpItem {
  const [first, last] = [leaves[0], leaves.at(-1)];
  if (first === undefined || last === undefined) return NOTHING;
  if (first === last) return [packed(first.path.slice(depth), true), first.value];
  let fork = depth;
  while (first.path[fork] === last.path[fork]) fork += 1;
  if (fork > depth) return [packed(first.path.slice(depth, fork), false), referenceTo(leaves, fork, keccak)];
  const children = Array.from('0123456789abcdef', (digit) => leaves.filter(({ path }) => path[depth] === digit));
  return [...children.map((child) => (child.length === 0 ? NOTHING : referenceTo(child, depth + 1, keccak))), NOTHING];
}

/** A node with less than 32 bytes is its own reference. For others it is the hash. */
function referenceTo(leaves: readonly Leaf[], depth: number, keccak: Keccak): RlpItem {
  const node = nodeOf(leaves, depth, keccak);
  const bytes = encodeRlp(node);
  return bytes.length < 32 ? node : keccak(bytes);
}

/** Packs nibbles into bytes. The first one marks a leaf and an odd number of nibbles (appendix C). */
function packed(nibbles: string, ends: boolean): Uint8Array {
  const flag = (ends ? 2 : 0) + (nibbles.length % 2);
  return Buffer.from(`${flag}${nibbles.length % 2 === 0 ? '0' : ''}${nibbles}`, 'hex');
}
