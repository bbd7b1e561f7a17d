import { selectObjectsToRecheck, type VerifiedObject } from '#core/members/copy-checkpoint.ts';
import type { StoredObject } from '#core/vault.ts';
import type { Finding } from '#core/verify/proof.ts';
import { mapConcurrent } from '#io/async/map-concurrent.ts';
import { type BytesOptions, verifySize, verifyStoredSha256 } from '../files/verify-files.ts';

export interface Recheck {
  readonly unread: readonly VerifiedObject[];
  /** With their current modification times. */
  readonly read: readonly VerifiedObject[];
  readonly findings: readonly Finding[];
}

/** Most objects are small, so request latency costs as much as the transfer. */
const READ_CONCURRENCY = 8;

/**
 * Checks that verified objects are still listed with their sizes. Compares the digests of the share that is due, and of
 * every object that was written again, such as a file that was put back.
 */
export async function recheckObjects(
  objects: readonly VerifiedObject[],
  listed: ReadonlyMap<string, StoredObject>,
  elapsedMs: number,
  options: BytesOptions,
): Promise<Recheck> {
  const sizes = new Map(Array.from(listed.values(), ({ key, size }) => [key, size]));
  const missing = objects.flatMap((object) => verifySize(object, sizes));

  const due = new Set(selectObjectsToRecheck(objects, elapsedMs));
  const unread: VerifiedObject[] = [];
  const read: VerifiedObject[] = [];
  for (const object of objects) {
    const stored = listed.get(object.key);
    if (stored?.size !== object.size) continue;

    const modifiedAtMs = stored.modifiedAt.getTime();
    const wasRewritten = modifiedAtMs !== object.modifiedAtMs;
    if (wasRewritten || due.has(object)) read.push({ ...object, modifiedAtMs });
    else unread.push(object);
  }

  const changed = await mapConcurrent(read, (object) => verifyStoredSha256(object, options), READ_CONCURRENCY);
  return { unread, read, findings: [...missing, ...changed.flat()] };
}
