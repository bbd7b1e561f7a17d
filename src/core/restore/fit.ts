import { hasLeftGeneration } from '../sets/generations.ts';
import {
  type Counter,
  findLowestUnprunedPosition,
  formatMicrosAsSeconds,
  getReadingIfKnown,
  type Invariant,
  isOrderOnly,
  type Reading,
  readsAnotherSource,
} from '../sets/positions.ts';
import { getWeakQuorumSize } from '../sets/quorums.ts';
import type { PeerHelp } from './peer-help.ts';
import { type Branch, type BranchStart, buildTimeline, type EarlierRestore, type Timeline } from './timeline.ts';

/** What a restore does with a component: leave it as it is, restore it from a set, or recover it to a time. */
export type Choice =
  | { readonly kind: 'stay' }
  | { readonly kind: 'set'; readonly set: string }
  /** Point-in-time recovery. On RDS, `set` supplies the instance settings; a self-hosted server needs none. */
  | { readonly kind: 'time'; readonly at: string; readonly set?: string | undefined };

/** A candidate state of a component: its current one, the one in a set, or a point in time from its log. */
export interface State {
  readonly choice: Choice;
  /** When the position was read (`at`), and when the capture ended (`until`). Epoch milliseconds. */
  readonly at: number;
  readonly until?: number;
  /** Absent for a snapshot or a point in time, which can be read only after the restore. */
  readonly reading?: Reading | undefined;
  /** Digest of the snapshot reference. States that share a snapshot were captured at the same moment. */
  readonly snapshot?: string | undefined;
  /** For `stay`: its position is not ahead of the points in time that its sources are restored to. */
  readonly isBehindPoints?: boolean;
  readonly peerHelp?: PeerHelp | undefined;
  /** Why this state cannot be chosen, regardless of the other components. */
  readonly against?: string | undefined;
}

/** A component of any node in the network. */
export interface Part {
  /** `<node>/<component>`. */
  readonly id: string;
  readonly node: string;
  readonly role: string;
  /** The id of this component's only source. Default: every component that its role reads from. */
  readonly reads?: string | undefined;
  /** It finds its place in any state of its source, so no invariant ties it to that source. */
  readonly hasOwnRecords?: boolean | undefined;
  /** Possible states, the preferred one first. For a surviving component, the first is `stay`. */
  readonly states: readonly State[];
  /** Earlier restores of this part, also those that were undone. */
  readonly restored?: readonly EarlierRestore[];
  /** Times at which `restore check` found this component consistent with a source that had been rolled back. */
  readonly fitted?: readonly number[];
  /** The user accepts that there is no evidence of whether this component followed a rolled-back source. */
  readonly acceptsUnconfirmed?: boolean;
}

/** Two components that an invariant compares. Components and states are identified by index. */
export interface ReaderLink {
  /** Index of the reader, which must not be ahead of its source `upper`. */
  readonly lower: number;
  readonly upper: number;
  /** Given the indexes of a reader's and a source's state, returns why they would fork the network, if they would. */
  findConflict(lower: number, upper: number): StateConflict | undefined;
}

export type StateConflict =
  | { readonly kind: 'ahead'; readonly by: bigint; readonly unit: Counter['unit'] }
  /** The reader has events that an earlier restore of its source rolled back, so their histories differ. */
  | { readonly kind: 'undone' }
  /** The reader has a position in a scope (such as a synchronizer) in which its source has none yet. */
  | { readonly kind: 'absent'; readonly scope: string }
  /** No positions can be compared, and the reader was captured later than its source, so it may be ahead. */
  | { readonly kind: 'later' }
  | { readonly kind: 'unread' }
  /** The source has pruned events that the reader still needs. `by`: the size of that gap. */
  | { readonly kind: 'pruned'; readonly by: bigint; readonly unit: Counter['unit'] }
  /** The reader's database says that it reads from other sources, whose identities are in `sources`. */
  | { readonly kind: 'foreign'; readonly sources: readonly string[] }
  /** The source was rolled back earlier, with no evidence that the reader was rolled back too or was unaffected. */
  | { readonly kind: 'unconfirmed' };

/** Whether an invariant between the roles of two components applies to this particular pair. */
export const isPairCoveredByInvariant = (
  { withinNode }: Invariant,
  lower: Pick<Part, 'node' | 'reads' | 'hasOwnRecords'>,
  upper: Pick<Part, 'id' | 'node'>,
): boolean =>
  lower.hasOwnRecords !== true &&
  (withinNode !== true || (lower.node === upper.node && (lower.reads ?? upper.id) === upper.id));

/** Builds a link for each pair of components that an invariant compares. */
export const buildReaderSourceLinks = (parts: readonly Part[], invariants: readonly Invariant[]): ReaderLink[] =>
  invariants.flatMap((invariant) => {
    const listPartsOnInvariantSide = (side: 'lower' | 'upper') =>
      [...parts.entries()]
        .filter(([, { role }]) => role === invariant[side].role)
        .map(([index, part]) => {
          const { counter } = invariant[side];
          const timeline = buildPartTimeline(part);
          return { index, part, counter, timeline, positions: groupPositionsByScope(part, counter) };
        });
    const uppers = listPartsOnInvariantSide('upper');
    return listPartsOnInvariantSide('lower').flatMap((lower) => {
      const sources = uppers.flatMap((upper) => {
        if (!isPairCoveredByInvariant(invariant, lower.part, upper.part)) return [];
        const others = uppers.filter((each) => each !== upper);
        const upgrades = { others, lineage: invariant.lineage };
        const findConflict = createConflictFinder(lower, upper, upgrades, invariant.runningLead);
        return findConflict === undefined ? [] : [{ ...upper, findConflict }];
      });
      return sources.map((source) => ({
        lower: lower.index,
        upper: source.index,
        findConflict: invariant.withinNode === true ? source.findConflict : allowPeerHelp(source, sources),
      }));
    });
  });

type LinkedSource = Side & Pick<ReaderLink, 'findConflict'>;

/** The conflicts that end when a source has fetched its peers' events. */
const MISSING_EVENTS: ReadonlySet<StateConflict['kind']> = new Set([
  'ahead',
  'later',
  'unread',
  'undone',
  'unconfirmed',
]);

/** Drops a reader's conflicts with a source that catches up from peers which the reader fits. */
function allowPeerHelp(source: LinkedSource, all: readonly LinkedSource[]): ReaderLink['findConflict'] {
  const survivors = all.filter((other) => other !== source && isSurvivingPeer(other, source));

  return (readerIndex, sourceIndex) => {
    const conflict = source.findConflict(readerIndex, sourceIndex);
    const help = source.part.states[sourceIndex]?.peerHelp;
    if (conflict === undefined || help === undefined || !MISSING_EVENTS.has(conflict.kind)) return conflict;
    if (help === 'confirmed') return undefined;

    // One peer shows that the events exist. That an earlier restore has not undone them takes f + 1.
    const isAboutRestore = conflict.kind === 'undone' || conflict.kind === 'unconfirmed';
    const fitting = survivors.filter(({ findConflict }) => findConflict(readerIndex, 0) === undefined);
    const total = 1 + (getReadingIfKnown(fitting[0]?.part.states[0]?.reading)?.peers?.length ?? 0);
    return fitting.length >= (isAboutRestore ? getWeakQuorumSize(total) : 1) ? undefined : conflict;
  };
}

/** A source that has only snapshots names no scope. */
function isSurvivingPeer(other: Side, source: Side): boolean {
  const [current] = other.part.states;
  if (current?.against !== undefined || getReadingIfKnown(current?.reading)?.peers === undefined) return false;

  const scopes = source.positions.size === 0 ? other.positions.keys() : source.positions.keys();
  return [...scopes].some((scope) => isSurvivingSourceWithPositionInScope(other, scope));
}

interface Side {
  readonly part: Part;
  /** The name of the counter in `positions`. */
  readonly counter: string;
  readonly positions: ReturnType<typeof groupPositionsByScope>;
  readonly timeline: Timeline;
}

type Positions = readonly (bigint | undefined)[];

/** Positions of a reader (`lower`) and its source (`upper`) in one scope, such as a synchronizer, by state index. */
interface ScopePositions {
  readonly scope: string;
  readonly unit: Counter['unit'];
  readonly lower: Positions;
  readonly upper: Positions;
  /** The times and positions at which the source's position went backwards, which reveals an unrecorded restore. */
  readonly drops: readonly { readonly at: number; readonly value: bigint }[];
}

/** Context for comparing positions across an upgrade, after which the source counts in a new scope. */
interface Upgrades {
  /** The other components that have the same role as the source being compared. */
  readonly others: readonly Side[];
  readonly lineage: Invariant['lineage'];
}

/** Creates the conflict check for a pair. Undefined if they share no scope, as with different synchronizers. */
function createConflictFinder(
  readerSide: Side,
  sourceSide: Side,
  upgrades: Upgrades,
  runningLead: number | undefined,
): ReaderLink['findConflict'] | undefined {
  const lower = readerSide.part;
  const upper = sourceSide.part;
  const { timeline } = sourceSide;
  const scopes = [
    ...buildSharedScopePositions(readerSide, sourceSide),
    ...buildUpgradeScopePositions(readerSide, sourceSide, upgrades),
  ];
  const hasKnownReading = ({ reading }: State) => reading?.status === 'known' && !isOrderOnly(reading);
  const areRead = lower.states.every(hasKnownReading) && upper.states.every(hasKnownReading);
  if (areRead && scopes.length === 0) return undefined;
  return (readerIndex, sourceIndex) => {
    const readerState = lower.states[readerIndex];
    const sourceState = upper.states[sourceIndex];
    if (readerState === undefined || sourceState === undefined)
      throw new RangeError(`no state ${readerIndex} or ${sourceIndex}`);
    if (readsAnotherSource(readerState.reading, sourceState.reading))
      return findForeignSourceConflict(lower, readerState, upgrades.others);
    if (readerState.isBehindPoints === true && sourceState.choice.kind === 'time') return undefined;
    if (isHarmlessLead(runningLead, readerState, sourceState, scopes)) return undefined;
    // The set's receipts prove the order, also where one backup of a server has both.
    if (isOrderOnly(readerState.reading) && areFromOneSet(readerState, sourceState)) return undefined;
    if (!areRead && !(hasKnownReading(readerState) && hasKnownReading(sourceState))) {
      return (
        findConflictByCaptureTime(readerState, sourceState, timeline) ??
        findPruningConflictByTime(readerState, sourceState) ??
        findConflictFromEarlierSourceRestore(readerSide, readerState, sourceState, timeline)
      );
    }
    for (const scopePositions of scopes) {
      if (haveBothLeftGeneration(scopePositions.scope, readerState, sourceState)) continue;
      if (
        hasSourceUpgradedOutOfScope(scopePositions, upper, sourceIndex) &&
        upgrades.others.some((each) => isSurvivingSourceWithPositionInScope(each, scopePositions.scope))
      )
        continue;
      const found =
        findPositionConflict(scopePositions, [readerIndex, readerState], [sourceIndex, sourceState], sourceSide) ??
        findPruningConflict(
          scopePositions,
          readerIndex,
          findLowestUnprunedPosition(sourceState.reading, sourceSide.counter, scopePositions.scope),
          upgrades.others,
        );
      if (found !== undefined) return found;
    }
    return undefined;
  };
}

/**
 * Whether a reader that may lead its source does so by little: two points in time, which are chosen together, or two
 * databases as they are now.
 */
function isHarmlessLead(
  lead: number | undefined,
  reader: State,
  source: State,
  scopes: readonly ScopePositions[],
): boolean {
  if (lead === undefined) return false;
  if (reader.choice.kind !== source.choice.kind || reader.choice.kind === 'set') return false;
  if (reader.choice.kind === 'time') return reader.at > source.at;

  return scopes.some(({ lower: [value], upper: [limit] }) => {
    return value !== undefined && limit !== undefined && value > limit && value - limit <= BigInt(lead);
  });
}

/** A participant keeps its last position in an ended generation, of which the successor knows nothing. */
const haveBothLeftGeneration = (scope: string, reader: State, source: State): boolean =>
  hasLeftGeneration(reader.reading, scope) && hasLeftGeneration(source.reading, scope);

const areFromOneSet = ({ choice: one }: State, { choice: other }: State): boolean =>
  one.kind === 'set' && other.kind === 'set' && one.set === other.set;

type Indexed = readonly [index: number, state: State];

function findPositionConflict(
  scopePositions: ScopePositions,
  [readerIndex, readerState]: Indexed,
  [sourceIndex, sourceState]: Indexed,
  source: Side,
): StateConflict | undefined {
  const value = scopePositions.lower[readerIndex];
  const limit = scopePositions.upper[sourceIndex];
  if (value === undefined) return undefined;
  if (limit === undefined) return { kind: 'absent', scope: scopePositions.scope };
  if (value > limit) return { kind: 'ahead', by: value - limit, unit: scopePositions.unit };
  if (hasReaderEventUndoneAtSource(scopePositions, value, [readerState, sourceState], source))
    return { kind: 'undone' };
  const divergence = source.timeline.findDivergence(readerState.at, sourceState.at);
  if (divergence !== undefined) {
    const common = findSourcePositionAtBranch(divergence, scopePositions, source);
    return common === undefined || common < value ? { kind: 'undone' } : undefined;
  }
  const from = Math.min(readerState.at, sourceState.at);
  const to = Math.max(readerState.at, sourceState.at);
  const isUndone = scopePositions.drops.some((drop) => {
    const isBetween = from < drop.at && drop.at < to;
    return isBetween && drop.value < value && source.timeline.findDivergence(drop.at, to) === undefined;
  });
  return isUndone ? { kind: 'undone' } : undefined;
}

/**
 * Reports a conflict for a reader whose database names another source than the compared one. There is none if the
 * config declares no source for the reader (`reads`), and the named source is another component of the same node.
 */
function findForeignSourceConflict(
  reader: Part,
  { reading }: State,
  otherSources: readonly Side[],
): StateConflict | undefined {
  const sources = getReadingIfKnown(reading)?.readsFrom ?? [];
  const isIdentityAmongReaderSources = (state: State) =>
    sources.includes(getReadingIfKnown(state.reading)?.identity ?? '');
  const hasSource = otherSources.some(
    ({ part }) => part.node === reader.node && part.states.some(isIdentityAmongReaderSources),
  );
  return reader.reads === undefined && hasSource ? undefined : { kind: 'foreign', sources };
}

/** Reports a reader whose next events were pruned by its source, unless another surviving source still has them. */
function findPruningConflict(
  scopePositions: ScopePositions,
  readerStateIndex: number,
  lowestUnprunedPosition: bigint | undefined,
  otherSources: readonly Side[],
): StateConflict | undefined {
  const value = scopePositions.lower[readerStateIndex];
  if (value === undefined || lowestUnprunedPosition === undefined || value >= lowestUnprunedPosition) return undefined;
  const isServed = otherSources.some((other) => {
    const otherBound = findLowestUnprunedPosition(other.part.states[0]?.reading, other.counter, scopePositions.scope);
    return (
      scopePositions.scope !== '' &&
      isSurvivingSourceWithPositionInScope(other, scopePositions.scope) &&
      value >= (otherBound ?? value)
    );
  });
  return isServed ? undefined : { kind: 'pruned', by: lowestUnprunedPosition - value, unit: scopePositions.unit };
}

/** Checks pruning for a state without a position, whose capture time is an upper bound for its newest event. */
function findPruningConflictByTime(readerState: State, sourceState: State): StateConflict | undefined {
  const bound = getReadingIfKnown(sourceState.reading)?.servesFrom?.find(({ unit }) => unit === 'microseconds');
  if (bound === undefined) return undefined;
  const by = BigInt(bound.value) - BigInt(Math.ceil(readerState.until ?? readerState.at)) * 1000n;
  return by > 0n ? { kind: 'pruned', by, unit: bound.unit } : undefined;
}

/** Reports a reader that may still hold events undone by a restore of its source, as it was not rolled back too. */
function findConflictFromEarlierSourceRestore(
  reader: Side,
  readerState: State,
  sourceState: State,
  sourceTimeline: Timeline,
): StateConflict | undefined {
  if (readerState.choice.kind === 'stay' && sourceState.choice.kind === 'stay') return undefined;
  const { part, timeline } = reader;
  const laterRestores = (part.restored ?? []).flatMap(({ at }) =>
    at > readerState.at ? timeline.listRestores(at).slice(0, 1) : [],
  );
  let isUnconfirmed = false;
  for (const sourceRestore of sourceTimeline
    .listRestores(sourceState.at)
    .filter(({ at }) => at <= (readerState.until ?? readerState.at))) {
    const rollsBackWithSourceRestore = (readerRestore: BranchStart) =>
      readerRestore.at > sourceRestore.from.at && readerRestore.from.at <= sourceRestore.from.at;
    const followed = timeline.listRestores(readerState.at).filter(rollsBackWithSourceRestore);
    const isConsistencyCheckAfterSourceRestore = (checkedAtMs: number) =>
      sourceTimeline.listRestores(checkedAtMs).includes(sourceRestore) &&
      timeline.findDivergence(readerState.at, checkedAtMs) === undefined;
    if (
      followed.some(({ at }) => at >= sourceRestore.at) ||
      part.fitted?.some(isConsistencyCheckAfterSourceRestore) === true
    )
      continue;
    if (isOutsideUndoneRange(reader, readerState, sourceRestore)) continue;
    if (laterRestores.some(rollsBackWithSourceRestore)) return { kind: 'undone' };
    // A reader that was rolled back before its source counts too: one plan's restores can run in any order.
    if (followed.length === 0) isUnconfirmed = true;
  }
  return isUnconfirmed && part.acceptsUnconfirmed !== true ? { kind: 'unconfirmed' } : undefined;
}

/** Whether the reader's newest events are from before what a restore has undone, or from after that restore. */
function isOutsideUndoneRange({ counter }: Side, { reading }: State, { at, from }: BranchStart): boolean {
  const times = (getReadingIfKnown(reading)?.counters ?? [])
    .filter(({ name, unit }) => name === counter && unit === 'microseconds')
    .map(({ value }) => Number(value) / 1000);
  return times.length > 0 && times.every((time) => time <= from.at || time > at);
}

/** Tolerance for event timestamps, which are assigned before the commit and by a different clock. */
const EVENT_EARLY_MS = 60_000;

/**
 * Whether the reader has an event that a restore of its source undid. It keeps such events, also in new sets, until it
 * is restored itself. Only timestamp positions reveal this, because they show when the source created the event.
 */
function hasReaderEventUndoneAtSource(
  scopePositions: ScopePositions,
  readerPosition: bigint,
  [readerState, sourceState]: readonly [State, State],
  source: Side,
): boolean {
  if (scopePositions.unit !== 'microseconds') return false;
  const eventTime = Math.min(Number(readerPosition) / 1000, readerState.at);
  const branchExit = source.timeline.findBranchExit(eventTime, sourceState.at);
  if (branchExit === undefined) return false;
  const common = findSourcePositionAtBranch(branchExit, scopePositions, source);
  // A timestamp long before the branch point cannot come from our clocks, so it does not show an undone event.
  return common === undefined
    ? eventTime > branchExit.at
    : readerPosition > common && eventTime > branchExit.at - EVENT_EARLY_MS;
}

/** Returns the source's position at the point that a restore rolled it back to, or undefined if it is unknown. */
function findSourcePositionAtBranch(
  { set, position }: Branch,
  { upper, scope }: ScopePositions,
  { part, counter }: Side,
): bigint | undefined {
  if (set !== undefined) return upper[findStateIndexOfSet(part.states, set)];
  const found = position?.find((each) => each.name === counter && (each.scope ?? '') === scope);
  return found && BigInt(found.value);
}

const findStateIndexOfSet = (states: readonly State[], set: string): number =>
  states.findIndex(({ choice }) => choice.kind === 'set' && choice.set === set);

const buildPartTimeline = ({ states, restored = [] }: Part): Timeline =>
  buildTimeline(restored, (set) => states[findStateIndexOfSet(states, set)]?.at);

function findConflictByCaptureTime(
  readerState: State,
  sourceState: State,
  timeline: Timeline,
): StateConflict | undefined {
  if (readerState.snapshot !== undefined && readerState.snapshot === sourceState.snapshot) return undefined;
  // If neither component is restored, the restore cannot make them inconsistent.
  if (readerState.choice.kind === 'stay' && sourceState.choice.kind === 'stay') return undefined;
  if ([readerState, sourceState].some(({ reading }) => reading?.status === 'unknown')) return { kind: 'unread' };
  const at = readerState.until ?? readerState.at;
  if (at > sourceState.at) return { kind: 'later' };
  return timeline.findDivergence(at, sourceState.at) === undefined ? undefined : { kind: 'undone' };
}

const buildSharedScopePositions = (readerSide: Side, sourceSide: Side): ScopePositions[] =>
  [...readerSide.positions].flatMap(([scope, { unit, values }]) => {
    const other = sourceSide.positions.get(scope);
    if (other === undefined || other.unit !== unit) return [];
    return [{ scope, unit, lower: values, upper: other.values, drops: findPositionDrops(sourceSide, other.values) }];
  });

/**
 * Builds positions for the scopes (such as synchronizers) that an upgrade created after a lost source's last capture.
 * The source has no position in them, so a reader with events from after the upgrade conflicts with all its states.
 */
function buildUpgradeScopePositions(
  readerSide: Side,
  sourceSide: Side,
  { others, lineage }: Upgrades,
): ScopePositions[] {
  if (lineage === undefined || sourceSide.part.states[0]?.choice.kind === 'stay') return [];
  const known = new Set([...sourceSide.positions.keys()].map(lineage));
  return [...readerSide.positions].flatMap(([scope, { unit, values }]) => {
    const isElsewhere = [sourceSide, ...others].some(({ positions }) => positions.has(scope));
    if (isElsewhere || !known.has(lineage(scope))) return [];
    return [{ scope, unit, lower: values, upper: sourceSide.part.states.map(() => undefined), drops: [] }];
  });
}

/** Whether the source had this scope earlier but not in the given state, which means that it was upgraded. */
function hasSourceUpgradedOutOfScope({ upper }: ScopePositions, { states }: Part, sourceStateIndex: number): boolean {
  const at = states[sourceStateIndex]?.at ?? 0;
  return (
    upper[sourceStateIndex] === undefined &&
    upper.some((value, index) => value !== undefined && (states[index]?.at ?? at) < at)
  );
}

/** Whether a source was not lost and has a position in this scope now. It gets its own comparison with the reader. */
const isSurvivingSourceWithPositionInScope = ({ part, positions }: Side, scope: string): boolean =>
  part.states[0]?.choice.kind === 'stay' && positions.get(scope)?.values[0] !== undefined;

/** Groups the values of one counter by scope, such as a synchronizer, with one entry for each state of the part. */
function groupPositionsByScope(
  { states }: Part,
  counterName: string,
): Map<string, { unit: Counter['unit']; values: Positions }> {
  const found = new Map<string, { unit: Counter['unit']; values: (bigint | undefined)[] }>();
  for (const [index, { reading }] of states.entries()) {
    if (reading?.status !== 'known') continue;
    for (const { name, scope = '', unit, value } of reading.counters) {
      if (name !== counterName) continue;
      const { values } = found.get(scope) ?? { values: Array.from(states, () => undefined) };
      values[index] = BigInt(value);
      found.set(scope, { unit, values });
    }
  }
  return found;
}

/** Finds positions that decreased within one branch of the timeline, where they should only grow. */
function findPositionDrops({ part, timeline }: Side, positionsByState: Positions): ScopePositions['drops'] {
  const seen = part.states
    .flatMap(({ at }, index) => {
      const value = positionsByState[index];
      return value === undefined ? [] : [{ at, value }];
    })
    .toSorted((a, b) => a.at - b.at);
  return seen.filter(({ at, value }, index) => {
    const before = seen[index - 1];
    return (
      before !== undefined && value < before.value && timeline.getBranchIndex(before.at) === timeline.getBranchIndex(at)
    );
  });
}

const formatPositionDifference = ({ by, unit }: { readonly by: bigint; readonly unit: Counter['unit'] }): string =>
  unit === 'microseconds' ? formatMicrosAsSeconds(by) : String(by);

const UNCONFIRMED =
  'no later restore or `restore check` of the reader is recorded (if it has run well since, add --accept unproven)';

/** Explains a conflict as seen by the reader (`lower`) or the source (`upper`), naming the other one's state. */
export function describeStateConflict(
  conflict: StateConflict,
  side: 'lower' | 'upper',
  otherStateDescription: string,
): string {
  const isLower = side === 'lower';
  switch (conflict.kind) {
    case 'ahead':
      return `it is ${formatPositionDifference(conflict)} ${isLower ? 'ahead of' : 'behind'} ${otherStateDescription}`;
    case 'pruned':
      return isLower
        ? `it cannot catch up: it is ${formatPositionDifference(conflict)} before the end of what was pruned in ${otherStateDescription}`
        : `it has pruned ${formatPositionDifference(conflict)} past ${otherStateDescription}, which cannot catch up`;
    case 'foreign':
      return isLower
        ? `it belongs to ${conflict.sources.join(' or ')}, not to ${otherStateDescription}`
        : `${otherStateDescription} belongs to ${conflict.sources.join(' or ')}, not to it`;
    case 'unconfirmed':
      return isLower
        ? `it may have events that an earlier restore has undone in ${otherStateDescription}: ${UNCONFIRMED}`
        : `an earlier restore may have undone events in it that ${otherStateDescription} has: ${UNCONFIRMED}`;
    case 'undone':
      return isLower
        ? `it has events that an earlier restore has undone in ${otherStateDescription}`
        : `an earlier restore has undone events in it that ${otherStateDescription} has`;
    case 'absent':
      return isLower
        ? `it has events of ${conflict.scope}, which ${otherStateDescription} does not know yet`
        : `it does not know ${conflict.scope} yet, from which ${otherStateDescription} has events`;
    case 'later':
      return `it is ${isLower ? 'later' : 'earlier'} than ${otherStateDescription}, and no positions can be compared`;
    case 'unread':
      return `its position cannot be compared with that of ${otherStateDescription}`;
  }
}
