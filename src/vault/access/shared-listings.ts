import { dropFailure } from '#core/errors.ts';
import { type StoredObject, type Vault, VaultUnavailable } from '#core/vault.ts';
import { forwardVault } from './forward.ts';
import { listSorted } from './listing.ts';

/** A page of a listing. With `last`, more keys may follow that one. */
export interface Listing {
  readonly prefix: string;
  readonly after: string;
  readonly page: Promise<{ readonly objects: readonly StoredObject[]; readonly last?: string }>;
}

const PAGE_SIZE = 1000;
/** They fill a page for every 500 backups. Of other folders, which may have millions of keys, only the first is kept. */
const MANIFESTS = /^sets\/[^/]+\/manifests\/$/;
/** One listing of an attempt's folder stands in for all its receipts. */
const ATTEMPT_PREFIX = /^sets\/[^/]+\/runs\/[^/]+\/\d+\//;
/** These folders are empty or short for most nodes, so one listing can serve all of them. */
const SHORT_FOLDER = /^(restores|drills|takeovers|rollbacks|adoptions|holds|ledgers\/all\/older-tests)\/(?=.)/;
/** A listing of a whole folder may be long, so it must save more than a request or two. */
const MIN_PREFIXES_FOR_FOLDER = 3;

/** Lets readers share each page that is in `listings`, and adds the new ones. Later changes are not seen. */
export function shareListings(vault: Vault, listings = new Set<Listing>()) {
  const askedPrefixes = new Map<string, Set<string>>();

  const listOnce = (prefix: string, after = '', size = PAGE_SIZE): Listing['page'] => {
    const known = listings.values().find((each) => each.prefix === prefix && each.after === after);
    if (known !== undefined) return known.page;

    const listing = { prefix, after, page: readPage(vault.list(prefix, after, size), size) };
    listings.add(listing);
    listing.page.catch(() => listings.delete(listing));
    return listing.page;
  };

  /** Undefined unless one page has the whole folder. */
  const listShortFolder = async (prefix: string): Promise<readonly StoredObject[] | undefined> => {
    const [folder] = SHORT_FOLDER.exec(prefix) ?? [];
    if (folder === undefined) return undefined;
    if (askedPrefixes.getOrInsert(folder, new Set()).add(prefix).size < MIN_PREFIXES_FOR_FOLDER) return undefined;

    const page = await unlessUnavailable(listOnce(folder));
    return page?.last === undefined ? page?.objects : undefined;
  };

  async function* list(prefix: string, after = '', expected?: number): AsyncGenerator<StoredObject> {
    const all = await listShortFolder(prefix);
    if (all !== undefined) return yield* listSorted(all, prefix, after);

    // A log's first number is 1, so this listing also serves the readers of the whole folder.
    const start = after === `${prefix}00000000.json` ? '' : after;
    const earlier = [...listings].findLast((each) => each.prefix === prefix && each.after <= start);
    const page = await (earlier?.page ?? listOnce(prefix, start, expected));
    const { objects, last } =
      page.last === undefined || page.last > after ? page : await listOnce(prefix, after, expected);
    yield* listSorted(objects, prefix, after);
    if (last !== undefined) yield* MANIFESTS.test(prefix) ? list(prefix, last) : vault.list(prefix, last);
  }

  /** Undefined if no listing has the key. */
  const lookUp = async (key: string): Promise<StoredObject | undefined> => {
    for (const attempt of ATTEMPT_PREFIX.exec(key) ?? []) void listOnce(attempt);
    for (const { page } of [...listings].filter(({ prefix, after }) => key.startsWith(prefix) && key > after)) {
      const object = (await unlessUnavailable(page))?.objects.find((each) => each.key === key);
      if (object !== undefined) return object;
    }
    return undefined;
  };

  const stat: Vault['stat'] = async (key) => {
    const all = await listShortFolder(key);
    return all === undefined ? ((await lookUp(key)) ?? vault.stat(key)) : all.find((each) => each.key === key);
  };

  return { list, lookUp, stat };
}

const unlessUnavailable = (page: Listing['page']) =>
  // oxlint-disable-next-line ledgerhold/no-dropped-failure -- the caller then makes its own request, which a policy may allow
  page.catch(dropFailure(VaultUnavailable));

async function readPage(listing: AsyncIterable<StoredObject>, size: number): Listing['page'] {
  const objects: StoredObject[] = [];
  for await (const object of listing) if (objects.push(object) === size) return { objects, last: object.key };
  return { objects };
}

/** Wraps a vault so that a command lists each node's manifests once. For one that seals no backup. */
export function withSharedManifestListings(vault: Vault): Vault {
  const shared = shareListings(vault);
  return {
    ...forwardVault(vault),
    list: (prefix, ...range) => (MANIFESTS.test(prefix) ? shared : vault).list(prefix, ...range),
  };
}
