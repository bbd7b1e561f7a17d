import { createHash } from 'node:crypto';

/** Most blocks in an archive, and length of the list that the accumulator is the root of. */
export const MOST_BLOCKS = 8192;

const sha256 = (...parts: readonly Uint8Array[]): Uint8Array => {
  const hash = createHash('sha256');
  for (const part of parts) hash.update(part);
  return hash.digest();
};

/** A block's place in the accumulator: hash and total difficulty. */
export const headerRecord = (hash: Uint8Array, totalDifficulty: Uint8Array): Uint8Array =>
  sha256(hash, totalDifficulty);

/**
 * The accumulator of an era1 archive: the SSZ root of a list of `headerRecord`s (consensus-specs `ssz/simple-serialize.md`,
 * merkleization).
 */
export function accumulatorOf(records: readonly Uint8Array[]): Uint8Array {
  let level = records;
  let empty: Uint8Array = new Uint8Array(32);
  for (let width = MOST_BLOCKS; width > 1; width /= 2) {
    const below = level;
    const none = empty;
    level = Array.from({ length: Math.ceil(below.length / 2) }, (_, n) =>
      sha256(below[2 * n] ?? none, below[2 * n + 1] ?? none),
    );
    empty = sha256(none, none);
  }
  return sha256(level[0] ?? empty, littleEndian(BigInt(records.length)));
}

/** A number of 256 bits. */
export function littleEndian(value: bigint): Uint8Array {
  return Buffer.from(value.toString(16).padStart(64, '0'), 'hex').toReversed();
}
