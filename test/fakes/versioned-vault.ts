import { Readable } from 'node:stream';
import type { KeyHistory, ObjectVersion, StoredObject, VaultVersions } from '#core/vault.ts';
import { MemoryVault } from './memory-vault.ts';

/** A `MemoryVault` that keeps versions like a bucket. Its clock advances by a second with each change. */
export class VersionedVault extends MemoryVault {
  readonly #histories = new Map<string, { readonly at: Date; readonly body?: Uint8Array }[]>();
  now = new Date('2026-11-01T00:00:00Z');
  expiryDays: number | undefined;
  isListable = true;
  /** The number of listings of versions. */
  listings = 0;

  readonly versions: VaultVersions = {
    canList: async () => this.isListable,
    list: (prefix, startAfter) => this.#list(prefix, startAfter),
    read: ({ key, id }) => Readable.from([this.#histories.get(key)?.[Number(id)]?.body]),
    readLock: async () => 'none',
    readExpiryDays: async () => this.expiryDays,
  };

  override async putOnce(key: string, body: Uint8Array): Promise<boolean> {
    return (await super.putOnce(key, body)) && this.#record(key);
  }

  override async remove(key: string): Promise<boolean> {
    return (await super.remove(key)) && this.#record(key);
  }

  overwrite(key: string, body: string | Uint8Array): void {
    this.objects.set(key, Buffer.from(body));
    this.#record(key);
  }

  /** Removes a key's versions for good, as a lifecycle rule does. */
  purge(key: string, { keepsCurrent = false } = {}): void {
    this.#histories.set(key, keepsCurrent ? (this.#histories.get(key) ?? []).slice(-1) : []);
    if (keepsCurrent) return;
    this.#histories.delete(key);
    this.objects.delete(key);
  }

  override async *list(prefix: string, startAfter?: string): AsyncIterable<StoredObject> {
    for await (const object of super.list(prefix, startAfter))
      yield { ...object, modifiedAt: this.#histories.get(object.key)?.at(-1)?.at ?? object.modifiedAt };
  }

  /** Deletes the matching objects, in the order of their keys. */
  async removeAll(pattern = /./): Promise<void> {
    for (const key of [...this.objects.keys()].sort()) if (pattern.test(key)) await this.remove(key);
  }

  #record(key: string): true {
    const body = this.objects.get(key);
    this.#histories.set(key, [...(this.#histories.get(key) ?? []), { at: this.now, ...(body && { body }) }]);
    this.now = new Date(this.now.getTime() + 1000);
    return true;
  }

  async *#list(prefix: string, startAfter = ''): AsyncGenerator<KeyHistory> {
    this.listings += 1;
    for (const key of [...this.#histories.keys()]
      .filter((each) => each.startsWith(prefix) && each > startAfter)
      .sort()) {
      const versions = (this.#histories.get(key) ?? []).map(
        ({ at, body }, index, all): ObjectVersion => ({
          key,
          id: String(index),
          etag: undefined,
          size: body?.length ?? Number.NaN,
          modifiedAt: at,
          isCurrent: index === all.length - 1,
          isDeleteMarker: body === undefined,
        }),
      );
      yield { key, versions: versions.toReversed() };
    }
  }
}
