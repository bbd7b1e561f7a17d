/** Keccak-256 of the concatenated arguments. Returns a new array. */
export type Keccak = (first: Uint8Array, second?: Uint8Array) => Uint8Array;

/** The hasher reuses its state for each call. This is safe, because calls do not overlap within a thread. */
export async function createKeccak256(): Promise<Keccak> {
  const { createKeccak } = await import('hash-wasm');
  const hasher = await createKeccak(256);
  return (first, second) => {
    hasher.init().update(first);
    if (second !== undefined) hasher.update(second);
    return hasher.digest('binary');
  };
}

export const toHex = (bytes: Uint8Array): string => `0x${Buffer.from(bytes).toString('hex')}`;

/** Compares the 32 bytes at an offset in a buffer with a hash, without copying them. */
export function isSameHash(source: Uint8Array, hashOffset: number, expectedHash: Uint8Array): boolean {
  for (let i = 0; i < 32; i++) if (source[hashOffset + i] !== expectedHash[i]) return false;
  return true;
}
