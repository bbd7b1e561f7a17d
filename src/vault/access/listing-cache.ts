import type { StoredObject, Vault } from '#core/vault.ts';
import { FORMAT_KEY } from '../layout/layout.ts';
import { type CachedView, createCachedView } from './cached-view.ts';

/** Saves requests for a reader that makes the same pass over a bucket again and again. */
export interface ListingCache {
  readonly vault: CachedView;
  /**
   * During `work`, each folder is listed once, and a document is not fetched again if this pass's listing shows its old
   * size and date. `format.json` never changes, so it needs no listing. At other times, `vault` caches nothing.
   */
  runPass<T>(work: () => Promise<T>): Promise<T>;
  forgetDocuments(): void;
}

/** The first page of a listing. With `last`, more keys may follow that one. */
interface Listing {
  readonly prefix: string;
  readonly after: string;
  readonly page: Promise<{ readonly objects: readonly StoredObject[]; readonly last?: string }>;
}

const PAGE_SIZE = 1000;
/** One listing of an attempt's folder stands in for all its receipts. */
const ATTEMPT_PREFIX = /^sets\/[^/]+\/runs\/[^/]+\/\d+\//;
/** Reads become overdue over weeks, so the listing of their register lasts as long as the documents. */
const READ_REGISTER_PREFIX = /^evidence\/[^/]+\.reads\/$/;

export function createListingCache(vault: Vault): ListingCache {
  const documents = new Map<string, Promise<Uint8Array | undefined>>();
  const lastingListings = new Set<Listing>();
  let listings: Listing[] | undefined;

  const listOnce = (prefix: string, after = '', size = PAGE_SIZE): Listing['page'] => {
    const known = listings?.find((each) => each.prefix === prefix && each.after <= after);
    const page = known?.page ?? readPage(vault.list(prefix, after, size), size);
    if (known !== undefined || listings === undefined) return page;

    const listing = { prefix, after, page };
    listings.push(listing);
    if (READ_REGISTER_PREFIX.test(prefix)) {
      lastingListings.add(listing);
      page.catch(() => lastingListings.delete(listing));
    }
    return page;
  };
  /** Undefined if no listing of this pass covers the key. */
  const lookUp = async (key: string): Promise<{ readonly object: StoredObject | undefined } | undefined> => {
    const [attempt] = ATTEMPT_PREFIX.exec(key) ?? [];
    if (listings !== undefined && attempt !== undefined) await listOnce(attempt);
    for (const { page } of listings?.filter(({ prefix, after }) => key.startsWith(prefix) && key > after) ?? []) {
      const { objects, last = key } = await page;
      if (key <= last) return { object: objects.find((each) => each.key === key) };
    }
    return undefined;
  };
  const get: Vault['get'] = async (key, limit) => {
    const { object } = (await lookUp(key)) ?? {};
    const isListed = object !== undefined && !Number.isNaN(object.modifiedAt.getTime());
    if (!isListed && !(key === FORMAT_KEY && listings !== undefined)) return vault.get(key, limit);
    const version = JSON.stringify([object ?? key, limit]);
    const bytes = documents.getOrInsertComputed(version, () => vault.get(key, limit));
    const forget = () => documents.delete(version);
    bytes.then((found) => found ?? forget(), forget);
    return bytes;
  };
  async function* list(prefix: string, after = '', expected?: number): AsyncGenerator<StoredObject> {
    const { objects, last } = await listOnce(prefix, after, expected);
    yield* objects.filter(({ key }) => key > after);
    if (last !== undefined) yield* last > after ? vault.list(prefix, last) : vault.list(prefix, after, expected);
  }
  return {
    vault: createCachedView(vault, { get, list, stat: async (key) => (await lookUp(key))?.object ?? vault.stat(key) }),
    runPass: (work) => {
      listings = [...lastingListings];
      return work().finally(() => {
        listings = undefined;
      });
    },
    forgetDocuments: () => {
      documents.clear();
      lastingListings.clear();
    },
  };
}

async function readPage(listing: AsyncIterable<StoredObject>, size: number): Listing['page'] {
  const objects: StoredObject[] = [];
  for await (const object of listing) if (objects.push(object) === size) return { objects, last: object.key };
  return { objects };
}
