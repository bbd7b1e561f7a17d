import { createRequire } from 'node:module';
import type secp256k1 from 'secp256k1';
import { callAddon } from '#io/threads/thread-guard.ts';
import type { RecoverKey } from './signer.ts';

/** libsecp256k1, native if npm has a binary for this machine, else in WebAssembly. */
export const loadKeyRecovery = async (): Promise<RecoverKey> =>
  loadNativeKeyRecovery() ?? (await (await import('./wasm-recovery.ts')).loadWasmKeyRecovery());

/** Loads the binding directly, because the `secp256k1` package would fall back to much slower JavaScript. */
export function loadNativeKeyRecovery(): RecoverKey | undefined {
  let native: Pick<typeof secp256k1, 'ecdsaRecover'>;
  try {
    native = callAddon(() => createRequire(import.meta.url)('secp256k1/bindings') as typeof native);
  } catch {
    return undefined;
  }
  const key = new Uint8Array(65);
  return (hash, signature, recovery) => {
    try {
      return callAddon(() => native.ecdsaRecover(signature, recovery, hash, false, key));
    } catch {
      return undefined;
    }
  };
}
