import { createHash } from 'node:crypto';

/** Maximum number of blocks in an era1 archive, and the limit of the accumulator's SSZ list. */
export const MAX_ERA_BLOCKS = 8192;

const computeSha256OfParts = (...parts: readonly Uint8Array[]): Uint8Array => {
  const hash = createHash('sha256');
  for (const part of parts) hash.update(part);
  return hash.digest();
};

/** Computes a block's accumulator leaf from its hash and total difficulty. */
export const hashHeaderRecord = (hash: Uint8Array, totalDifficulty: Uint8Array): Uint8Array =>
  computeSha256OfParts(hash, totalDifficulty);

/**
 * The accumulator of an era1 archive: the SSZ root of a list of `hashHeaderRecord`s (consensus-specs `ssz/simple-serialize.md`,
 * merkleization).
 */
export function computeAccumulator(records: readonly Uint8Array[]): Uint8Array {
  let level = records;
  let empty: Uint8Array = new Uint8Array(32);
  for (let width = MAX_ERA_BLOCKS; width > 1; width /= 2) {
    const below = level;
    const none = empty;
    level = Array.from({ length: Math.ceil(below.length / 2) }, (_, n) =>
      computeSha256OfParts(below[2 * n] ?? none, below[2 * n + 1] ?? none),
    );
    empty = computeSha256OfParts(none, none);
  }
  return computeSha256OfParts(level[0] ?? empty, toUint256LittleEndian(BigInt(records.length)));
}

export function toUint256LittleEndian(value: bigint): Uint8Array {
  return Buffer.from(value.toString(16).padStart(64, '0'), 'hex').toReversed();
}
