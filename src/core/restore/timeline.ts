import type { Counter } from '../sets/positions.ts';

/** A restore of a part, or its failover to a standby. Times are in milliseconds since 1970. */
export interface EarlierRestore {
  readonly at: number;
  /** The set that was restored. For a point-in-time restore, the set that supplied the settings. */
  readonly set: string;
  /** The target time of a point-in-time restore. */
  readonly to?: number;
  /** The ledger position at the target time `to`, if known. The restore kept all events up to this position. */
  readonly position?: readonly Counter[];
  /** When the restore was undone: from then on the part had the events from before it again. */
  readonly undone?: number;
}

/** A branch point: a restored component shares all events up to here with the state that it replaced. */
export interface Branch {
  readonly at: number;
  /** The id of the backup set that the component was rolled back to. Absent for a point-in-time restore. */
  readonly set?: string;
  readonly position?: readonly Counter[];
}

/** A component's history. Each restore continues from an earlier state, so the history is a tree of branches. */
export interface Timeline {
  /** Finds where the states at two times diverge. Undefined if the later one has all events of the earlier one. */
  findDivergence(timeMs: number, otherTimeMs: number): Branch | undefined;
  /** Finds where the history at the second time left the branch that was current at the first time, if it did. */
  findBranchExit(timeMs: number, otherTimeMs: number): Branch | undefined;
  /** Returns the index of the branch that was current at a time. */
  getBranchIndex(time: number): number;
  /** Whether the state at a time is on a branch that the history at `now` has left altogether. */
  isAbandoned(time: number, now: number): boolean;
  /** The times before `now` whose states the history at `now` does not descend from. `to` is exclusive. */
  listDiscarded(now: number): { from: number; to: number }[];
  /** The restores that the state of a time descends from, newest first. Those that were undone are not among them. */
  listRestores(time: number): readonly BranchStart[];
}

/** The beginning of a branch. */
export interface BranchStart {
  readonly at: number;
  readonly from: Branch;
  /** Set for the undo of a restore: the branch continues from the state just before that restore (`from.at`). */
  readonly before?: true;
}

/** Builds a component's timeline from its restores. A restore from an unknown set shares no earlier events. */
export function buildTimeline(
  restored: readonly EarlierRestore[],
  getCaptureTime: (set: string) => number | undefined = () => undefined,
): Timeline {
  const branchStarts = restored
    .flatMap(({ at, set, to, position, undone }): BranchStart[] => {
      const from =
        to === undefined
          ? { at: getCaptureTime(set) ?? Number.NEGATIVE_INFINITY, set }
          : { at: to, ...(position && { position }) };
      return [{ at, from }, ...(undone === undefined ? [] : [{ at: undone, from: { at }, before: true } as const])];
    })
    .toSorted((a, b) => a.at - b.at);
  const getBranchIndex = (time: number): number => branchStarts.filter(({ at }) => at <= time).length;
  /** Maps each ancestor branch of the state at `time` to the point where the history left that branch. */
  const buildAncestorPath = (time: number): ReadonlyMap<number, Branch> => {
    const path = new Map<number, Branch>();
    let branch: number = getBranchIndex(time);
    let end: Branch = { at: time };
    for (;;) {
      path.set(branch, end);
      const branchStart = branchStarts[branch - 1];
      if (branchStart === undefined) return path;
      const parent = getBranchIndex(branchStart.from.at) - (branchStart.before === true ? 1 : 0);
      // Always move to an earlier branch, so that a wrong clock cannot cause an endless loop.
      [branch, end] = [Math.min(parent, branch - 1), branchStart.from];
    }
  };
  const paths = new Map<number, ReadonlyMap<number, Branch>>();
  const getCachedAncestorPath = (time: number) => {
    const path = paths.get(time) ?? buildAncestorPath(time);
    paths.set(time, path);
    return path;
  };
  const findDivergence = (timeMs: number, otherTimeMs: number): Branch | undefined => {
    if (branchStarts.length === 0) return undefined;
    const mine = getCachedAncestorPath(timeMs);
    const theirs = getCachedAncestorPath(otherTimeMs);
    for (const [branch, end] of mine) {
      const otherEnd = theirs.get(branch);
      if (otherEnd === undefined) continue;
      const first = end.at <= otherEnd.at ? end : otherEnd;
      return first.at === timeMs || first.at === otherTimeMs ? undefined : first;
    }
    return undefined;
  };
  const findBranchExit = (timeMs: number, otherTimeMs: number): Branch | undefined => {
    if (branchStarts.length === 0) return undefined;
    const end = getCachedAncestorPath(otherTimeMs).get(getBranchIndex(timeMs));
    if (end === undefined) return findDivergence(timeMs, otherTimeMs);
    return end.at === otherTimeMs ? undefined : end;
  };
  const listStarts = (time: number): BranchStart[] =>
    [...getCachedAncestorPath(time).keys()].flatMap((branch) => branchStarts[branch - 1] ?? []);
  return {
    getBranchIndex,
    findDivergence,
    findBranchExit,
    isAbandoned: (time, now) => time < now && !getCachedAncestorPath(now).has(getBranchIndex(time)),
    listDiscarded: (now) =>
      listStarts(now).map(({ at, from, before }) => ({ from: before === true ? from.at : from.at + 1, to: at })),
    listRestores: (time) => listStarts(time).filter(({ before }) => before !== true),
  };
}
