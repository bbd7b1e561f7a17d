import type { Vault } from '#core/vault.ts';
import { memoizeSuccesses } from '#io/async/memoize.ts';
import { type CachedView, createCachedView } from '../access/cached-view.ts';
import { shareListings } from '../access/shared-listings.ts';

/**
 * Wraps a vault so that each small object is read, and the public keys are listed, only once. For short-lived
 * use: later changes are not seen. `isCached` picks the objects, by key.
 */
export function withReadCache(vault: Vault, isCached = (_key: string) => true): CachedView {
  const getOnce = memoizeSuccesses((key: string) => vault.get(key));
  const shared = shareListings(vault);
  return createCachedView(vault, {
    list: (prefix, ...range) => (prefix === 'keys/' ? shared : vault).list(prefix, ...range),
    get: (key, limit) => (limit === undefined && isCached(key) ? getOnce(key) : vault.get(key, limit)),
  });
}
