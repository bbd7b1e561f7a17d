import type { Keccak } from './keccak.ts';
import { encodeRlp, type RlpItem } from './rlp-write.ts';

/** All keys of a trie have the same length. Of entries with the same key, the last one counts. */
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
export function computeTrieRoot(entries: readonly TrieEntry[], keccak: Keccak): Uint8Array {
  const leaves = entries.map(({ key, value }) => ({ path: Buffer.from(key).toString('hex'), value }));
  return keccak(encodeRlp(buildNode(leaves, 0, keccak)));
}

const EMPTY = new Uint8Array();

/** Builds the trie node for these leaves, whose paths are equal before `depth`. */
function buildNode(leaves: readonly Leaf[], depth: number, keccak: Keccak): RlpItem {
  const last = leaves.at(-1);
  if (last === undefined) return EMPTY;
  const isShared = (at: number): boolean => leaves.every(({ path }) => path[at] === last.path[at]);
  let fork = leaves.length === 1 ? last.path.length : depth;
  while (fork < last.path.length && isShared(fork)) fork += 1;
  if (fork === last.path.length) return [encodeHexPrefix(last.path.slice(depth), true), last.value];
  if (fork > depth)
    return [encodeHexPrefix(last.path.slice(depth, fork), false), buildNodeReference(leaves, fork, keccak)];
  // A branch has a child for each nibble, and a value that stays empty because all keys have the same length.
  const branch = Array<RlpItem>(17).fill(EMPTY);
  for (const [nibble, children] of Map.groupBy(leaves, ({ path }) => path.charAt(depth)))
    branch[Number.parseInt(nibble, 16)] = buildNodeReference(children, depth + 1, keccak);
  return branch;
}

/** A node shorter than 32 bytes is embedded inline; a longer node is referenced by its hash. */
function buildNodeReference(leaves: readonly Leaf[], depth: number, keccak: Keccak): RlpItem {
  const node = buildNode(leaves, depth, keccak);
  const bytes = encodeRlp(node);
  return bytes.length < 32 ? node : keccak(bytes);
}

/** Packs nibbles into bytes. The first nibble flags a leaf and an odd length (yellow paper, appendix C). */
function encodeHexPrefix(nibbles: string, isLeaf: boolean): Uint8Array {
  const flag = (isLeaf ? 2 : 0) + (nibbles.length % 2);
  return Buffer.from(`${flag}${nibbles.length % 2 === 0 ? '0' : ''}${nibbles}`, 'hex');
}
