import { findOwnGeneration, isOutOfService } from '#core/sets/generations.ts';
import type { KnownReading } from '#core/sets/positions.ts';
import type { RestartState } from './state.ts';

/** What is known about a sequencer from its own database. */
export interface KnownSequencer {
  /** Says who it is, and which peers it has. */
  readonly reading: KnownReading | undefined;
  readonly state: RestartState;
  /** Whether the config pairs it with an orderer that has a database of its own. */
  readonly isPaired: boolean;
}

/** The known sequencers of a synchronizer that has several. */
export interface SequencerGroup<T> {
  readonly sequencers: readonly T[];
  /** The identities of its other sequencers. */
  readonly outside: readonly string[];
  readonly total: number;
  /** False for another kind of ordering, such as CometBFT. */
  readonly isBft: boolean;
}

const hasOrderer = ({ state, isPaired }: KnownSequencer): boolean =>
  isPaired || state.orderer !== undefined || state.unread !== undefined;

/** Whether its database was read, and neither that nor the config has a BFT orderer for it. */
export const lacksOrderer = (sequencer: KnownSequencer): boolean =>
  sequencer.state.sequencer !== undefined && !hasOrderer(sequencer);

/**
 * Groups the sequencers of each synchronizer that has several. Leaves out a generation that an upgrade has ended.
 * `hasUnpairedOrderer`: the config has an orderer whose sequencer it does not name.
 */
export function groupSequencers<T extends KnownSequencer>(
  all: readonly T[],
  hasUnpairedOrderer: boolean,
): SequencerGroup<T>[] {
  const readings = all.map(({ reading }) => reading);
  const inService = all.filter(({ reading }) => findOwnGeneration(reading) && !isOutOfService(reading, readings));
  const generations = Map.groupBy(inService, ({ reading }) => findOwnGeneration(reading)?.id);

  const usesOtherOrdering = (candidates: readonly T[]): boolean =>
    !hasUnpairedOrderer && candidates.some(lacksOrderer) && !candidates.some(hasOrderer);
  return [...generations.values()].flatMap((candidates) => toGroup(candidates, !usesOtherOrdering(candidates)) ?? []);
}

function toGroup<T extends KnownSequencer>(candidates: readonly T[], isBft: boolean): SequencerGroup<T> | undefined {
  const active = findActiveIdentities(candidates);
  const listed = candidates.flatMap(({ reading }) => reading?.peers ?? []);
  const hasSeveral = active === undefined ? listed.length > 0 : active.length > 1;
  if (!hasSeveral) return undefined;

  // A renamed node, or an archive, is the same sequencer again.
  const byIdentity = new Map(candidates.toReversed().map((each) => [each.reading?.identity, each]));
  const sequencers = candidates
    .filter((each) => byIdentity.get(each.reading?.identity) === each)
    .filter(({ reading }) => active?.includes(reading?.identity ?? '') ?? true);

  const outside = [...new Set(active ?? listed)].filter((identity) => !byIdentity.has(identity)).toSorted();
  return { sequencers, outside, total: sequencers.length + outside.length, isBft };
}

/** By the newest topology that any of them has. A removed sequencer may never have seen its own removal. */
export function findActiveIdentities(
  candidates: readonly Pick<KnownSequencer, 'state'>[],
): readonly string[] | undefined {
  const topologies = candidates.flatMap(({ state }) => state.activeSequencers ?? []);
  return topologies.toSorted((a, b) => b.serial - a.serial)[0]?.identities;
}
