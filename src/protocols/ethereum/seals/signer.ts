import { type Keccak, toHex } from '../blocks/keccak.ts';
import { type RecoverSigner, SEAL_BYTES } from './read-seals.ts';
import type { RecoverKey } from './recover-key.ts';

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
