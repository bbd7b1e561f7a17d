import { getVersionDelta } from '../log/decide.ts';

export const RESTORE_SOURCES = ['replica', 'spool', 'vault'] as const;
export type RestoreSourceName = (typeof RESTORE_SOURCES)[number];

/** What a restore source reports about the newest write that it has acknowledged. */
export type SourceReport =
  /** `newer`: a later version that the node is known to have reached. */
  | { readonly place: 'replica' | 'vault'; readonly newest: number | undefined; readonly newer?: number | undefined }
  /** The versions of the oldest and newest spooled change. Undefined if the spool is empty. */
  | { readonly place: 'spool'; readonly first: number | undefined; readonly newest: number | undefined }
  | { readonly place: RestoreSourceName; readonly away: string };

export type RestoreDecision =
  /** Safe to restore: the replica, together with the node's spool if any, has every acknowledged write. */
  | { readonly kind: 'newest'; readonly version: number }
  /** A source is unreachable, and may have newer writes. */
  | { readonly kind: 'unknown'; readonly places: readonly RestoreSourceName[]; readonly why: string }
  /** The newest state is lost: the channels can only be closed. `newer`: a version that the replica is missing. */
  | { readonly kind: 'gone'; readonly why: string; readonly newer?: number };

/**
 * Decides whether the replica's state may be restored. `sourcesDeclaredLost` lists the sources that the operator has declared lost. A
 * spool is reported only if the node may have used it, so a lost spool means that the newest state is unknown.
 */
export function decideIfNewestStateRestorable(
  reports: readonly SourceReport[],
  sourcesDeclaredLost: readonly RestoreSourceName[],
): RestoreDecision {
  const unavailable = reports.flatMap((each) =>
    'away' in each && !sourcesDeclaredLost.includes(each.place) ? [each] : [],
  );
  if (unavailable.length > 0) {
    const why = unavailable.map((each) => `the ${each.place} is unavailable: ${each.away}`).join('; ');
    return { kind: 'unknown', places: unavailable.map(({ place }) => place), why };
  }
  if (reports.some((each) => 'away' in each && each.place === 'spool'))
    return {
      kind: 'gone',
      why: 'the spool is lost, and only it had the newest changes, if the node continued without the replica',
    };
  const known = reports.flatMap((each) =>
    'newest' in each && each.newest !== undefined ? [{ ...each, newest: each.newest }] : [],
  );
  const replica = known.find(({ place }) => place === 'replica');
  if (replica === undefined) {
    const why = sourcesDeclaredLost.includes('replica')
      ? 'the replica is lost'
      : 'the replica has no change of this node';
    return { kind: 'gone', why };
  }
  const spool = known.find((each) => each.place === 'spool');
  const follows = spool?.first !== undefined && getVersionDelta(replica.newest, spool.first) <= 1;
  const version = spool !== undefined && follows ? getNewerVersion(replica.newest, spool.newest) : replica.newest;
  const newer = 'newer' in replica ? replica.newer : undefined;
  if (newer !== undefined && getVersionDelta(version, newer) > 0)
    return {
      kind: 'gone',
      why: `the node has reached version ${newer}, and the replica has only version ${replica.newest}`,
    };
  const ahead = known.find(({ newest }) => getVersionDelta(version, newest) > 0);
  if (ahead === undefined) return { kind: 'newest', version };
  const why = `the ${ahead.place} has version ${ahead.newest}, and the replica only ${replica.newest}: its disk was rolled back`;
  return { kind: 'gone', why, newer: ahead.newest };
}

export const getNewerVersion = (versionA: number, versionB: number): number =>
  getVersionDelta(versionA, versionB) > 0 ? versionB : versionA;
