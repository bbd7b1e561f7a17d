import pLimit from 'p-limit';
import type { StoredObject, Vault } from '#core/vault.ts';
import { listErrorCodes } from '#io/async/outages.ts';
import { forwardVault } from './forward.ts';

/** At 30 ms each, these are 4,300 requests a second: below S3's 5,500, and half of macOS's 256 open files. */
export const MAX_OPEN_REQUESTS = 128;

/** For a server that resets the connections beyond its own limit. */
const REDUCED_OPEN_REQUESTS = 4;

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

/** If the server resets a connection while many are open, the request is repeated under a lower limit. */
function createRequestQueue(): <T>(request: () => Promise<T>) => Promise<T> {
  const limit = pLimit(MAX_OPEN_REQUESTS);
  let mostOpen = 0;

  return async (request) => {
    // An outage resets connections too, so the lower limit lasts only until the queue is idle.
    if (limit.activeCount + limit.pendingCount === 0) {
      limit.concurrency = MAX_OPEN_REQUESTS;
      mostOpen = 0;
    }

    try {
      return await limit(() => {
        mostOpen = Math.max(mostOpen, limit.activeCount);
        return request();
      });
    } catch (error) {
      const isOverloaded = mostOpen > REDUCED_OPEN_REQUESTS && listErrorCodes(error).includes('ECONNRESET');
      if (!isOverloaded) throw error;

      limit.concurrency = REDUCED_OPEN_REQUESTS;
      return limit(request);
    }
  };
}

function createLimitedVault(vault: Vault): Vault {
  const limit = createRequestQueue();

  async function* list(...range: Parameters<Vault['list']>): AsyncGenerator<StoredObject> {
    // Nearly all later objects come from a page in memory, and must not wait in the queue one by one.
    const { objects, first } = await limit(async () => {
      const opened = vault.list(...range)[Symbol.asyncIterator]();
      return { objects: opened, first: await opened.next() };
    });

    try {
      for (let next = first; next.done !== true; next = await objects.next()) yield next.value;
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
