import type { Vault } from '../../core/vault.ts';
import { memoize } from '../../io/async/memoize.ts';

const CHAIN_DOCUMENTS = /^chain\/[^/]+\/(?:manifests|records)\/$/;

/** Wraps a vault so that a chain's manifests and records are listed only once. Later changes are not seen. */
export function withChainListingCache(vault: Vault): Vault {
  const listAll = memoize((prefix: string) => Array.fromAsync(vault.list(prefix)));
  return {
    url: vault.url,
    putOnce: (...args) => vault.putOnce(...args),
    writeOnce: (...args) => vault.writeOnce(...args),
    get: (...args) => vault.get(...args),
    read: (...args) => vault.read(...args),
    stat: (...args) => vault.stat(...args),
    async *list(prefix, startAfter) {
      const isShared = startAfter === undefined && CHAIN_DOCUMENTS.test(prefix);
      yield* isShared ? await listAll(prefix) : vault.list(prefix, startAfter);
    },
  };
}
