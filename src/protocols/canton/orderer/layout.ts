import type { Layout } from '#core/sets/layout.ts';
import type { Reader } from '#core/sets/positions.ts';
import { findSharedSnapshot, type Ordering, sortIntoWaves } from '#core/sets/waves.ts';
import { cantonOrdering } from '../ordering.ts';
import { NO_TOPOLOGY_CHANGE, ORDERER_GUIDE, SAFE_LAYOUTS } from './messages.ts';
import { listOrdererPairs, listSplitPairs } from './pairs.ts';

/**
 * One backup of a server has an orderer and its sequencer at one moment, so it must wait for the sequencer's members.
 * Returns, for the components that come too early on such a server, the others that they must follow.
 */
export function delaySharedOrderers(layout: Layout, ordering: Ordering): Map<string, string[]> {
  const { components, servers } = layout;
  const shared = listSharedPairs(layout);

  // Each sequencer follows every orderer, so two such servers would have to follow each other.
  const sequencer = shared.length === 1 ? shared[0]?.sequencer : undefined;
  if (sequencer === undefined) return new Map();
  if (components.some(({ role }) => !(role in ordering.roles))) return new Map();

  const plan = sortIntoWaves(
    components.map(({ component, role }) => ({ component, role })),
    ordering,
  );
  const { missed } = findSharedSnapshot(sequencer.component, plan, servers);
  const earlier = plan.predecessors[sequencer.component] ?? [];
  const neighbors = earlier.filter((each) => isOnOneServer(servers, sequencer.component, each));

  // A neighbor that must precede a database elsewhere cannot be delayed. `sortIntoWaves` refuses that layout.
  const isImpossible = missed.some((each) => plan.predecessors[each]?.some((other) => neighbors.includes(other)));
  if (missed.length === 0 || isImpossible) return new Map();
  return new Map(neighbors.map((neighbor) => [neighbor, [...missed]]));
}

/** Undefined if the layout has at most one such server. Separating each orderer from its sequencer would cause gaps. */
export function findSharedOrderersRemedy(layout: Layout): string | undefined {
  if (listSharedPairs(layout).length <= 1) return undefined;
  return `A node can have only one instance with an orderer and its sequencer. List each further instance as a separate node. See ${ORDERER_GUIDE}.`;
}

const listSharedPairs = ({ components, servers }: Layout) =>
  listSplitPairs(components).filter(({ sequencer, orderer }) =>
    isOnOneServer(servers, sequencer.component, orderer.component),
  );

const isOnOneServer = (servers: Layout['servers'], one: string, other: string): boolean =>
  servers.has(one) && servers.get(one) === servers.get(other);

/** More waiting orderers would take every place of a wave, so that no member's capture could start. */
const MAX_PAIRED_DUMPS = 7;

/** The pairs whose dumps one process can take from matching snapshots. */
export function listPairedDumps(layout: Layout) {
  const { components, servers } = layout;
  // A paired orderer waits for all members, so none of them may wait for it.
  const awaited = [...delaySharedOrderers(layout, cantonOrdering).values()].flat();

  return listSplitPairs(components)
    .filter(({ sequencer, orderer }) => !servers.has(sequencer.component) && !servers.has(orderer.component))
    .filter(({ orderer }) => !awaited.includes(orderer.component))
    .slice(0, MAX_PAIRED_DUMPS);
}

/**
 * The dumped sequencers that have their orderers in their own databases, beside pairs. Their wave follows the dumps of
 * the pairs' orderers, so a snapshot that is taken only then can be too many epochs newer than the pairs'.
 */
export function listSequencersBesidePairs(layout: Layout): Reader[] {
  if (listPairedDumps(layout).length === 0) return [];

  const whole = listOrdererPairs(layout.components).filter(({ orderer }) => orderer === undefined);
  return whole.map(({ sequencer }) => sequencer).filter(({ component }) => !layout.servers.has(component));
}

/** Warns of each orderer that is captured apart from its sequencer. `areDumpsLocal`: one process takes all dumps. */
export function listLayoutWarnings(layout: Layout, areDumpsLocal: boolean): string[] {
  const paired = areDumpsLocal ? listPairedDumps(layout).map(({ orderer }) => orderer.component) : [];

  return listSplitPairs(layout.components).flatMap(({ sequencer, orderer }) => {
    if (paired.includes(orderer.component) || isOnOneServer(layout.servers, sequencer.component, orderer.component))
      return [];
    return `${orderer.component} is captured before ${sequencer.component}, so each backup lacks the orderer’s last blocks. Unless another sequencer survives, a restored synchronizer drops every request for a while. ${NO_TOPOLOGY_CHANGE}. ${SAFE_LAYOUTS}. See ${ORDERER_GUIDE}.`;
  });
}
