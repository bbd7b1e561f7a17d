import type { Invariant } from '../sets/positions.ts';
import { buildReaderSourceLinks, type Choice, describeStateConflict, type Part, type ReaderLink } from './fit.ts';
import { listIdsSourcesFirst, listRestoredParts } from './network-plan.ts';

/** The set or point in time to which a plan restores each database, by component id. */
export type PlannedChoices = ReadonlyMap<string, Exclude<Choice, { kind: 'stay' }>>;

export const listPlannedChoices = (plan: Parameters<typeof listRestoredParts>[0]): PlannedChoices =>
  new Map(
    listRestoredParts(plan).flatMap(({ node, component, choice }) =>
      choice.kind === 'set' || choice.kind === 'time' ? [[`${node}/${component}`, choice]] : [],
    ),
  );

/** Prepends the planned point in time, if any, to a component's states. The time is used in place of a set id. */
export function prependPlannedPointInTimeState(part: Part, planned: PlannedChoices): Part {
  const choice = planned.get(part.id);
  if (choice?.kind !== 'time') return part;
  return { ...part, states: [{ choice: { ...choice, set: choice.at }, at: Date.parse(choice.at) }, ...part.states] };
}

/** The set or the time that is planned for a part. */
export function findPlannedSetOrTime(componentId: string, planned: PlannedChoices): string | undefined {
  const choice = planned.get(componentId);
  return choice?.kind === 'time' ? choice.at : choice?.set;
}

/** Compares entire sets of different nodes, for plans that each restore one node. */
export interface SetComparison {
  /** The nodes, those that others read from first. */
  readonly nodes: readonly string[];
  /** Lists a node's sets that have no objections, newest first. */
  listUsable(node: string): readonly string[];
  /** Describes each conflict between `set` and `others`, which are sets of other nodes. With `partIds`, only those of these parts. */
  findConflicts(setId: string, otherSetIds: readonly string[], partIds?: readonly string[]): string[];
  /** Picks each node's newest set that is consistent with the sets in `fixed` and earlier picks, else its newest. */
  choose(nodes: readonly string[], fixedSetIds?: readonly string[]): string[];
}

/** Creates a `SetComparison`. States must be newest first. `isUsed`: whether a component is restored from a set. */
export function createSetComparison(
  parts: readonly Part[],
  invariants: readonly Invariant[],
  isUsed: (part: Part, set: string | undefined) => boolean = () => true,
): SetComparison {
  const links = buildReaderSourceLinks(parts, invariants).filter(
    ({ lower, upper }) => parts[lower]?.node !== parts[upper]?.node,
  );
  const indexes = parts.map(
    (part) =>
      new Map(
        part.states.flatMap(({ choice }, at) =>
          'set' in choice && isUsed(part, choice.set) ? [[choice.set, at] as const] : [],
        ),
      ),
  );
  const describeLinkConflict = (
    { lower, upper, findConflict }: ReaderLink,
    setId: string,
    otherSetId: string,
    partIds: readonly string[] | undefined,
  ): string[] => {
    const side = indexes[lower]?.has(setId) === true ? 'lower' : 'upper';
    const below = indexes[lower]?.get(side === 'lower' ? setId : otherSetId);
    const above = indexes[upper]?.get(side === 'lower' ? otherSetId : setId);
    const found = below === undefined || above === undefined ? undefined : findConflict(below, above);
    if (found === undefined) return [];
    const mine = parts[side === 'lower' ? lower : upper];
    if (partIds !== undefined && !partIds.some((id) => id === mine?.id)) return [];
    const theirs = parts[side === 'lower' ? upper : lower];
    return [`${mine?.id}: ${describeStateConflict(found, side, `${theirs?.id} of ${otherSetId}`)}`];
  };
  const findConflicts: SetComparison['findConflicts'] = (setId, otherSetIds, partIds) =>
    otherSetIds.flatMap((other) => links.flatMap((link) => describeLinkConflict(link, setId, other, partIds)));
  const listUsable: SetComparison['listUsable'] = (node) => {
    const states = parts.filter((part) => part.node === node).flatMap((part) => part.states);
    const bySet = Map.groupBy(states, ({ choice }) => (choice.kind === 'set' ? choice.set : undefined));
    return [...bySet].flatMap(([set, all]) => (all.every(({ against }) => against === undefined) ? (set ?? []) : []));
  };
  const choose: SetComparison['choose'] = (nodes, fixedSetIds = []) => {
    const chosen: string[] = [];
    for (const node of nodes) {
      const usable = listUsable(node);
      const set = usable.find((each) => findConflicts(each, [...fixedSetIds, ...chosen]).length === 0) ?? usable[0];
      if (set !== undefined) chosen.push(set);
    }
    return chosen;
  };
  return { nodes: listNodesSourcesFirst(parts, invariants), listUsable, findConflicts, choose };
}

/** Lists the nodes of these components, with sources before their readers. */
export function listNodesSourcesFirst(
  parts: readonly Omit<Part, 'states'>[],
  invariants: readonly Invariant[],
): string[] {
  const across = invariants.filter(({ withinNode }) => withinNode !== true);
  const ids = listIdsSourcesFirst(parts, across);
  return [...new Set(ids.flatMap((id) => parts.find((part) => part.id === id)?.node ?? []))];
}
