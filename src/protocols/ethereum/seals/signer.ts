import { hex, type Keccak } from '../blocks/keccak.ts';
import { SEAL_BYTES, type SignerOf } from './read-seals.ts';
import type { RecoverKey } from './recover-key.ts';

export const signerOf =
  (keccak: Keccak, recoverKey: RecoverKey): SignerOf =>
  (hash, seal) => {
    const recovery = seal[SEAL_BYTES - 1];
    // Clients accept only these two numbers.
    if (seal.length !== SEAL_BYTES || (recovery !== 0 && recovery !== 1)) return undefined;
    const key = recoverKey(hash, seal.subarray(0, 64), recovery);
    return key && hex(keccak(key.subarray(1)).subarray(12));
  };
