import { getVersionDelta } from '../log/decide.ts';
import type { SpoolInfo } from '../plugin/spool.ts';
import type { ReplicaStatus } from '../ports.ts';

/** The node's database, as lightningd would find it once SQLite has rolled back its journal. */
export type DatabaseState =
  | { readonly kind: 'missing' | 'empty'; readonly version?: undefined }
  /** The version is given if it can still be read. */
  | { readonly kind: 'damaged'; readonly why: string; readonly version?: number | undefined }
  | { readonly kind: 'sound'; readonly version: number };

export type StartDecision =
  | { readonly kind: 'start' }
  /** The replica and the spool together have this version, which replaces the database. */
  | { readonly kind: 'repair'; readonly reason: string; readonly version: number }
  /** `reached`: a version that the replica lacks. It must learn of it, so that it restores no older one. */
  | { readonly kind: 'refuse'; readonly problem: string; readonly reached?: number };

/** The newest version that the replica and the spool together can provide, and which of them has it. */
interface NewestCopy {
  readonly newest: number | undefined;
  readonly source: 'its spool' | 'the replica';
}

const SNAPSHOT_STEP = 'send the database to the replica with `ledgerhold lightning snapshot`';
const LOST_STEP =
  'If no better database exists, move it away: `ledgerhold lightning restore` then says what can be recovered';

const refuse = (problem: string): StartDecision => ({ kind: 'refuse', problem });
const isAfter = (version: number, other = 0): boolean => getVersionDelta(other, version) > 0;

/**
 * Decides what must happen before lightningd starts. A database that lacks even one stored change is replaced: a power
 * cut can undo a commit after the peer has had its revocation, while a change that was never committed does no harm.
 */
export function decideStart(
  database: DatabaseState,
  { version: stored, newerVersion, failure }: Pick<ReplicaStatus, 'version' | 'newerVersion' | 'failure'>,
  spooled: SpoolInfo['versions'],
): StartDecision {
  const copy = findNewestCopy(stored, spooled);
  const { newest, source } = copy;
  const { kind, version } = database;
  const found = describeDatabase(database);

  if (version !== undefined && isAheadOfCopy(version, copy)) {
    const isOld = newerVersion !== undefined && isAfter(newerVersion, version);
    return isOld ? refuseAsOld(database, newerVersion) : refuseAsAhead(database, version, copy);
  }

  const reached = [newerVersion, spooled?.newest].find((each) => each !== undefined && isAfter(each, newest));
  if (reached !== undefined) return refuseAsOld(database, reached);

  if (newest === undefined) {
    if (kind !== 'damaged' && failure === undefined) return { kind: 'start' };
    return refuse(
      `the database ${found}, and the replica cannot provide one: ${failure ?? 'it has nothing'}. ${LOST_STEP}`,
    );
  }

  // Only `restore` locks out an old machine, and the database's own disk may just not be mounted.
  if (kind === 'missing')
    return refuse(
      `there is no database, and ${source} has version ${newest}. If the node's disk is lost, run \`ledgerhold lightning restore\``,
    );

  if (kind === 'sound' && version === newest) return { kind: 'start' };
  return { kind: 'repair', reason: `the old file ${found}`, version: newest };
}

/** A spool counts only if it continues from the replica's version without a gap. */
function findNewestCopy(stored: number | undefined, spooled: SpoolInfo['versions']): NewestCopy {
  const continuesReplica =
    spooled !== undefined && getVersionDelta(stored ?? 0, spooled.first) <= 1 && isAfter(spooled.newest, stored);
  return continuesReplica ? { newest: spooled.newest, source: 'its spool' } : { newest: stored, source: 'the replica' };
}

const isAheadOfCopy = (version: number, { newest }: NewestCopy): boolean =>
  newest === undefined ? version !== 0 : isAfter(version, newest);

const refuseAsOld = (database: DatabaseState, reached: number): StartDecision =>
  refuse(
    `the database is old: it ${describeDatabase(database)}, and the node has reached version ${reached}, which the replica lacks, too. Never start it. ${LOST_STEP}`,
  );

function refuseAsAhead(database: DatabaseState, version: number, { newest, source }: NewestCopy): StartDecision {
  const copied = newest === undefined ? 'nothing yet' : `only version ${newest}`;
  const ahead = `the database has version ${version}, but ${source} has ${copied}`;
  const step =
    database.kind === 'sound'
      ? SNAPSHOT_STEP
      : `it ${describeDatabase(database)}, but keep it: nothing else has its changes. ${LOST_STEP}`;

  return { kind: 'refuse', problem: `${ahead}: ${step}`, reached: version };
}

function describeDatabase(database: DatabaseState): string {
  if (database.kind === 'sound') return `has version ${database.version}`;
  return database.kind === 'damaged' ? `is damaged (${database.why})` : `is ${database.kind}`;
}
