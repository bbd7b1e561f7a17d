import { MAX_VAULT_DOCUMENT_BYTES } from '#core/parsing/input-limits.ts';
import { NoSuchKey, ObjectTooLarge, type Vault } from '#core/vault.ts';

/** Implements `Vault.get` with `Vault.read`: buffers a whole object in memory, up to a size limit. */
export async function readSmallObject(
  read: Vault['read'],
  key: string,
  maxBytes = MAX_VAULT_DOCUMENT_BYTES,
): Promise<Uint8Array | undefined> {
  const chunks: Uint8Array[] = [];
  let size = 0;
  try {
    for await (const chunk of read(key)) {
      size += chunk.length;
      if (size > maxBytes) throw new ObjectTooLarge(key, maxBytes);
      chunks.push(chunk);
    }
  } catch (error) {
    if (error instanceof NoSuchKey) return undefined;
    throw error;
  }
  return chunks.length === 1 ? chunks[0] : Buffer.concat(chunks);
}

/** Limits a range to an object of `objectSize` bytes. `from` is included, `to` is not. They are equal if nothing is left. */
export function clampToHalfOpenRange(
  objectSize: number,
  inclusiveRange: { readonly start: number; readonly end: number } | undefined,
) {
  if (inclusiveRange === undefined) return { from: 0, to: objectSize };
  assertValidByteRange(inclusiveRange);
  const to = Math.min(inclusiveRange.end + 1, objectSize);
  return { from: Math.min(inclusiveRange.start, to), to };
}

/** Throws `RangeError` unless `start` and `end` are integers, not negative, and in order. */
export function assertValidByteRange({ start, end }: { readonly start: number; readonly end: number }): void {
  if (Number.isSafeInteger(start) && Number.isSafeInteger(end) && 0 <= start && start <= end) return;
  throw new RangeError(`bytes ${start} to ${end} are not a valid range`);
}
