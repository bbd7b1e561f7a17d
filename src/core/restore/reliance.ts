/** A plan reads only some of a node's backups. These functions say which others could change what it has chosen. */

import { type Counter, getReadingIfKnown, type Invariant } from '../sets/positions.ts';
import type { Decided } from './choose-states.ts';
import { buildReaderSourceLinks, isPairCoveredByInvariant, type Part, type State, type StateConflict } from './fit.ts';

/** What a choice takes for granted about the backups that were not read. */
export interface Reliance {
  readonly newest: readonly NewestFit[];
  readonly periods: readonly ComparedPeriod[];
}

/** No backup of the node that is newer than `set` fits. Without `set`, none fits at all. */
export interface NewestFit {
  readonly node: string;
  readonly set: string | undefined;
}

/** Between these times, in epoch milliseconds, the node's positions have neither fallen nor been in another scope. */
export interface ComparedPeriod {
  readonly node: string;
  readonly from: number;
  readonly to: number;
}

interface ChosenState {
  readonly node: string;
  readonly state: State;
}

interface ComparedPair {
  readonly reader: ChosenState;
  readonly source: ChosenState;
  readonly conflict: StateConflict | undefined;
}

/** `chosen` has the index of each part's state, or -1. */
function compareChosenStates(
  parts: readonly Part[],
  laws: readonly Invariant[],
  chosen: readonly number[],
): ComparedPair[] {
  const findChosen = (partIndex: number): ChosenState | undefined => {
    const part = parts[partIndex];
    const state = part?.states[chosen[partIndex] ?? -1];
    return part && state && { node: part.node, state };
  };

  return buildReaderSourceLinks(parts, laws).flatMap(({ lower, upper, findConflict }) => {
    const reader = findChosen(lower);
    const source = findChosen(upper);
    if (reader === undefined || source === undefined) return [];
    return { reader, source, conflict: findConflict(chosen[lower] ?? -1, chosen[upper] ?? -1) };
  });
}

/** Two positions fit only if the source has not gone back between them, which its backups of that time would show. */
function toComparedPeriods(pairs: readonly ComparedPair[]): ComparedPeriod[] {
  return pairs.flatMap(({ reader, source, conflict }) => {
    if (conflict !== undefined || reader.state.reading === undefined || source.state.reading === undefined) return [];
    const times = [reader.state.at, source.state.at];
    return { node: source.node, from: Math.min(...times), to: Math.max(...times) };
  });
}

const listCounters = (state: State | undefined, name: string): Counter[] =>
  (getReadingIfKnown(state?.reading)?.counters ?? []).filter((counter) => counter.name === name);

/**
 * A reader's position in a scope that its source never had is not compared. The source may have had it only for a while,
 * such as the synchronizer of an upgrade that was undone. Its backups around the reader's last event there would show that.
 */
function listTimesOfUnknownScopes(
  parts: readonly Part[],
  laws: readonly Invariant[],
  chosen: readonly number[],
): ComparedPeriod[] {
  const periods: ComparedPeriod[] = [];
  for (const law of laws) {
    for (const source of parts.filter(({ role }) => role === law.upper.role)) {
      const known = source.states.flatMap((state) => listCounters(state, law.upper.counter));
      const scopes = new Set(known.map(({ scope }) => scope));

      for (const [index, reader] of parts.entries()) {
        const state = reader.states[chosen[index] ?? -1];
        if (state === undefined || reader.role !== law.lower.role || !isPairCoveredByInvariant(law, reader, source))
          continue;

        const unknown = listCounters(state, law.lower.counter).filter(
          ({ scope }) => scope !== undefined && !scopes.has(scope),
        );
        for (const { unit, value } of unknown) {
          const at = unit === 'microseconds' ? Math.min(Number(value) / 1000, state.at) : state.at;
          periods.push({ node: source.node, from: at, to: at });
        }
      }
    }
  }
  return periods;
}

/** `chosen` has the index of each part's state, or -1. */
export const listComparedPeriods = (
  parts: readonly Part[],
  laws: readonly Invariant[],
  chosen: readonly number[],
): ComparedPeriod[] => [
  ...toComparedPeriods(compareChosenStates(parts, laws, chosen)),
  ...listTimesOfUnknownScopes(parts, laws, chosen),
];

/** For the result of `chooseConsistentRestoreStates`. */
export function findRelianceOfDecisions({ fits, decisions }: Decided, laws: readonly Invariant[]): Reliance {
  const parts = decisions.map(({ part }) => part);
  const chosen = decisions.map(({ part, choice }) => part.states.findIndex((state) => state.choice === choice));
  if (!fits || hasStateThatLacksReader(parts, laws, chosen))
    return { newest: parts.map(({ node }) => ({ node, set: undefined })), periods: [] };

  const newest = decisions.flatMap(({ part, choice, rejected }): NewestFit[] => {
    // A point in time is rejected if no backup can supply its settings.
    if (rejected.some(({ choice: other }) => other.kind === 'time' && other.set === ''))
      return [{ node: part.node, set: undefined }];
    return 'set' in choice && choice.set !== undefined ? [{ node: part.node, set: choice.set }] : [];
  });
  return { newest, periods: listComparedPeriods(parts, laws, chosen) };
}

/** Whether a preferred state was rejected only because no state of a reader fits it. An older backup might. */
function hasStateThatLacksReader(
  parts: readonly Part[],
  laws: readonly Invariant[],
  chosen: readonly number[],
): boolean {
  const links = buildReaderSourceLinks(parts, laws);

  return parts.some(({ states }, partIndex) => {
    const sources = links.filter(({ lower }) => lower === partIndex);
    const fitsSources = (stateIndex: number) =>
      sources.every(({ upper, findConflict }) => findConflict(stateIndex, chosen[upper] ?? -1) === undefined);

    const preferred = states.slice(0, chosen[partIndex]);
    return preferred.some(({ against }, stateIndex) => against === undefined && fitsSources(stateIndex));
  });
}

/** An older backup of the source would be further behind its reader. */
const SOURCE_IS_BEHIND: ReadonlySet<StateConflict['kind']> = new Set(['ahead', 'later']);

/** For the result of `SetComparison.choose` for these nodes. `getSet` gives the chosen or the fixed set of a part. */
export function findRelianceOfSets(
  parts: readonly Part[],
  laws: readonly Invariant[],
  nodes: readonly string[],
  getSet: (part: Part) => string | undefined,
): Reliance {
  const chosen = parts.map((part) => {
    const set = getSet(part);
    return part.states.findIndex(({ choice }) => set !== undefined && 'set' in choice && choice.set === set);
  });
  const pairs = compareChosenStates(parts, laws, chosen).filter(({ reader, source }) => reader.node !== source.node);

  const newest = nodes.map((node): NewestFit => {
    const part = parts.find((each) => each.node === node);
    const asReader = pairs.filter(({ reader }) => reader.node === node);
    // The readers among `nodes` are chosen later, and adapt to it.
    const asSource = pairs.filter(({ reader, source }) => source.node === node && !nodes.includes(reader.node));

    const isBehind = asSource.some(({ conflict }) => conflict !== undefined && SOURCE_IS_BEHIND.has(conflict.kind));
    const fits = [...asReader, ...asSource].every(({ conflict }) => conflict === undefined);
    return { node, set: part !== undefined && (fits || isBehind) ? getSet(part) : undefined };
  });
  return { newest, periods: [...toComparedPeriods(pairs), ...listTimesOfUnknownScopes(parts, laws, chosen)] };
}
