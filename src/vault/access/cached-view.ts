import type { Vault } from '#core/vault.ts';
import { forwardVault } from './forward.ts';

/**
 * A view whose answers may be outdated. Every reader of a vault accepts it, but it has no method to write with, and
 * retention refuses to delete by it.
 */
export interface CachedView extends Vault {
  readonly isCached: true;
  readonly putOnce: never;
  readonly writeOnce: never;
}

type Reads = Partial<Pick<Vault, 'get' | 'read' | 'stat' | 'list'>>;

/** Creates a view that answers `reads` from a cache, and passes the other reads on. */
export function createCachedView(vault: Vault, reads: Reads): CachedView {
  // For a caller that has widened the type to `Vault`.
  const refuse = (key: string) => Promise.reject(new TypeError(`${key} cannot be written through a cached view`));

  return { ...forwardVault(vault), ...reads, isCached: true, putOnce: refuse as never, writeOnce: refuse as never };
}

export function assertNotCached({ url, isCached }: Vault): void {
  if (isCached === true) throw new TypeError(`nothing can be deleted by a cached view of ${url}`);
}
