import { versionsBetween } from '../log/decide.ts';

export const PLACES = ['replica', 'spool', 'vault'] as const;
export type PlaceName = (typeof PLACES)[number];

/** What a place says about the newest write that it has acknowledged. */
export type Said =
  /** `newer`: a version that the node is known to have reached after that. */
  | { readonly place: 'replica' | 'vault'; readonly newest: number | undefined; readonly newer?: number | undefined }
  /** Of the changes that the node kept while the replica was away: its oldest and its newest. Undefined if there is none. */
  | { readonly place: 'spool'; readonly first: number | undefined; readonly newest: number | undefined }
  | { readonly place: PlaceName; readonly away: string };

export type Judgement =
  /** The replica has every write that was ever acknowledged, or will have them with those of the spool. */
  | { readonly kind: 'newest'; readonly version: number }
  /** A place does not answer, so that it may have newer writes. */
  | { readonly kind: 'unknown'; readonly places: readonly PlaceName[]; readonly why: string }
  /** No newest state can be had any more: the channels can only be closed. `newer`: a version that the replica lacks. */
  | { readonly kind: 'gone'; readonly why: string; readonly newer?: number };

/**
 * Decides whether the replica's state may be restored. `lost`: places that the operator gives up. A spool is only asked if the
 * node may have used it: without it, the newest state is not known then.
 */
export function judge(said: readonly Said[], lost: readonly PlaceName[]): Judgement {
  const away = said.flatMap((each) => ('away' in each && !lost.includes(each.place) ? [each] : []));
  if (away.length > 0) {
    const why = away.map((each) => `the ${each.place} cannot be asked: ${each.away}`).join('; ');
    return { kind: 'unknown', places: away.map(({ place }) => place), why };
  }
  if (said.some((each) => 'away' in each && each.place === 'spool'))
    return {
      kind: 'gone',
      why: 'the spool is lost, and only it had the newest changes, if the node went on without the replica',
    };
  const known = said.flatMap((each) =>
    'newest' in each && each.newest !== undefined ? [{ ...each, newest: each.newest }] : [],
  );
  const replica = known.find(({ place }) => place === 'replica');
  if (replica === undefined) {
    const why = lost.includes('replica') ? 'the replica is lost' : 'the replica has no write of this node';
    return { kind: 'gone', why };
  }
  const spool = known.find((each) => each.place === 'spool');
  const follows = spool?.first !== undefined && versionsBetween(replica.newest, spool.first) <= 1;
  const version = spool !== undefined && follows ? later(replica.newest, spool.newest) : replica.newest;
  const newer = 'newer' in replica ? replica.newer : undefined;
  if (newer !== undefined && versionsBetween(version, newer) > 0)
    return {
      kind: 'gone',
      why: `the node has reached version ${newer}, and the replica has only version ${replica.newest}`,
    };
  const ahead = known.find(({ newest }) => versionsBetween(version, newest) > 0);
  if (ahead === undefined) return { kind: 'newest', version };
  const why = `the ${ahead.place} has version ${ahead.newest}, and the replica only ${replica.newest}: its disk was set back`;
  return { kind: 'gone', why, newer: ahead.newest };
}

const later = (one: number, other: number): number => (versionsBetween(one, other) > 0 ? other : one);
