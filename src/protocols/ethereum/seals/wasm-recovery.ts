// oxlint-disable-next-line no-restricted-imports -- the rule takes the package's own folder `lib` for ours
import { instantiateSecp256k1 } from '@bitauth/libauth/build/lib/crypto/secp256k1.js';
import type { RecoverKey } from './signer.ts';

/** Imports only the secp256k1 module: the full package takes a second to load, and fails in a bundle. */
export async function loadWasmKeyRecovery(): Promise<RecoverKey> {
  const { recoverPublicKeyUncompressed } = await instantiateSecp256k1();
  return (hash, signature, recovery) => {
    const key = recoverPublicKeyUncompressed(signature, recovery, hash);
    return typeof key === 'string' ? undefined : key;
  };
}
