import type { Clock } from '../../core/ports.ts';
import type { Snapshot } from './contract.ts';

export interface ReadOptions {
  /** Stands for the state of the source. A result with another version is not reused. */
  readonly version?: string;
  /** After this time a result is read again. */
  readonly maxAgeMs: number;
  /** For this much longer, the old result is served meanwhile. */
  readonly graceMs?: number;
}

/** Shares results among all polls and browsers, so that the vault is read no more often with many of them. */
export interface ReadCache {
  read<Data>(key: string, options: ReadOptions, load: () => Promise<Data>): Promise<Snapshot<Data>>;
  clear(): void;
}

interface Entry {
  readonly version: string | undefined;
  readonly snapshot: Promise<Snapshot<unknown>>;
  /** Undefined while the entry is loading or being replaced. */
  loadedAt: number | undefined;
}

const MAX_ENTRIES = 200;
const DEFAULT_GRACE_MS = 10_000;
/** The page turns a result grey this long after its maximum age. */
const STALE_AFTER_MS = 30_000;

export function createReadCache(clock: Clock): ReadCache {
  const entries = new Map<string, Entry>();
  const now = () => clock.now().getTime();

  function startLoading(key: string, { version, maxAgeMs }: ReadOptions, load: () => Promise<unknown>): Entry {
    const readAt = clock.now().toISOString();
    const snapshot = load().then(
      (data) => {
        entry.loadedAt = now();
        return { data, readAt, staleAt: new Date(now() + maxAgeMs + STALE_AFTER_MS).toISOString() };
      },
      (error: unknown) => {
        entries.delete(key);
        throw error;
      },
    );
    const entry: Entry = { version, snapshot, loadedAt: undefined };
    return entry;
  }

  function store(key: string, entry: Entry): Entry {
    entries.delete(key);
    entries.set(key, entry);
    const [oldest] = entries.keys();
    if (oldest !== undefined && entries.size > MAX_ENTRIES) entries.delete(oldest);
    return entry;
  }

  function findOrLoad(key: string, options: ReadOptions, load: () => Promise<unknown>): Entry {
    const entry = entries.get(key);
    const age = entry?.loadedAt === undefined ? 0 : now() - entry.loadedAt;
    const { version, maxAgeMs, graceMs = DEFAULT_GRACE_MS } = options;
    if (entry === undefined || entry.version !== version || age < 0 || age > maxAgeMs + graceMs)
      return store(key, startLoading(key, options, load));
    if (age <= maxAgeMs) return entry;
    entry.loadedAt = undefined;
    const next = startLoading(key, options, load);
    // A failure has removed the entry, so the next read meets the error itself.
    next.snapshot.then(
      () => entries.get(key) === entry && store(key, next),
      () => {},
    );
    return entry;
  }

  return {
    read: <Data>(key: string, options: ReadOptions, load: () => Promise<Data>) =>
      findOrLoad(key, options, load).snapshot as Promise<Snapshot<Data>>,
    clear: () => entries.clear(),
  };
}
