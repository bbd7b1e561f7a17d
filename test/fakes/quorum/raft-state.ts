/** What `raft-wal` keeps. */
export interface RaftLog {
  readonly raftId: number;
  /** Node ids by Raft id. Empty until a joining node hears of a cluster. */
  members: Readonly<Record<number, string>>;
  lastId: number;
  /** The head when the log began. The log's blocks only extend a chain that had this head. */
  base: string;
}

export interface RaftService {
  readonly folder: string;
  readonly log: RaftLog;
  /** The log is new in this process. */
  isNew: boolean;
  /** As a leader: the Raft ids that have acknowledged entries. */
  readonly acknowledged: Set<number>;
}
