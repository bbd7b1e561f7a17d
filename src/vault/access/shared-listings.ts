import type { StoredObject, Vault } from '#core/vault.ts';
import { forwardVault } from './forward.ts';

/** A listing that has begun. Each reader gets what it has so far, and then continues it. */
interface SharedListing {
  readonly prefix: string;
  readonly after: string;
  readonly objects: StoredObject[];
  /** Resolves to false at the end. */
  readNext(): Promise<boolean>;
}

const MANIFESTS = /^sets\/[^/]+\/manifests\/$/;

/**
 * Wraps a vault so that the readers of one command list each node's manifests once. They fill a page for every 500
 * backups. For a command that seals no backup: later ones may not be seen.
 */
export function withSharedManifestListings(vault: Vault): Vault {
  const listings = new Set<SharedListing>();

  const begin = (prefix: string, after: string): SharedListing => {
    const source = vault.list(prefix, after)[Symbol.asyncIterator]();
    const objects: StoredObject[] = [];
    const readOne = async (): Promise<boolean> => {
      const next = await source.next();
      if (next.done !== true) objects.push(next.value);
      return next.done !== true;
    };

    // After a failure, every reader of this listing fails too, and later ones begin another.
    let last = Promise.resolve(true);
    const readNext = () => {
      last = last.then(readOne);
      last.catch(() => listings.delete(listing));
      return last;
    };
    const listing = { prefix, after, objects, readNext };
    listings.add(listing);
    return listing;
  };

  async function* list(prefix: string, after = ''): AsyncGenerator<StoredObject> {
    // A listing that has not come this far would read pages that nobody wants.
    const hasReached = (each: SharedListing) =>
      each.prefix === prefix && each.after <= after && after <= (each.objects.at(-1)?.key ?? each.after);
    const { objects, readNext } = [...listings].find(hasReached) ?? begin(prefix, after);

    for (let index = 0; ; index += 1) {
      if (index === objects.length) await readNext();
      const object = objects[index];
      if (object === undefined) return;
      if (object.key > after) yield object;
    }
  }

  return {
    ...forwardVault(vault),
    list: (prefix, ...range) => (MANIFESTS.test(prefix) ? list(prefix, range[0]) : vault.list(prefix, ...range)),
  };
}
