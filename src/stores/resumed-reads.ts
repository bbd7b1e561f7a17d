import type { Vault } from '#core/vault.ts';
import { isInTransfer, isServerOutage, trackOutage } from '#io/async/outages.ts';
import { readSmallObject } from '#vault/access/get-small.ts';

async function* resume<T>(
  url: string,
  open: () => AsyncIterable<T> | Iterable<T | Promise<T>>,
  onItem?: (item: T) => void,
): AsyncGenerator<T> {
  const outage = trackOutage(url);
  for (;;) {
    try {
      for await (const item of open()) {
        outage.noteProgress();
        onItem?.(item);
        yield item;
      }
      return outage.noteProgress();
    } catch (error) {
      if (!isServerOutage(error)) throw error;
      await outage.waitOrThrow(error);
    }
  }
}

/** In a long transfer, reads and listings wait out an outage, and go on where they were cut. */
export function withResumedReads(vault: Vault): Vault {
  const read: Vault['read'] = (key, range, options) => {
    if (!isInTransfer()) return vault.read(key, range, options);
    const { start, end } = range ?? { start: 0, end: Number.MAX_SAFE_INTEGER - 1 };
    let at = start;
    const openRest = () => (at > end ? [] : vault.read(key, { start: at, end }, options));
    return resume<Uint8Array>(
      vault.url,
      () => (at === start ? vault.read(key, range, options) : openRest()),
      (chunk) => void (at += chunk.length),
    );
  };
  return { ...withResumedListings(vault), read, get: (key, limit) => readSmallObject(read, key, limit) };
}

/** Like `withResumedReads`, for a store whose reads resume by themselves. */
export function withResumedListings(vault: Vault): Vault {
  return {
    ...vault,
    stat: async (key) => (await Array.fromAsync(resume(vault.url, () => [vault.stat(key)])))[0],
    list: (prefix, startAfter, expected) => {
      let last = startAfter;
      const open = () => vault.list(prefix, last, expected);
      return isInTransfer() ? resume(vault.url, open, ({ key }) => void (last = key)) : open();
    },
  };
}
