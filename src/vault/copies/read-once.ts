import pLimit from 'p-limit';
import { DEFAULT_CONCURRENCY } from '#io/async/map-concurrent.ts';

/** The largest object that is kept in memory, in bytes. */
export const MAX_KEPT_OBJECT_BYTES = 2 ** 20;
/** The documents of about 5,000 backups. */
export const MAX_KEPT_BYTES = 64 * 2 ** 20;

type ReadOnce = (id: string, size: number, open: () => AsyncIterable<Uint8Array>) => AsyncIterable<Uint8Array>;

/** Keeps small objects from their verification until their copy, while there is room. Their reads share one bound. */
export function createReadOnce(): ReadOnce {
  const kept = new Map<string, Promise<Uint8Array>>();
  const limit = pLimit(DEFAULT_CONCURRENCY);
  let room = MAX_KEPT_BYTES;

  return async function* (id, size, open) {
    if (size > MAX_KEPT_OBJECT_BYTES) return yield* open();

    const reading = kept.get(id) ?? limit(async () => Buffer.concat(await Array.fromAsync(open())));
    if (!kept.has(id) && size <= room) {
      room -= size;
      kept.set(id, reading);
      reading.catch(() => kept.delete(id));
    }
    yield await reading;
  };
}
