import { BLOCK_BYTES, buildKeccakModule, computeRoundConstants, INPUT_BYTES, MEMORY } from './keccak-module.ts';

/** Keccak-256 of the concatenated arguments. Returns a new array. */
export type Keccak = (first: Uint8Array, second?: Uint8Array) => Uint8Array;

interface Exports {
  readonly memory: { readonly buffer: ArrayBuffer };
  absorb(at: number, blocks: number): void;
}

/** Declares the WebAssembly API used here, because Node's type definitions omit it. */
const { WebAssembly: webAssembly } = globalThis as unknown as {
  readonly WebAssembly: {
    instantiate(bytes: Uint8Array): Promise<{ readonly instance: { readonly exports: unknown } }>;
  };
};

/** The hasher reuses its state for each call. This is safe, because calls do not overlap within a thread. */
export async function createKeccak256(): Promise<Keccak> {
  const { instance } = await webAssembly.instantiate(buildKeccakModule());
  const { memory, absorb } = instance.exports as Exports;
  const bytes = new Uint8Array(memory.buffer);
  new BigUint64Array(memory.buffer, MEMORY.constants, 24).set(computeRoundConstants());
  /** Number of bytes that wait to be absorbed. */
  let buffered = 0;

  function absorbBytes(part: Uint8Array): void {
    let from = 0;
    while (part.length - from >= INPUT_BYTES - buffered) {
      const until = from + INPUT_BYTES - buffered;
      bytes.set(part.subarray(from, until), MEMORY.input + buffered);
      absorb(MEMORY.input, INPUT_BYTES / BLOCK_BYTES);
      buffered = 0;
      from = until;
    }
    bytes.set(from === 0 ? part : part.subarray(from), MEMORY.input + buffered);
    buffered += part.length - from;
  }

  return (first, second) => {
    buffered = 0;
    bytes.fill(0, MEMORY.state, MEMORY.state + 200);
    absorbBytes(first);
    if (second !== undefined) absorbBytes(second);
    // Padding: one bit after the message, and one at the end of its last block.
    const end = (Math.floor(buffered / BLOCK_BYTES) + 1) * BLOCK_BYTES;
    bytes.fill(0, MEMORY.input + buffered, MEMORY.input + end);
    bytes[MEMORY.input + buffered] = 1;
    const last = MEMORY.input + end - 1;
    bytes[last] = (bytes[last] ?? 0) | 0x80;
    absorb(MEMORY.input, end / BLOCK_BYTES);
    return bytes.slice(MEMORY.state, MEMORY.state + 32);
  };
}

export const toHex = (bytes: Uint8Array): string => `0x${Buffer.from(bytes).toString('hex')}`;

/** Compares the 32 bytes at an offset in a buffer with a hash, without copying them. */
export function isSameHash(source: Uint8Array, hashOffset: number, expectedHash: Uint8Array): boolean {
  for (let i = 0; i < 32; i++) if (source[hashOffset + i] !== expectedHash[i]) return false;
  return true;
}
