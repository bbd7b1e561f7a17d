import type { Vault } from '#core/vault.ts';
import { FORMAT_KEY } from '../layout/layout.ts';
import { type CachedView, createCachedView } from './cached-view.ts';
import { forwardVault } from './forward.ts';
import { type Listing, shareListings } from './shared-listings.ts';

/** Saves requests for a reader that makes a pass over a vault, once or again and again. */
export interface ListingCache {
  readonly vault: CachedView;
  /**
   * During `work`, nothing is listed or fetched twice. A later pass reuses a document if its listing shows the old size
   * and date. `format.json` never changes, so it needs no listing. At other times, `vault` caches nothing.
   */
  runPass<T>(work: () => Promise<T>): Promise<T>;
  forgetDocuments(): void;
}

type Documents = Map<string, Promise<Uint8Array | undefined>>;

/** Reads become overdue over weeks, so the listing of their register lasts as long as the documents. */
const READ_REGISTER_PREFIX = /^evidence\/[^/]+\.reads\/$/;

export function createListingCache(vault: Vault): ListingCache {
  const documents: Documents = new Map();
  const listings = new Set<Listing>();
  let reader = vault;

  const beginPass = (): Vault => {
    for (const each of listings) if (!READ_REGISTER_PREFIX.test(each.prefix)) listings.delete(each);
    const { list, lookUp, stat } = shareListings(vault, listings);

    const getIfChanged: Vault['get'] = async (key, limit) => {
      const object = await lookUp(key);
      const isLasting = key === FORMAT_KEY || (object !== undefined && !Number.isNaN(object.modifiedAt.getTime()));
      return isLasting
        ? readOnce(documents, [object ?? key, limit], () => vault.get(key, limit))
        : vault.get(key, limit);
    };
    return withSharedDocuments({ ...forwardVault(vault), get: getIfChanged, list, stat });
  };

  return {
    vault: createCachedView(vault, {
      get: (...args) => reader.get(...args),
      list: (...args) => reader.list(...args),
      stat: (key) => reader.stat(key),
    }),
    runPass: (work) => {
      reader = beginPass();
      return work().finally(() => (reader = vault));
    },
    forgetDocuments: () => {
      documents.clear();
      listings.clear();
    },
  };
}

/** Other modules remember by a vault's identity where its logs end, so each vault has one view. */
const cachesOfSinglePasses = new WeakMap<Vault, ListingCache>();

/** Gives `work` a view that reads and lists nothing twice. It answers nothing from before this call. */
export function readInOnePass<T>(vault: Vault, work: (view: CachedView) => Promise<T>): Promise<T> {
  const cache = cachesOfSinglePasses.getOrInsertComputed(vault, createListingCache);
  cache.forgetDocuments();
  return cache.runPass(() => work(cache.vault)).finally(cache.forgetDocuments);
}

/** Wraps a vault so that each document is fetched once. Enough for a pass that also writes, and so needs fresh listings. */
export function withSharedDocuments(vault: Vault): Vault {
  const documents: Documents = new Map();
  const get: Vault['get'] = (key, limit) => readOnce(documents, [key, limit], () => vault.get(key, limit));
  return { ...forwardVault(vault), get };
}

/** Keeps neither a failure nor an absence. */
function readOnce(
  known: Documents,
  identity: unknown[],
  read: () => ReturnType<Vault['get']>,
): ReturnType<typeof read> {
  const id = JSON.stringify(identity);
  const bytes = known.getOrInsertComputed(id, read);
  const forget = () => known.delete(id);
  bytes.then((found) => found ?? forget(), forget);
  return bytes;
}
