import type { Vault } from '#core/vault.ts';
import { type CachedView, createCachedView } from '../access/cached-view.ts';
import { readSmallObject } from '../access/get-small.ts';
import { listSorted } from '../access/listing.ts';
import { createReadOnce, MAX_KEPT_OBJECT_BYTES } from '../copies/read-once.ts';
import type { Histories } from './versions.ts';

/** Lists a copy once, and reads each of its small objects once. An object that has arrived since is found by its key. */
export async function viewListedCopy(copy: Vault): Promise<CachedView> {
  const objects = await Array.fromAsync(copy.list(''));
  const byKey = new Map(objects.map((object) => [object.key, object]));
  const readOnce = createReadOnce();

  const read: Vault['read'] = (key, range, options) => {
    const size = byKey.get(key)?.size ?? Infinity;
    if (size > MAX_KEPT_OBJECT_BYTES || range !== undefined) return copy.read(key, range, options);
    return readOnce(key, size, () => copy.read(key));
  };

  return createCachedView(copy, {
    read,
    get: (key, limit) => readSmallObject(read, key, limit),
    stat: async (key) => byKey.get(key) ?? copy.stat(key),
    list: (prefix, after) => listSorted(objects, prefix, after),
  });
}

/** Answers a vault's listings from the one that was made of its versions. */
export function viewListedVault(vault: Vault, histories: Histories): CachedView {
  const objects = [...histories.values()].flatMap(([newest]) => (newest?.isDeleteMarker === false ? newest : []));
  return createCachedView(vault, { list: (prefix, after) => listSorted(objects, prefix, after) });
}
