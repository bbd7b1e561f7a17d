import type { Counter } from '../sets/positions.ts';

/** A restore of a part, or its failover to a standby. Times are in milliseconds since 1970. */
export interface EarlierRestore {
  readonly at: number;
  /** The set that it came back from, or for a point in time the one with its settings. */
  readonly set: string;
  /** The point in time that it came back to, by its log. */
  readonly to?: number;
  /** How far it was then, if known: what is not later than this is not undone, whenever it was captured. */
  readonly position?: readonly Counter[];
  /** When the restore was undone: from then on the part had the events from before it again. */
  readonly undone?: number;
}

/** What a restored part has in common with the state that was replaced: all until then. */
export interface Branch {
  readonly at: number;
  /** Absent for a point in time. */
  readonly set?: string;
  readonly position?: readonly Counter[];
}

/** Restores make a part go on from an earlier state. So its life is a tree, and each of its states is in one branch. */
export interface Life {
  /** Where the branches of two times part. Undefined if the part had all events of the earlier time at the later one. */
  parting(one: number, other: number): Branch | undefined;
  /** Like `parting`, for the whole branch that the part lived in at the time `one`: also for what came later in it. */
  leaving(one: number, other: number): Branch | undefined;
  /** Number of the branch that the part lived in at a time. */
  branchAt(time: number): number;
  /** The restores that the state of a time descends from, newest first. Those that were undone are not among them. */
  listRestores(time: number): readonly Turn[];
}

/** The beginning of a branch. */
export interface Turn {
  readonly at: number;
  readonly from: Branch;
  /** From the state right before that time, not from the one at it. */
  readonly before?: true;
}

/** `capturedAt`: undefined for a set that is not known. Then nothing later is taken for common. */
export function lifeOf(
  restored: readonly EarlierRestore[],
  capturedAt: (set: string) => number | undefined = () => undefined,
): Life {
  const turns = restored
    .flatMap(({ at, set, to, position, undone }): Turn[] => {
      const from =
        to === undefined
          ? { at: capturedAt(set) ?? Number.NEGATIVE_INFINITY, set }
          : { at: to, ...(position && { position }) };
      return [{ at, from }, ...(undone === undefined ? [] : [{ at: undone, from: { at }, before: true } as const])];
    })
    .toSorted((a, b) => a.at - b.at);
  const branchAt = (time: number): number => turns.filter(({ at }) => at <= time).length;
  /** The branches from a time back to the beginning, and where this life left each of them. */
  const pathTo = (time: number): ReadonlyMap<number, Branch> => {
    const path = new Map<number, Branch>();
    let [branch, end]: [number, Branch] = [branchAt(time), { at: time }];
    for (;;) {
      path.set(branch, end);
      const turn = turns[branch - 1];
      if (turn === undefined) return path;
      const parent = branchAt(turn.from.at) - (turn.before === true ? 1 : 0);
      // A wrong clock must not lead in a circle.
      [branch, end] = [Math.min(parent, branch - 1), turn.from];
    }
  };
  const paths = new Map<number, ReadonlyMap<number, Branch>>();
  const knownPath = (time: number) => {
    const path = paths.get(time) ?? pathTo(time);
    paths.set(time, path);
    return path;
  };
  const parting = (one: number, other: number): Branch | undefined => {
    if (turns.length === 0) return undefined;
    const [mine, theirs] = [knownPath(one), knownPath(other)];
    for (const [branch, end] of mine) {
      const otherEnd = theirs.get(branch);
      if (otherEnd === undefined) continue;
      const first = end.at <= otherEnd.at ? end : otherEnd;
      return first.at === one || first.at === other ? undefined : first;
    }
    return undefined;
  };
  const leaving = (one: number, other: number): Branch | undefined => {
    if (turns.length === 0) return undefined;
    const end = knownPath(other).get(branchAt(one));
    if (end === undefined) return parting(one, other);
    return end.at === other ? undefined : end;
  };
  const listRestores = (time: number): Turn[] =>
    [...knownPath(time).keys()].flatMap((branch) => turns[branch - 1] ?? []).filter(({ before }) => before !== true);
  return { branchAt, parting, leaving, listRestores };
}
