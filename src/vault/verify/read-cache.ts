import type { StoredObject, Vault } from '../../core/vault.ts';
import { forwardVault } from '../forward.ts';

/**
 * Wraps a vault so that each small object is read, and the public keys are listed, only once. For short-lived
 * use: later changes are not seen.
 */
export function withReadCache(vault: Vault): Vault {
  const read = new Map<string, Promise<Uint8Array | undefined>>();
  let keys: readonly StoredObject[] | undefined;
  return {
    ...forwardVault(vault),
    async *list(prefix, ...range) {
      if (prefix !== 'keys/' || range.length > 0) yield* vault.list(prefix, ...range);
      else yield* (keys ??= await Array.fromAsync(vault.list(prefix)));
    },
    get: (key, limit) => {
      if (limit !== undefined) return vault.get(key, limit);
      const known = read.get(key);
      if (known !== undefined) return known;
      const found = vault.get(key);
      read.set(key, found);
      found.catch(() => read.delete(key));
      return found;
    },
  };
}
