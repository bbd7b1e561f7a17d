import type { ByteRange, StoredObject } from '#core/vault.ts';
import { MemoryVault } from './memory-vault.ts';

export const KEYS_PER_PAGE = 1000;

/** A vault in memory that counts the requests a bucket would get, and lists quickly however large it is. */
export class CountingVault extends MemoryVault {
  requests = 0;
  readonly #keys: string[] = [];
  readonly #writtenAt = new Map<string, Date>();
  #writes = 0;

  override async putOnce(key: string, body: Uint8Array): Promise<boolean> {
    this.requests += 1;
    if (this.objects.has(key)) return false;
    this.overwrite(key, body);
    return true;
  }

  /** Overwrites an object, which a real vault never does. */
  overwrite(key: string, body: Uint8Array): void {
    if (!this.objects.has(key)) this.#keys.splice(this.#countKeysUpTo(key), 0, key);
    this.objects.set(key, Uint8Array.from(body));
    this.#writes += 1;
    this.#writtenAt.set(key, new Date(this.modifiedAt.getTime() + this.#writes));
  }

  override read(key: string, range?: ByteRange): AsyncIterable<Uint8Array> {
    this.requests += 1;
    return super.read(key, range);
  }

  override async stat(key: string): Promise<StoredObject | undefined> {
    this.requests += 1;
    return this.objects.has(key) ? this.#describe(key) : undefined;
  }

  override async remove(key: string): Promise<boolean> {
    this.requests += 1;
    if (this.objects.has(key)) this.#keys.splice(this.#countKeysUpTo(key) - 1, 1);
    return this.objects.delete(key);
  }

  override async *list(prefix: string, startAfter = ''): AsyncIterable<StoredObject> {
    for (let after: string | undefined = startAfter; after !== undefined;) {
      this.requests += 1;
      const { keys, isTruncated } = this.listPage(prefix, after, KEYS_PER_PAGE);
      for (const key of keys) if (this.objects.has(key)) yield this.#describe(key);
      after = isTruncated ? keys.at(-1) : undefined;
    }
  }

  listPage(prefix: string, after: string, size: number): { keys: string[]; isTruncated: boolean } {
    const from = after >= prefix ? this.#countKeysUpTo(after) : this.#countKeysUpTo(prefix) - +this.objects.has(prefix);
    // `~` is the last character that a key may have.
    const to = this.#countKeysUpTo(`${prefix}~~`);
    return { keys: this.#keys.slice(from, Math.max(from, Math.min(to, from + size))), isTruncated: to > from + size };
  }

  /** The number of requests that `work` makes. */
  async count(work: () => Promise<unknown>): Promise<number> {
    const before = this.requests;
    await work();
    return this.requests - before;
  }

  /** A copy with the same order of modification times. */
  copy(): CountingVault {
    const copy = new CountingVault();
    for (const [key, body] of this.objects) copy.overwrite(key, body);
    return copy;
  }

  #describe(key: string): StoredObject {
    return { key, size: this.objects.get(key)?.length ?? 0, modifiedAt: this.#writtenAt.get(key) ?? this.modifiedAt };
  }

  #countKeysUpTo(key: string): number {
    let low = 0;
    for (let high = this.#keys.length; low < high;) {
      const middle = (low + high) >> 1;
      if ((this.#keys[middle] ?? '') <= key) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
