import {
  asKnown,
  type Counter,
  findPruningBound,
  type Law,
  type Reading,
  readsAnotherSource,
  secondsText,
} from '../sets/positions.ts';
import { type Branch, type EarlierRestore, type Life, lifeOf, type Turn } from './life.ts';

/** What a component can be after a restore. */
export type Choice =
  | { readonly kind: 'stay' }
  | { readonly kind: 'set'; readonly set: string }
  /** As it was at a time, by its transaction log. In RDS, its settings are from the set; a server of one's own has them. */
  | { readonly kind: 'time'; readonly at: string; readonly set?: string };

/** One state of a component: the one that it has now, the one in a set, or an earlier one by its log. */
export interface State {
  readonly choice: Choice;
  /** When its position was read, and its capture ended. Milliseconds since 1970. */
  readonly at: number;
  readonly until?: number;
  /** Absent for a snapshot or a point in time, which can be read only after the restore. */
  readonly reading?: Reading | undefined;
  /** Digest of its snapshot's reference. States in one snapshot are of one moment. */
  readonly snapshot?: string | undefined;
  /** Why it cannot be chosen, whatever the others are. */
  readonly against?: string | undefined;
}

/** A component of any node in the network. */
export interface Part {
  /** `<node>/<component>`. */
  readonly id: string;
  readonly node: string;
  readonly role: string;
  /** The one part that it reads from, by its id. Default: all that its role reads from. */
  readonly reads?: string | undefined;
  /** The preferred one first. A part that survives has `stay` there. */
  readonly states: readonly State[];
  /** Earlier restores of this part, also those that were undone. */
  readonly restored?: readonly EarlierRestore[];
  /** When `restore check` found that it fits with a source that had gone back. */
  readonly fitted?: readonly number[];
  /** A person accepts that nothing shows whether it followed such a source. */
  readonly acceptsUnconfirmed?: boolean;
}

/** Two parts that a law compares, by their index. States are given by their index too. */
export interface Link {
  /** Reads from `upper`, so it must not be ahead. */
  readonly lower: number;
  readonly upper: number;
  /** Why two states would fork the network. Undefined if they fit. */
  trouble(lower: number, upper: number): Trouble | undefined;
}

export type Trouble =
  | { readonly kind: 'ahead'; readonly by: bigint; readonly unit: Counter['unit'] }
  /** An earlier restore has set the upper part back to before this position, so the events up to it are others now. */
  | { readonly kind: 'undone' }
  /** The upper part does not know this scope yet. */
  | { readonly kind: 'absent'; readonly scope: string }
  /** There are no positions to compare, and the lower state is not the earlier one. */
  | { readonly kind: 'later' }
  | { readonly kind: 'unread' }
  /** The upper part has pruned the events that follow this position. */
  | { readonly kind: 'pruned'; readonly by: bigint; readonly unit: Counter['unit'] }
  /** The lower part's database names other sources. */
  | { readonly kind: 'foreign'; readonly sources: readonly string[] }
  /** The upper part went back before this state, and nothing shows that the lower one followed, or did not have to. */
  | { readonly kind: 'unconfirmed' };

/** Whether a law between the roles of two parts is about these two. */
export const areCompared = (
  { withinNode }: Law,
  lower: Pick<Part, 'node' | 'reads'>,
  upper: Pick<Part, 'id' | 'node'>,
): boolean => withinNode !== true || (lower.node === upper.node && (lower.reads ?? upper.id) === upper.id);

/** All pairs of parts that the laws compare. */
export const linksOf = (parts: readonly Part[], laws: readonly Law[]): Link[] =>
  laws.flatMap((law) => {
    const sides = (side: 'lower' | 'upper') =>
      [...parts.entries()]
        .filter(([, { role }]) => role === law[side].role)
        .map(([index, part]) => {
          const { counter } = law[side];
          return { index, part, counter, positions: positionsOf(part, counter) };
        });
    const uppers = sides('upper');
    return sides('lower').flatMap((lower) =>
      uppers.flatMap((upper) => {
        if (!areCompared(law, lower.part, upper.part)) return [];
        const others = uppers.filter((each) => each !== upper);
        const trouble = comparing(lower, upper, { others, lineage: law.lineage });
        return trouble === undefined ? [] : [{ lower: lower.index, upper: upper.index, trouble }];
      }),
    );
  });

interface Side {
  readonly part: Part;
  /** The name of the counter in `positions`. */
  readonly counter: string;
  readonly positions: ReturnType<typeof positionsOf>;
}

type Positions = readonly (bigint | undefined)[];

/** Positions of two parts in one scope; for each state one, or undefined. */
interface Lane {
  readonly scope: string;
  readonly unit: Counter['unit'];
  readonly lower: Positions;
  readonly upper: Positions;
  /** Positions of the upper part that are lower than the one before: nobody has recorded the restore in between. */
  readonly drops: readonly { readonly at: number; readonly value: bigint }[];
}

/** What a law knows of the scopes that the upper part has left, or was moved to. */
interface Upgrades {
  /** The other parts with the role of the upper one. */
  readonly others: readonly Side[];
  readonly lineage: Law['lineage'];
}

/** Undefined if the two parts have nothing in common, such as members of different synchronizers. */
function comparing(one: Side, other: Side, upgrades: Upgrades): Link['trouble'] | undefined {
  const [lower, upper] = [one.part, other.part];
  const life = lifeIn(upper);
  const lanes = [...lanesOf(one, other), ...lanesSince(one, other, upgrades)];
  const isRead = ({ reading }: State) => reading?.status === 'known';
  const areRead = lower.states.every(isRead) && upper.states.every(isRead);
  if (areRead && lanes.length === 0) return undefined;
  const ownLife = lifeIn(lower);
  return (below, above) => {
    const [mine, theirs] = [lower.states[below], upper.states[above]];
    if (mine === undefined || theirs === undefined) throw new RangeError(`no state ${below} or ${above}`);
    if (readsAnotherSource(mine.reading, theirs.reading)) return findForeign(lower, mine, upgrades.others);
    if (!areRead && !(isRead(mine) && isRead(theirs))) {
      const reader = { ...one, life: ownLife };
      return (
        byTime(mine, theirs, life) ?? findPrunedByTime(mine, theirs) ?? findMissedRestore(reader, mine, theirs, life)
      );
    }
    for (const lane of lanes) {
      if (hasLeft(lane, upper, above) && upgrades.others.some((each) => servesNow(each, lane.scope))) continue;
      const past = { states: upper.states, life, counter: other.counter };
      const found =
        byPosition(lane, [below, mine], [above, theirs], past) ??
        findPruned(lane, below, findPruningBound(theirs.reading, other.counter, lane.scope), upgrades.others);
      if (found !== undefined) return found;
    }
    return undefined;
  };
}

type Indexed = readonly [index: number, state: State];

/** What the upper part has gone through. */
interface Past {
  readonly states: readonly State[];
  readonly life: Life;
  readonly counter: string;
}

function byPosition(lane: Lane, [below, mine]: Indexed, [above, theirs]: Indexed, past: Past): Trouble | undefined {
  const [value, limit] = [lane.lower[below], lane.upper[above]];
  if (value === undefined) return undefined;
  if (limit === undefined) return { kind: 'absent', scope: lane.scope };
  if (value > limit) return { kind: 'ahead', by: value - limit, unit: lane.unit };
  if (hasUndoneEvent(lane, value, [mine, theirs], past)) return { kind: 'undone' };
  const parting = past.life.parting(mine.at, theirs.at);
  if (parting !== undefined) {
    const common = positionAt(parting, lane, past);
    return common === undefined || common < value ? { kind: 'undone' } : undefined;
  }
  const [from, to] = [Math.min(mine.at, theirs.at), Math.max(mine.at, theirs.at)];
  const isUndone = lane.drops.some((drop) => {
    const isBetween = from < drop.at && drop.at < to;
    return isBetween && drop.value < value && past.life.parting(drop.at, to) === undefined;
  });
  return isUndone ? { kind: 'undone' } : undefined;
}

/** A reader that does not say in the config what it reads from may belong to another source of its node. */
function findForeign(reader: Part, { reading }: State, others: readonly Side[]): Trouble | undefined {
  const sources = asKnown(reading)?.readsFrom ?? [];
  const isNamed = (state: State) => sources.includes(asKnown(state.reading)?.identity ?? '');
  const hasSource = others.some(({ part }) => part.node === reader.node && part.states.some(isNamed));
  return reader.reads === undefined && hasSource ? undefined : { kind: 'foreign', sources };
}

/** A reader below the `bound` of its source can still continue with another source that survives and has its events. */
function findPruned(
  lane: Lane,
  below: number,
  bound: bigint | undefined,
  others: readonly Side[],
): Trouble | undefined {
  const value = lane.lower[below];
  if (value === undefined || bound === undefined || value >= bound) return undefined;
  const isServed = others.some((other) => {
    const otherBound = findPruningBound(other.part.states[0]?.reading, other.counter, lane.scope);
    return lane.scope !== '' && servesNow(other, lane.scope) && value >= (otherBound ?? value);
  });
  return isServed ? undefined : { kind: 'pruned', by: bound - value, unit: lane.unit };
}

/** A state without a position has no event from after its capture. */
function findPrunedByTime(lower: State, upper: State): Trouble | undefined {
  const bound = asKnown(upper.reading)?.servesFrom?.find(({ unit }) => unit === 'microseconds');
  if (bound === undefined) return undefined;
  const by = BigInt(bound.value) - BigInt(Math.ceil(lower.until ?? lower.at)) * 1000n;
  return by > 0n ? { kind: 'pruned', by, unit: bound.unit } : undefined;
}

/** A reader, with what it has gone through. */
interface Follower extends Side {
  readonly life: Life;
}

/** A reader keeps the events that a restore of its source has undone, also in later captures, until it goes back too. */
function findMissedRestore(reader: Follower, mine: State, theirs: State, sourceLife: Life): Trouble | undefined {
  if (mine.choice.kind === 'stay' && theirs.choice.kind === 'stay') return undefined;
  const { part, life } = reader;
  const laterRestores = (part.restored ?? []).flatMap(({ at }) =>
    at > mine.at ? life.listRestores(at).slice(0, 1) : [],
  );
  let isUnconfirmed = false;
  for (const turn of sourceLife.listRestores(theirs.at).filter(({ at }) => at <= (mine.until ?? mine.at))) {
    const follows = (own: Turn) => own.at > turn.from.at && own.from.at <= turn.from.at;
    const followed = life.listRestores(mine.at).filter(follows);
    const isCompared = (at: number) =>
      sourceLife.listRestores(at).includes(turn) && life.parting(mine.at, at) === undefined;
    if (followed.some(({ at }) => at >= turn.at) || part.fitted?.some(isCompared) === true) continue;
    if (hasPositionOutside(reader, mine, turn)) continue;
    if (laterRestores.some(follows)) return { kind: 'undone' };
    // The restores of one plan can be applied in any order.
    if (followed.length === 0) isUnconfirmed = true;
  }
  return isUnconfirmed && part.acceptsUnconfirmed !== true ? { kind: 'unconfirmed' } : undefined;
}

/** Whether the reader's newest events are from before what a restore has undone, or from after that restore. */
function hasPositionOutside({ counter }: Side, { reading }: State, { at, from }: Turn): boolean {
  const times = (asKnown(reading)?.counters ?? [])
    .filter(({ name, unit }) => name === counter && unit === 'microseconds')
    .map(({ value }) => Number(value) / 1000);
  return times.length > 0 && times.every((time) => time <= from.at || time > at);
}

/** An event gets its time before its commit, and by another clock. */
const EVENT_EARLY_MS = 60_000;

/**
 * A reader keeps undone events until it is restored itself, so a set that is captured meanwhile has them too. A position that
 * is a time shows this: it says when the upper part made the event.
 */
function hasUndoneEvent(lane: Lane, value: bigint, [mine, theirs]: readonly [State, State], past: Past): boolean {
  if (lane.unit !== 'microseconds') return false;
  const made = Math.min(Number(value) / 1000, mine.at);
  const left = past.life.leaving(made, theirs.at);
  if (left === undefined) return false;
  const common = positionAt(left, lane, past);
  // Much earlier times are not those of our clocks, and say nothing.
  return common === undefined ? made > left.at : value > common && made > left.at - EVENT_EARLY_MS;
}

/** How far the upper part was where its life branched. Undefined if that is not known. */
function positionAt({ set, position }: Branch, { upper, scope }: Lane, { states, counter }: Past): bigint | undefined {
  if (set !== undefined) return upper[indexOfSet(states, set)];
  const found = position?.find((each) => each.name === counter && (each.scope ?? '') === scope);
  return found && BigInt(found.value);
}

const indexOfSet = (states: readonly State[], set: string): number =>
  states.findIndex(({ choice }) => choice.kind === 'set' && choice.set === set);

const lifeIn = ({ states, restored = [] }: Part): Life =>
  lifeOf(restored, (set) => states[indexOfSet(states, set)]?.at);

function byTime(lower: State, upper: State, life: Life): Trouble | undefined {
  if (lower.snapshot !== undefined && lower.snapshot === upper.snapshot) return undefined;
  // A restore changes nothing between these two.
  if (lower.choice.kind === 'stay' && upper.choice.kind === 'stay') return undefined;
  if ([lower, upper].some(({ reading }) => reading?.status === 'unknown')) return { kind: 'unread' };
  const at = lower.until ?? lower.at;
  if (at > upper.at) return { kind: 'later' };
  return life.parting(at, upper.at) === undefined ? undefined : { kind: 'undone' };
}

const lanesOf = (lower: Side, upper: Side): Lane[] =>
  [...lower.positions].flatMap(([scope, { unit, values }]) => {
    const other = upper.positions.get(scope);
    if (other === undefined || other.unit !== unit) return [];
    return [{ scope, unit, lower: values, upper: other.values, drops: dropsIn(upper.part, other.values) }];
  });

/**
 * Scopes of an upgraded source that the upper part has in none of its states: it is lost, and was captured last before the
 * upgrade. Whoever has events from after it does not fit with these states.
 */
function lanesSince(lower: Side, upper: Side, { others, lineage }: Upgrades): Lane[] {
  if (lineage === undefined || upper.part.states[0]?.choice.kind === 'stay') return [];
  const known = new Set([...upper.positions.keys()].map(lineage));
  return [...lower.positions].flatMap(([scope, { unit, values }]) => {
    const isElsewhere = [upper, ...others].some(({ positions }) => positions.has(scope));
    if (isElsewhere || !known.has(lineage(scope))) return [];
    return [{ scope, unit, lower: values, upper: upper.part.states.map(() => undefined), drops: [] }];
  });
}

/** Whether the upper part had this scope before, and not any more in this state: it was upgraded in between. */
function hasLeft({ upper }: Lane, { states }: Part, above: number): boolean {
  const at = states[above]?.at ?? 0;
  return (
    upper[above] === undefined && upper.some((value, index) => value !== undefined && (states[index]?.at ?? at) < at)
  );
}

/** Whether a part survives that has this scope: then its own link decides. */
const servesNow = ({ part, positions }: Side, scope: string): boolean =>
  part.states[0]?.choice.kind === 'stay' && positions.get(scope)?.values[0] !== undefined;

/** A part's positions by scope. */
function positionsOf({ states }: Part, counter: string): Map<string, { unit: Counter['unit']; values: Positions }> {
  const found = new Map<string, { unit: Counter['unit']; values: (bigint | undefined)[] }>();
  for (const [index, { reading }] of states.entries()) {
    if (reading?.status !== 'known') continue;
    for (const { name, scope = '', unit, value } of reading.counters) {
      if (name !== counter) continue;
      const { values } = found.get(scope) ?? { values: Array.from(states, () => undefined) };
      values[index] = BigInt(value);
      found.set(scope, { unit, values });
    }
  }
  return found;
}

/** Within one branch of its life, the positions of a part only grow. */
function dropsIn(part: Part, values: Positions): Lane['drops'] {
  const life = lifeIn(part);
  const seen = part.states
    .flatMap(({ at }, index) => {
      const value = values[index];
      return value === undefined ? [] : [{ at, value }];
    })
    .toSorted((a, b) => a.at - b.at);
  return seen.filter(({ at, value }, index) => {
    const before = seen[index - 1];
    return before !== undefined && value < before.value && life.branchAt(before.at) === life.branchAt(at);
  });
}

const formatDistance = ({ by, unit }: { readonly by: bigint; readonly unit: Counter['unit'] }): string =>
  unit === 'microseconds' ? secondsText(by) : String(by);

const UNCONFIRMED =
  'no later restore or `restore check` of the reader is recorded (if it has run well since, add --accept unproven)';

/** Why one of two parts cannot have its state; `other`: the other part with its state. */
export function troubleText(trouble: Trouble, side: 'lower' | 'upper', other: string): string {
  const isLower = side === 'lower';
  switch (trouble.kind) {
    case 'ahead':
      return `it is ${formatDistance(trouble)} ${isLower ? 'ahead of' : 'behind'} ${other}`;
    case 'pruned':
      return isLower
        ? `it cannot catch up: it is ${formatDistance(trouble)} before the end of what was pruned in ${other}`
        : `it has pruned ${formatDistance(trouble)} past ${other}, which cannot catch up`;
    case 'foreign':
      return isLower
        ? `it belongs to ${trouble.sources.join(' or ')}, not to ${other}`
        : `${other} belongs to ${trouble.sources.join(' or ')}, not to it`;
    case 'unconfirmed':
      return isLower
        ? `it may have events that an earlier restore has undone in ${other}: ${UNCONFIRMED}`
        : `an earlier restore may have undone events in it that ${other} has: ${UNCONFIRMED}`;
    case 'undone':
      return isLower
        ? `it has events that an earlier restore has undone in ${other}`
        : `an earlier restore has undone events in it that ${other} has`;
    case 'absent':
      return isLower
        ? `it has events of ${trouble.scope}, which ${other} does not know yet`
        : `it does not know ${trouble.scope} yet, from which ${other} has events`;
    case 'later':
      return `it is ${isLower ? 'later' : 'earlier'} than ${other}, and no positions can be compared`;
    case 'unread':
      return `its position cannot be compared with that of ${other}`;
  }
}
