import { createRequire } from 'node:module';
import type secp256k1 from 'secp256k1';

/** The public key that made a signature, in 65 bytes. Undefined if no key can have made it. */
export type RecoverKey = (hash: Uint8Array, signature: Uint8Array, recovery: 0 | 1) => Uint8Array | undefined;

/** libsecp256k1, native if npm has a binary for this machine, else in WebAssembly. */
export const keyRecovery = async (): Promise<RecoverKey> =>
  nativeRecovery() ?? (await (await import('./wasm-recovery.ts')).wasmRecovery());

/** The package itself would fall back to JavaScript, which is much slower. */
export function nativeRecovery(): RecoverKey | undefined {
  let native: Pick<typeof secp256k1, 'ecdsaRecover'>;
  try {
    native = createRequire(import.meta.url)('secp256k1/bindings') as typeof native;
  } catch {
    return undefined;
  }
  const key = new Uint8Array(65);
  return (hash, signature, recovery) => {
    try {
      return native.ecdsaRecover(signature, recovery, hash, false, key);
    } catch {
      return undefined;
    }
  };
}
