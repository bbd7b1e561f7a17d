import type { Clock } from '#core/ports.ts';

/** Times count from the answer, so that callers share a slow one. */
export interface CacheOptions<T> {
  /** Stands for the state of the source. A result with another version is not reused. */
  readonly version?: string;
  /** After this time a result is read again. */
  readonly maxAgeMs: number | ((value: T) => number);
  /** For this much longer, the old result is served meanwhile. */
  readonly graceMs?: number;
  /** How long a rejection is reused. Default: not at all. */
  readonly failureMs?: number;
}

export interface Cache {
  read<T>(key: string, options: CacheOptions<T>, load: () => Promise<T>): Promise<T>;
  clear(): void;
}

interface Entry {
  readonly version: string | undefined;
  readonly value: Promise<unknown>;
  /** Undefined while the entry is loading or being replaced. */
  loaded?: { readonly at: number; readonly maxAgeMs: number; readonly graceMs: number } | undefined;
}

/** Creates a cache whose results expire, also when the clock steps back. Concurrent readers share one load. */
export function createCache(clock: Clock, maxEntries = Number.POSITIVE_INFINITY): Cache {
  const entries = new Map<string, Entry>();
  const now = () => clock.now().getTime();

  function startLoading<T>(options: CacheOptions<T>, load: () => Promise<T>): Entry {
    const { version, maxAgeMs, graceMs = 0, failureMs = 0 } = options;
    const value = load().then(
      (loaded) => {
        entry.loaded = { at: now(), maxAgeMs: typeof maxAgeMs === 'number' ? maxAgeMs : maxAgeMs(loaded), graceMs };
        return loaded;
      },
      (error: unknown) => {
        entry.loaded = { at: now(), maxAgeMs: failureMs, graceMs: 0 };
        throw error;
      },
    );
    const entry: Entry = { version, value };
    return entry;
  }

  function store(key: string, entry: Entry): Entry {
    entries.delete(key);
    entries.set(key, entry);
    const [oldest] = entries.keys();
    if (oldest !== undefined && entries.size > maxEntries) entries.delete(oldest);
    return entry;
  }

  function findOrLoad<T>(key: string, options: CacheOptions<T>, load: () => Promise<T>): Entry {
    const entry = entries.get(key);
    if (entry === undefined || entry.version !== options.version) return store(key, startLoading(options, load));
    if (entry.loaded === undefined) return entry;
    const { at, maxAgeMs, graceMs } = entry.loaded;
    const age = now() - at;
    if (age < 0 || age >= maxAgeMs + graceMs) return store(key, startLoading(options, load));
    if (age < maxAgeMs) return entry;
    entry.loaded = undefined;
    const next = startLoading(options, load);
    const replace = () => entries.get(key) === entry && store(key, next);
    next.value.then(replace, replace);
    return entry;
  }

  return {
    read: <T>(key: string, options: CacheOptions<T>, load: () => Promise<T>) =>
      findOrLoad(key, options, load).value as Promise<T>,
    clear: () => entries.clear(),
  };
}
