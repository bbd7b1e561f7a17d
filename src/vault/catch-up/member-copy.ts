import type { Destination } from '#core/members/delivery.ts';
import { NoSuchKey, type Vault } from '#core/vault.ts';
import { readSmallObject } from '../access/get-small.ts';

/**
 * Reads a member's store as a vault. Members allow no listing, so every listing is empty, and `stat` is only for
 * documents. A store that we may not read looks empty too.
 */
export function openMemberCopy(destination: Destination, signal: AbortSignal): Vault {
  async function* read(key: string): AsyncIterable<Uint8Array> {
    const bytes = await destination.read?.(key, signal);
    if (bytes === undefined) throw new NoSuchKey(key);
    yield* bytes;
  }
  const get: Vault['get'] = (key, limit) => readSmallObject(read, key, limit);
  const refuseWrite = () => Promise.reject(new TypeError('only a delivery writes to a member'));
  return {
    url: destination.url,
    read,
    get,
    stat: async (key) => {
      const bytes = await get(key);
      return bytes && { key, size: bytes.length, modifiedAt: new Date(0) };
    },
    list: async function* () {},
    putOnce: refuseWrite,
    writeOnce: refuseWrite,
  };
}
