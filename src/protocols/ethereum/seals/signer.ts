import { type Keccak, toHex } from '../blocks/keccak.ts';
import { type RecoverSigner, SEAL_BYTES } from './read-seals.ts';

/** Recovers the 65-byte public key from a signature. Undefined if the signature is invalid. */
export type RecoverKey = (hash: Uint8Array, signature: Uint8Array, recovery: 0 | 1) => Uint8Array | undefined;

export const createSignerRecovery =
  (keccak: Keccak, recoverKey: RecoverKey): RecoverSigner =>
  (hash, seal) => {
    const recovery = seal[SEAL_BYTES - 1];
    // Ethereum clients accept only the recovery ids 0 and 1.
    if (seal.length !== SEAL_BYTES || (recovery !== 0 && recovery !== 1)) return undefined;
    const key = recoverKey(hash, seal.subarray(0, 64), recovery);
    // `subarray` would move the small hash out of V8's heap, which is slower than this copy.
    return key && toHex(keccak(key.subarray(1)).slice(12));
  };
