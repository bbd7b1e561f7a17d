import type { Vault } from '../../core/vault.ts';
import { forwardVault } from '../forward.ts';

/** Wraps a vault so that each small object is read only once. For short-lived use: later changes are not seen. */
export function withReadCache(vault: Vault): Vault {
  const read = new Map<string, Promise<Uint8Array | undefined>>();
  return {
    ...forwardVault(vault),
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
