import { Readable } from 'node:stream';
import type { KeyHistory, ObjectVersion, StoredLock, VaultVersions } from '#core/vault.ts';
import { clampToHalfOpenRange } from '#vault/access/get-small.ts';
import { type Entry, Store } from './store.ts';

/** Without an entry, it is a delete marker. */
interface Version {
  readonly id: string;
  readonly at: Date;
  readonly entry?: Entry;
  readonly lock?: StoredLock | undefined;
}

/** A store that keeps what was deleted or overwritten, like a bucket. As with KMS, each write has another ETag. */
export class VersionedStore extends Store {
  /** Newest first. */
  readonly #histories = new Map<string, Version[]>();
  readonly #now: () => Date;
  /** The lock of the next writes. */
  lock: { readonly mode: StoredLock['mode']; readonly ms: number } | undefined;

  constructor(url: string, now: () => Date) {
    super(url);
    this.#now = now;
  }

  override put(key: string, entry: Entry): boolean {
    return super.put(key, entry) && this.#record(key, entry);
  }

  override delete(key: string): boolean {
    return super.delete(key) && this.#record(key);
  }

  override replace(key: string, entry: Entry): void {
    super.delete(key);
    this.put(key, entry);
  }

  getLock = (key: string): StoredLock | undefined => this.#histories.get(key)?.[0]?.lock;

  /** A lifecycle rule: removes the versions that were hidden before a time, and then the markers that hide nothing. */
  expireVersions(hiddenBefore: number): void {
    const isLocked = ({ lock }: Version) => lock !== undefined && lock.until > this.#now();
    for (const [key, all] of this.#histories) {
      const left = all.filter((each, index) => isLocked(each) || !(Number(all[index - 1]?.at) < hiddenBefore));
      if (left.some(({ entry }) => entry !== undefined)) this.#histories.set(key, left);
      else this.#histories.delete(key);
    }
  }

  readonly versions: VaultVersions = {
    canList: async () => true,
    list: (prefix, startAfter) => this.#list(prefix, startAfter),
    read: ({ key, id }, range) => {
      const bytes = this.#histories.get(key)?.find((each) => each.id === id)?.entry?.bytes ?? new Uint8Array();
      const { from, to } = clampToHalfOpenRange(bytes.length, range);
      return Readable.from([bytes.subarray(from, to)]);
    },
    readLock: async (key) => this.getLock(key) ?? 'none',
    readExpiryDays: async () => undefined,
  };

  #record(key: string, entry?: Entry): true {
    const at = this.#now();
    const lock = this.lock && { mode: this.lock.mode, until: new Date(at.getTime() + this.lock.ms) };
    const version = { id: String(this.version), at, ...(entry && { entry, lock }) };
    this.#histories.set(key, [version, ...(this.#histories.get(key) ?? [])]);
    return true;
  }

  async *#list(prefix: string, startAfter = ''): AsyncGenerator<KeyHistory> {
    const keys = [...this.#histories.keys()].filter((key) => key.startsWith(prefix) && key > startAfter);
    for (const key of keys.sort()) {
      const describe = ({ id, at, entry }: Version, index: number): ObjectVersion => ({
        key,
        id,
        etag: entry && id,
        size: entry?.bytes.length ?? Number.NaN,
        modifiedAt: at,
        isCurrent: index === 0,
        isDeleteMarker: entry === undefined,
      });
      yield { key, versions: this.#histories.get(key)?.map(describe) ?? [] };
    }
  }
}
