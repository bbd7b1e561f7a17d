import pLimit from 'p-limit';
import type { StoredObject, Vault } from '../core/vault.ts';
import { forwardVault } from './forward.ts';

/** At 30 ms each, these are 4,300 requests a second: below S3's 5,500, and half of macOS's 256 open files. */
export const MAX_OPEN_REQUESTS = 128;

/** Other modules cache by a vault's identity, so each vault has one wrapper, which is its own wrapper too. */
const limitedVaults = new WeakMap<Vault, Vault>();

/**
 * Wraps a vault so that nested fan-outs share one limit for `get`, `stat` and the first page of each listing. No slot is
 * held while the caller's code runs, so nesting cannot deadlock. Streams and writes are not limited.
 */
export function withRequestLimit(vault: Vault): Vault {
  const limited = limitedVaults.get(vault) ?? createLimitedVault(vault);
  limitedVaults.set(vault, limited).set(limited, limited);
  return limited;
}

function createLimitedVault(vault: Vault): Vault {
  const limit = pLimit(MAX_OPEN_REQUESTS);

  async function* list(...range: Parameters<Vault['list']>): AsyncGenerator<StoredObject> {
    const objects = vault.list(...range)[Symbol.asyncIterator]();

    try {
      // Nearly all later objects come from a page in memory, and must not wait in the queue one by one.
      let next = await limit(() => objects.next());
      for (; next.done !== true; next = await objects.next()) yield next.value;
    } finally {
      await objects.return?.();
    }
  }

  return {
    ...forwardVault(vault),
    get: (...request) => limit(() => vault.get(...request)),
    stat: (key) => limit(() => vault.stat(key)),
    list,
  };
}
