import type { StoredObject, Vault } from '#core/vault.ts';
import { type CachedView, createCachedView } from '../access/cached-view.ts';
import { getTombstoneKey, getTombstonesPrefix } from '../layout/layout.ts';

/** Wraps a vault so that one listing says which backups from `first` on have a tombstone. Later ones are not seen. */
export async function withListedTombstones(vault: Vault, node: string, first: number): Promise<CachedView> {
  const after = getTombstoneKey(node, first - 1);
  const end = `${getTombstonesPrefix(node)}summaries/`;
  const listed = new Map<string, StoredObject>();
  for await (const object of vault.list(getTombstonesPrefix(node), after)) {
    if (object.key > end) break;
    listed.set(object.key, object);
  }
  const isAbsent = (key: string) => key > after && key < end && key.endsWith('.json') && !listed.has(key);
  return createCachedView(vault, {
    get: async (key, limit) => (isAbsent(key) ? undefined : vault.get(key, limit)),
    async *list(prefix, from = '', expected) {
      const isListed = prefix === getTombstonesPrefix(node) && from >= after;
      yield* isListed ? [...listed.values()].filter(({ key }) => key > from) : vault.list(prefix, from, expected);
    },
  });
}
