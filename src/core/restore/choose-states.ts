import type { Invariant } from '../sets/positions.ts';
import { buildReaderSourceLinks, type Choice, describeStateConflict, type Part, type ReaderLink } from './fit.ts';
import { addTransitiveReaders } from './network-plan.ts';

/** The state that was chosen for one component. */
export interface Decision {
  readonly part: Part;
  /** `repair`: none of the component's states fits, so it must be recovered in another way. */
  readonly choice: Choice | { readonly kind: 'repair' };
  /** Every state that would have been preferred, and why it was not chosen. */
  readonly rejected: readonly Rejected[];
}

export interface Rejected {
  readonly choice: Choice;
  readonly why: string;
}

export interface Decided {
  /** Whether a consistent state was found for every component, so that none needs a repair. */
  readonly fits: boolean;
  /** One decision for each component, in the order of the input `parts`. */
  readonly decisions: readonly Decision[];
}

/**
 * Chooses a state for every component so that no two violate an invariant, giving priority to sources over their
 * readers. A surviving component stays as it is, unless one of its sources is lost.
 *
 * If there is no solution, as few components as possible are marked for repair. `repairedFirst` lists roles from the
 * cheapest repair on; other roles are repaired last.
 */
export function chooseConsistentRestoreStates(
  parts: readonly Part[],
  invariants: readonly Invariant[],
  repairedFirst: readonly string[] = [],
): Decided {
  const links = buildReaderSourceLinks(parts, invariants);
  const sourcesFirstPartIndexes = orderSourcesFirst(parts, links);
  const all = listCandidateStates(parts, links, sourcesFirstPartIndexes);
  const solution = findConsistentStates(all, links, sourcesFirstPartIndexes);
  if (solution !== undefined) return { fits: true, decisions: buildDecisions(parts, links, solution) };
  const getRepairRank = (partIndex: number): number => {
    const at = repairedFirst.indexOf(parts[partIndex]?.role ?? '');
    return at === -1 ? repairedFirst.length : at;
  };
  // Add the components back one by one, costliest repair first, and skip each one that does not fit.
  let open: CandidateStates = parts.map(() => undefined);
  let found: CandidateStates = open;
  for (const index of sourcesFirstPartIndexes.toSorted((a, b) => getRepairRank(b) - getRepairRank(a))) {
    const more = open.with(index, all[index]);
    const solved = findConsistentStates(more, links, sourcesFirstPartIndexes);
    if (solved !== undefined) [open, found] = [more, solved];
  }
  return { fits: false, decisions: buildDecisions(parts, links, found) };
}

/**
 * Lists the `unread` surviving components whose position is needed for the decision. It is not needed for one that is
 * rolled back anyway, because a direct or indirect source is restored to a state with no position to compare.
 */
export function listUnreadPartsNeededForDecision(
  decisions: readonly Decision[],
  invariants: readonly Invariant[],
  unread: ReadonlySet<string>,
): string[] {
  const parts = decisions.map(({ part }) => part);
  const withoutPosition = decisions.filter(({ part, choice }) => {
    const state = part.states.find((each) => each.choice === choice);
    return !unread.has(part.id) && state !== undefined && choice.kind !== 'stay' && state.reading === undefined;
  });
  const rolledBack = addTransitiveReaders(parts, invariants, new Set(withoutPosition.map(({ part }) => part.id)));
  return [...unread].filter((id) => !rolledBack.has(id));
}

/** For each component, the indexes of its states that are still possible. Undefined: the search excludes it. */
type CandidateStates = readonly (readonly number[] | undefined)[];

/** Returns the indexes of the components, sorted so that each source comes before the components that read it. */
function orderSourcesFirst(parts: readonly Part[], links: readonly ReaderLink[]): readonly number[] {
  const depths = new Map<number, number>();
  const getSourceChainDepth = (partIndex: number): number => {
    const known = depths.get(partIndex);
    if (known !== undefined) return known;
    const sources = links.filter(({ lower }) => lower === partIndex).map(({ upper }) => getSourceChainDepth(upper) + 1);
    depths.set(partIndex, Math.max(0, ...sources));
    return depths.get(partIndex) ?? 0;
  };
  return [...parts.keys()].toSorted((a, b) => getSourceChainDepth(a) - getSourceChainDepth(b));
}

/** Lists each component's eligible states. A surviving component with no lost source keeps only its current one. */
function listCandidateStates(
  parts: readonly Part[],
  links: readonly ReaderLink[],
  sourcesFirstPartIndexes: readonly number[],
): CandidateStates {
  const affectedByLoss = new Set<number>();
  const open: number[][] = parts.map(() => []);
  for (const index of sourcesFirstPartIndexes) {
    const states = parts[index]?.states ?? [];
    const survives = states[0]?.choice.kind === 'stay' && states[0].against === undefined;
    const followsLost = links.some(({ lower, upper }) => lower === index && affectedByLoss.has(upper));
    if (!survives || followsLost) affectedByLoss.add(index);
    open[index] = survives && !followsLost ? [0] : [...states.keys()].filter((at) => states[at]?.against === undefined);
  }
  return open;
}

/** Picks one conflict-free state for each included component by backtracking. Undefined if that is impossible. */
function findConsistentStates(
  candidates: CandidateStates,
  links: readonly ReaderLink[],
  sourcesFirstPartIndexes: readonly number[],
  changedPartIndex?: number,
): CandidateStates | undefined {
  const open = propagateConstraints(candidates, links, changedPartIndex);
  if (open === undefined) return undefined;
  const next = sourcesFirstPartIndexes.find((index) => (open[index]?.length ?? 0) > 1);
  if (next === undefined) return open;
  for (const state of open[next] ?? []) {
    const solved = findConsistentStates(open.with(next, [state]), links, sourcesFirstPartIndexes, next);
    if (solved !== undefined) return solved;
  }
  return undefined;
}

/**
 * Removes each state that fits with no state of another part, until nothing changes. Undefined if a part has none left.
 * Where the links form a tree, as around one sequencer, the search needs no backtracking.
 */
function propagateConstraints(
  candidates: CandidateStates,
  links: readonly ReaderLink[],
  changedPartIndex?: number,
): CandidateStates | undefined {
  if (candidates.some((states) => states?.length === 0)) return undefined;
  const open = [...candidates];
  const waiting = new Set(changedPartIndex === undefined ? open.keys() : [changedPartIndex]);
  for (const source of waiting) {
    waiting.delete(source);
    for (const { lower, upper, findConflict } of links) {
      if (lower !== source && upper !== source) continue;
      const target = lower === source ? upper : lower;
      const states = open[target];
      const others = open[source];
      if (states === undefined || others === undefined) continue;
      const kept = filterCompatibleStates(states, others, (state, other) => {
        return (target === lower ? findConflict(state, other) : findConflict(other, state)) === undefined;
      });
      if (kept.length === 0) return undefined;
      if (kept.length === states.length) continue;
      open[target] = kept;
      waiting.add(target);
    }
  }
  return open;
}

/** Keeps the states of one component that are compatible with at least one state of the other component. */
function filterCompatibleStates(
  stateIndexes: readonly number[],
  otherPartStateIndexes: readonly number[],
  areCompatible: (state: number, other: number) => boolean,
): number[] {
  // Adjacent states are usually compatible with the same other state, so each search starts at the last match.
  let last = 0;
  return stateIndexes.filter((state) => {
    for (let tried = 0; tried < otherPartStateIndexes.length; tried += 1) {
      const at = (last + tried) % otherPartStateIndexes.length;
      if (!areCompatible(state, otherPartStateIndexes[at] ?? 0)) continue;
      last = at;
      return true;
    }
    return false;
  });
}

function buildDecisions(parts: readonly Part[], links: readonly ReaderLink[], candidates: CandidateStates): Decision[] {
  const chosen = candidates.map((states) => states?.[0]);
  return parts.map((part, index) => {
    const at = chosen[index];
    const preferred = at === undefined ? part.states : part.states.slice(0, at);
    const rejected = preferred.map(({ choice, against }, state) => ({
      choice,
      why: against ?? explainRejectedState(index, state, { parts, links, chosen }),
    }));
    return { part, choice: part.states[at ?? -1]?.choice ?? { kind: 'repair' }, rejected };
  });
}

interface Chosen {
  readonly parts: readonly Part[];
  readonly links: readonly ReaderLink[];
  readonly chosen: readonly (number | undefined)[];
}

/** Why a state does not fit with what was chosen for the others. */
function explainRejectedState(partIndex: number, stateIndex: number, { parts, links, chosen }: Chosen): string {
  for (const { lower, upper, findConflict } of links) {
    if (lower !== partIndex && upper !== partIndex) continue;
    const [side, other] = lower === partIndex ? (['lower', upper] as const) : (['upper', lower] as const);
    const at = chosen[other];
    if (at === undefined) continue;
    const found = side === 'lower' ? findConflict(stateIndex, at) : findConflict(at, stateIndex);
    const choice = parts[other]?.states[at]?.choice;
    if (found === undefined || choice === undefined) continue;
    return describeStateConflict(found, side, `${parts[other]?.id} ${describeChoice(choice)}`);
  }
  return 'with it, another component would have no consistent backup or state';
}

export function describeChoice(choice: Choice): string {
  if (choice.kind === 'stay') return 'as it is';
  return choice.kind === 'time' ? `at ${choice.at}` : `of ${choice.set}`;
}
