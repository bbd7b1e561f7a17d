/** What a log knows about its newest version. */
export interface LogHead {
  readonly version: number;
  /** The digest of the write that produced this version. Undefined for a snapshot's version, which is committed. */
  readonly write: string | undefined;
  /** The digest of the newest record: this write, or PRAGMAs after it. */
  readonly record: string | undefined;
}

export interface IncomingWrite {
  readonly version: number;
  readonly digest: string;
  readonly isPragmaOnly: boolean;
}

/**
 * - `append`: the next version
 * - `beside`: the write has only PRAGMAs, which produce no new version and replace nothing
 * - `repeat`: the newest record again, because the answer was lost
 * - `older`: the node's database lacks a stored write, so the node must not run with it. That includes the newest write:
 *   a power cut can undo a commit that a peer has already seen
 * - `gap`: versions in between were never sent
 */
export type WriteDecision = 'append' | 'beside' | 'repeat' | 'older' | 'gap';

/** The database of a new node has this version before its first write. */
const EMPTY_LOG_HEAD: LogHead = { version: 0, write: undefined, record: undefined };

export function classifyWrite(newest: LogHead | undefined, incoming: IncomingWrite): WriteDecision {
  const { version, write, record } = newest ?? EMPTY_LOG_HEAD;
  const ahead = getVersionDelta(version, incoming.version);
  if (ahead > 1) return 'gap';
  if (incoming.digest === record) return 'repeat';
  // A PRAGMA-only write may be one version behind: a spool sends it again, together with the write after it.
  if (incoming.isPragmaOnly && ahead >= (write === undefined ? 0 : -1)) return ahead === 1 ? 'gap' : 'beside';
  if (ahead === 1) return 'append';
  return ahead === 0 && incoming.digest === write ? 'repeat' : 'older';
}

/** How many versions `toVersion` is ahead of `fromVersion`, negative if behind. Versions have 32 bits and start again at 0. */
export const getVersionDelta = (fromVersion: number, toVersion: number): number => (toVersion - fromVersion) | 0;
