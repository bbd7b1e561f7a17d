/** With more, the ranges in progress would not fit into a dump's buffers. */
export const MAX_DUMP_JOBS = 16;

/** The smallest table that `dumpJobs` reads by ranges, including its TOASTed values. Its text fills about one range. */
export const MIN_RANGED_TABLE_BYTES = 2e6;

/** Ranges repay the start of their programs if such tables together have this many times the smallest size. */
export const MIN_RANGED_TABLE_MULTIPLE = 16;

/** The other dumps that run at the same time on a dump's server, and those of them that use its role. */
export interface ConcurrentDumps {
  readonly server: number;
  readonly role: number;
}

/** What is left of one limit of connections. */
export interface ConnectionLimit {
  readonly scope: 'server' | 'role' | 'database';
  readonly free: number;
  /** The connections of Ledgerhold that count against it. */
  readonly ours: number;
}

/** A backup must not take the last connections from the node. */
const SPARE_CONNECTIONS = 5;

/** The snapshot, the first `pg_dump` and the first reader. The other readers and the second `pg_dump` add `jobs`. */
const FIRST_CONNECTIONS = 3;

/** Says why a dump that has its first connections may not open the others. Undefined if it may. */
export function findConnectionShortage(
  limits: readonly ConnectionLimit[],
  jobs: number,
  concurrent: ConcurrentDumps = { server: 0, role: 0 },
): string | undefined {
  for (const { scope, free, ours } of limits) {
    const otherDumps = scope === 'database' ? 0 : concurrent[scope];
    // The other dumps may have opened all of their connections, or none.
    const stillToOpen = Math.max(jobs, (1 + otherDumps) * (FIRST_CONNECTIONS + jobs) - ours);
    const needed = stillToOpen + SPARE_CONNECTIONS;
    if (free >= needed) continue;

    const subject = otherDumps === 0 ? 'it needs' : `the ${1 + otherDumps} dumps of its wave need`;
    return `${subject} ${needed} free connections, and the ${scope} has ${Math.max(0, free)}`;
  }

  return undefined;
}

/** Without `dumpJobs`, all connections of Ledgerhold together take at most this share of the free connections. */
const DEFAULT_CONNECTION_SHARE = 1 / 4;

/** How many readers fit into the default share, for a dump that has its first connections. May be less than one. */
export function countAffordableJobs(
  limits: readonly ConnectionLimit[],
  concurrent: ConcurrentDumps = { server: 0, role: 0 },
): number {
  const counts = limits.map(({ scope, free, ours }) => {
    const dumps = 1 + (scope === 'database' ? 0 : concurrent[scope]);
    const share = Math.floor(((free + FIRST_CONNECTIONS) * DEFAULT_CONNECTION_SHARE) / dumps);
    // The backups of other nodes may run on the same server, and may have counted the same free connections.
    const unusedByAll = Math.floor((free + ours) * DEFAULT_CONNECTION_SHARE) - ours;
    return Math.min(share - FIRST_CONNECTIONS, unusedByAll);
  });
  return Math.min(...counts);
}

/** The notes of a dump's receipt about its connections. */
export interface DumpJobNotes {
  /** The number of connections that read ranges. */
  readonly dumpJobs?: string;
  /** Why `dumpJobs` was set, but could not be used. */
  readonly dumpJobsUnused?: string;
  /** Why a dump without `dumpJobs` could not use the connections that it would have chosen. */
  readonly suggestedJobsUnused?: string;
  /** `connection` if the dump mostly waited for its one connection, and could use more. */
  readonly limitedBy?: string;
}

/** Warns of each dump in a manifest's facts that could not use `dumpJobs`. */
export const listUnusedDumpJobs = (facts: Readonly<Record<string, string>>): string[] =>
  Object.entries(facts).flatMap(([name, why]) => {
    const [component, note] = name.split('.');
    return note === 'dumpJobsUnused' ? `${component} was dumped over one connection, despite \`dumpJobs\`: ${why}` : [];
  });
