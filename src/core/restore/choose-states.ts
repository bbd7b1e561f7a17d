import type { Law } from '../sets/positions.ts';
import { type Choice, type Link, linksOf, type Part, troubleText } from './fit.ts';
import { withReaders } from './network-plan.ts';

/** What was decided for a part. */
export interface Decision {
  readonly part: Part;
  /** `repair`: no state of it fits, so it must come back in another way. */
  readonly choice: Choice | { readonly kind: 'repair' };
  /** Every state that would have been preferred, and why it was not chosen. */
  readonly rejected: readonly Rejected[];
}

export interface Rejected {
  readonly choice: Choice;
  readonly why: string;
}

export interface Decided {
  /** Whether every part has a state. */
  readonly fits: boolean;
  /** In the order of the parts. */
  readonly decisions: readonly Decision[];
}

/**
 * Chooses a state for every part so that no two of them violate a law: the preferred ones for sources, then for their
 * readers. A part that survives stays as it is, unless something that it reads from is lost.
 *
 * If there is no such choice, as few parts as possible get a repair, by `repairedFirst`: roles from the cheapest repair
 * on. Other roles come last.
 */
export function chooseStates(
  parts: readonly Part[],
  laws: readonly Law[],
  repairedFirst: readonly string[] = [],
): Decided {
  const links = linksOf(parts, laws);
  const order = sourcesFirst(parts, links);
  const all = openStates(parts, links, order);
  const whole = solve(all, links, order);
  if (whole !== undefined) return { fits: true, decisions: decisionsOf(parts, links, whole) };
  const rank = (index: number): number => {
    const at = repairedFirst.indexOf(parts[index]?.role ?? '');
    return at === -1 ? repairedFirst.length : at;
  };
  // Take the parts in again, one by one, as long as they fit. Who comes late is left out.
  let open: Board = parts.map(() => undefined);
  let found: Board = open;
  for (const index of order.toSorted((a, b) => rank(b) - rank(a))) {
    const more = open.with(index, all[index]);
    const solved = solve(more, links, order);
    if (solved !== undefined) [open, found] = [more, solved];
  }
  return { fits: false, decisions: decisionsOf(parts, links, found) };
}

/**
 * Those of the `unread` surviving parts whose position decides. That of a part does not if it goes back in any case: what it
 * reads from, directly or not, comes back to an earlier state that has no position to compare.
 */
export function missedPositions(
  decisions: readonly Decision[],
  laws: readonly Law[],
  unread: ReadonlySet<string>,
): string[] {
  const parts = decisions.map(({ part }) => part);
  const unplaced = decisions.filter(({ part, choice }) => {
    const state = part.states.find((each) => each.choice === choice);
    return !unread.has(part.id) && state !== undefined && choice.kind !== 'stay' && state.reading === undefined;
  });
  const goingBack = withReaders(parts, laws, new Set(unplaced.map(({ part }) => part.id)));
  return [...unread].filter((id) => !goingBack.has(id));
}

/** For each part the states that are still possible; undefined: the part is left out. */
type Board = readonly (readonly number[] | undefined)[];

/** Parts that others read from come first. */
function sourcesFirst(parts: readonly Part[], links: readonly Link[]): readonly number[] {
  const depths = new Map<number, number>();
  const depth = (index: number): number => {
    const known = depths.get(index);
    if (known !== undefined) return known;
    const sources = links.filter(({ lower }) => lower === index).map(({ upper }) => depth(upper) + 1);
    depths.set(index, Math.max(0, ...sources));
    return depths.get(index) ?? 0;
  };
  return [...parts.keys()].toSorted((a, b) => depth(a) - depth(b));
}

/** The states that nothing speaks against. If no source of a surviving part is lost, only its present one. */
function openStates(parts: readonly Part[], links: readonly Link[], order: readonly number[]): Board {
  const unsteady = new Set<number>();
  const open: number[][] = parts.map(() => []);
  for (const index of order) {
    const states = parts[index]?.states ?? [];
    const survives = states[0]?.choice.kind === 'stay' && states[0].against === undefined;
    const followsLost = links.some(({ lower, upper }) => lower === index && unsteady.has(upper));
    if (!survives || followsLost) unsteady.add(index);
    open[index] = survives && !followsLost ? [0] : [...states.keys()].filter((at) => states[at]?.against === undefined);
  }
  return open;
}

/** One state for each part that is not left out. Undefined if there is no such choice. */
function solve(board: Board, links: readonly Link[], order: readonly number[], changed?: number): Board | undefined {
  const open = narrowed(board, links, changed);
  if (open === undefined) return undefined;
  const next = order.find((index) => (open[index]?.length ?? 0) > 1);
  if (next === undefined) return open;
  for (const state of open[next] ?? []) {
    const solved = solve(open.with(next, [state]), links, order, next);
    if (solved !== undefined) return solved;
  }
  return undefined;
}

/**
 * Removes each state that fits with no state of another part, until nothing changes. Undefined if a part has none left.
 * Where the links form a tree, as around one sequencer, `solve` then needs no second try.
 */
function narrowed(board: Board, links: readonly Link[], changed?: number): Board | undefined {
  if (board.some((states) => states?.length === 0)) return undefined;
  const open = [...board];
  const waiting = new Set(changed === undefined ? open.keys() : [changed]);
  for (const source of waiting) {
    waiting.delete(source);
    for (const { lower, upper, trouble } of links) {
      if (lower !== source && upper !== source) continue;
      const target = lower === source ? upper : lower;
      const [states, others] = [open[target], open[source]];
      if (states === undefined || others === undefined) continue;
      const kept = fitting(states, others, (state, other) => {
        return (target === lower ? trouble(state, other) : trouble(other, state)) === undefined;
      });
      if (kept.length === 0) return undefined;
      if (kept.length === states.length) continue;
      open[target] = kept;
      waiting.add(target);
    }
  }
  return open;
}

/** The states that fit with at least one of `others`. */
function fitting(
  states: readonly number[],
  others: readonly number[],
  fits: (state: number, other: number) => boolean,
): number[] {
  // Neighbouring states mostly fit with the same one, so each search begins where the last one ended.
  let last = 0;
  return states.filter((state) => {
    for (let tried = 0; tried < others.length; tried += 1) {
      const at = (last + tried) % others.length;
      if (!fits(state, others[at] ?? 0)) continue;
      last = at;
      return true;
    }
    return false;
  });
}

function decisionsOf(parts: readonly Part[], links: readonly Link[], board: Board): Decision[] {
  const chosen = board.map((states) => states?.[0]);
  return parts.map((part, index) => {
    const at = chosen[index];
    const preferred = at === undefined ? part.states : part.states.slice(0, at);
    const rejected = preferred.map(({ choice, against }, state) => ({
      choice,
      why: against ?? whyNot(index, state, { parts, links, chosen }),
    }));
    return { part, choice: part.states[at ?? -1]?.choice ?? { kind: 'repair' }, rejected };
  });
}

interface Chosen {
  readonly parts: readonly Part[];
  readonly links: readonly Link[];
  readonly chosen: readonly (number | undefined)[];
}

/** Why a state does not fit with what was chosen for the others. */
function whyNot(index: number, state: number, { parts, links, chosen }: Chosen): string {
  for (const { lower, upper, trouble } of links) {
    if (lower !== index && upper !== index) continue;
    const [side, other] = lower === index ? (['lower', upper] as const) : (['upper', lower] as const);
    const at = chosen[other];
    if (at === undefined) continue;
    const found = side === 'lower' ? trouble(state, at) : trouble(at, state);
    const choice = parts[other]?.states[at]?.choice;
    if (found === undefined || choice === undefined) continue;
    return troubleText(found, side, `${parts[other]?.id} ${choiceText(choice)}`);
  }
  return 'with it, another component would have no state that fits';
}

export function choiceText(choice: Choice): string {
  if (choice.kind === 'stay') return 'as it is';
  return choice.kind === 'time' ? `at ${choice.at}` : `of ${choice.set}`;
}
