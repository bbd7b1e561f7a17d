import type { StoredObject, Vault } from '#core/vault.ts';
import { memoizeSuccesses } from '#io/async/memoize.ts';
import { type CachedView, createCachedView } from '../access/cached-view.ts';

/**
 * Wraps a vault so that each small object is read, and the public keys are listed, only once. For short-lived
 * use: later changes are not seen. `isCached` picks the objects, by key.
 */
export function withReadCache(vault: Vault, isCached = (_key: string) => true): CachedView {
  const getOnce = memoizeSuccesses((key: string) => vault.get(key));
  let keys: readonly StoredObject[] | undefined;
  return createCachedView(vault, {
    async *list(prefix, ...range) {
      if (prefix !== 'keys/' || range.length > 0) yield* vault.list(prefix, ...range);
      else yield* (keys ??= await Array.fromAsync(vault.list(prefix)));
    },
    get: (key, limit) => (limit === undefined && isCached(key) ? getOnce(key) : vault.get(key, limit)),
  });
}
