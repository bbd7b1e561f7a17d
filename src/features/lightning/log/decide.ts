/** What a log knows about its newest version. */
export interface Newest {
  readonly version: number;
  /** The digest of the write that leads to this version. None if the version comes from a snapshot: then it is committed. */
  readonly write: string | undefined;
  /** The digest of the newest record: this write, or PRAGMAs after it. */
  readonly record: string | undefined;
}

export interface Offered {
  readonly version: number;
  readonly digest: string;
  readonly isPragmaOnly: boolean;
}

/**
 * - `append`: the next version
 * - `replace`: the node has never committed the newest write, and sends another one for the same version
 * - `beside`: PRAGMAs alone. They lead to no new version, and replace nothing
 * - `repeat`: the newest record again, because the answer was lost
 * - `older`: the node's database is older than the log. It must never run
 * - `gap`: versions in between were never sent
 */
export type Decision = 'append' | 'replace' | 'beside' | 'repeat' | 'older' | 'gap';

/** The database of a new node has this version before its first write. */
const EMPTY: Newest = { version: 0, write: undefined, record: undefined };

export function decide(newest: Newest | undefined, offered: Offered): Decision {
  const { version, write, record } = newest ?? EMPTY;
  const ahead = versionsBetween(version, offered.version);
  if (ahead > 1) return 'gap';
  if (offered.digest === record) return 'repeat';
  // One behind, too: then the newest write was never committed, and its successor follows.
  if (offered.isPragmaOnly && ahead >= (write === undefined ? 0 : -1)) return ahead === 1 ? 'gap' : 'beside';
  if (ahead === 1) return 'append';
  if (ahead < 0 || write === undefined) return 'older';
  return offered.digest === write ? 'repeat' : 'replace';
}

/** How many versions `to` is ahead of `from`, negative if behind. Versions have 32 bits and start again at 0. */
export const versionsBetween = (from: number, to: number): number => (to - from) | 0;
