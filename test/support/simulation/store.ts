import { KeyTaken, NoSuchKey, type Vault, type VaultJanitor, VaultUnavailable } from '#core/vault.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { clampToHalfOpenRange } from '#vault/access/get-small.ts';
import { assertValidKey } from '#vault/layout/keys.ts';
import { collect } from '../bytes.ts';

export interface Entry {
  readonly bytes: Uint8Array;
  readonly modifiedAt: Date;
  /** When a bit of it flipped, as `Simulation.latestClockTime`. */
  readonly corruptedAt?: number;
  readonly isArchived?: boolean;
}

/** The bytes of all stores. They never change, so what is computed from them can be cached. */
export const storedBytes = new WeakSet<Uint8Array>();

/** The content of a vault or of a member's folder, as the simulation sees it. */
export class Store {
  readonly url: string;
  #entries = new Map<string, Entry>();
  #sortedKeys: string[] = [];
  /** Grows with every change. */
  version = 0;
  isReadOnly = false;

  constructor(url: string) {
    this.url = url;
  }

  get = (key: string): Entry | undefined => this.#entries.get(key);
  has = (key: string): boolean => this.#entries.has(key);
  takeImage = (): ReadonlyMap<string, Entry> => new Map(this.#entries);

  restoreImage(image: ReadonlyMap<string, Entry>): void {
    this.#entries = new Map(image);
    this.#sortedKeys = [...image.keys()].sort();
    this.version += 1;
  }

  put(key: string, entry: Entry): boolean {
    if (this.has(key)) return false;
    storedBytes.add(entry.bytes);
    this.#entries.set(key, entry);
    this.#sortedKeys.splice(this.#findIndex(key), 0, key);
    this.version += 1;
    return true;
  }

  delete(key: string): boolean {
    if (!this.#entries.delete(key)) return false;
    this.#sortedKeys.splice(this.#findIndex(key), 1);
    this.version += 1;
    return true;
  }

  replace(key: string, entry: Entry): void {
    this.delete(key);
    this.put(key, entry);
  }

  listKeys(prefix: string): string[] {
    return this.#sortedKeys.slice(this.#findIndex(prefix), this.#findIndex(`${prefix}\u007f`));
  }

  #findIndex(key: string): number {
    let low = 0;
    let high = this.#sortedKeys.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#sortedKeys[middle] ?? '') < key) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** How a process reaches the stores. */
export interface Access {
  now(): Date;
  /** Makes a change, unless the process is killed first. A killed process gets no answer. */
  change<T>(work: () => T): Promise<T>;
  onPut(store: Store, key: string): void;
}

export function openStoreAsVault(store: Store, access: Access): Vault & VaultJanitor {
  const describe = (key: string) => {
    const entry = store.get(key);
    return (
      entry && {
        key,
        size: entry.bytes.length,
        modifiedAt: entry.modifiedAt,
        ...(entry.isArchived && { isArchived: true }),
      }
    );
  };
  const putOnce = (key: string, body: Uint8Array) =>
    access.change(() => {
      assertValidKey(key);
      if (store.isReadOnly) throw new VaultUnavailable(`${store.url} is read-only`, 'Mount it for writing.');
      const isNew = store.put(key, { bytes: Buffer.from(body), modifiedAt: access.now() });
      if (isNew) access.onPut(store, key);
      return isNew;
    });
  return {
    url: store.url,
    putOnce,
    writeOnce: async (key, body, signal) => {
      const bytes = await collect(body);
      signal?.throwIfAborted();
      if (!(await putOnce(key, bytes))) throw new KeyTaken(key);
      return { key, size: bytes.length, sha256: sha256(bytes) };
    },
    get: async (key) => store.get(key)?.bytes,
    stat: async (key) => describe(key),
    async *read(key, range) {
      const { bytes, isArchived } = store.get(key) ?? {};
      if (bytes === undefined) throw new NoSuchKey(key);
      if (isArchived) throw new VaultUnavailable(`${key} is archived`, 'Bring it back: `aws s3api restore-object`.');
      const { from, to } = clampToHalfOpenRange(bytes.length, range);
      if (from < to) yield bytes.subarray(from, to);
    },
    async *list(prefix, startAfter = '') {
      for (const key of store.listKeys(prefix)) {
        const object = key > startAfter ? describe(key) : undefined;
        if (object !== undefined) yield object;
      }
    },
    remove: (key) => access.change(() => store.delete(key)),
    sweepUnfinished: async () => 0,
  };
}
