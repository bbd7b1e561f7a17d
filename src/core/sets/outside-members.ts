import * as z from 'zod';
import { formatIsoMicroseconds } from '../text/format-counter.ts';
import { findOwnGeneration, isLaterGeneration, parseGeneration } from './generations.ts';
import { getReadingIfKnown, type Invariant, type KnownReading, type Reading } from './positions.ts';

/** Nodes that read from a rolled-back source, but that no plan checks against it. Their operators must do that. */
export const OutsideMembers = z.strictObject({
  /** `<node>/<component>`. */
  source: z.string(),
  /** The time of the source's last event after the restore. ISO 8601, UTC. */
  upTo: z.string(),
  /** Null if the source's list of members is not known. */
  members: z.array(z.string()).nullable(),
  /** Other sources that serve the same members, such as other sequencers, whose positions are not checked either. */
  peers: z.array(z.string()),
  /** Components that were checked, but whose identity is unknown, so `members` may wrongly list them as unchecked. */
  unnamed: z.array(z.string()),
});
export type OutsideMembers = z.infer<typeof OutsideMembers>;

/** A component of the config, with all that was read from it. */
export interface ReadPart {
  readonly id: string;
  readonly role: string;
  readonly readings: readonly (Reading | undefined)[];
  /** The state to which the component is restored. `at` (epoch milliseconds) is used if there is no `reading`. */
  readonly backTo?: { readonly at: number; readonly reading?: Reading | undefined } | undefined;
}

/** Returns one entry for each rolled-back component that other nodes read from, unless it catches up from its peers. */
export function findUncomparedMembersOfRestoredSources(
  parts: readonly ReadPart[],
  invariants: readonly Invariant[],
): OutsideMembers[] {
  const identities = new Set(parts.flatMap(listIdentities));
  return parts.flatMap((source) => {
    const sourceInvariants = listRolledBackInvariants(source, invariants);
    if (source.backTo === undefined || sourceInvariants.length === 0) return [];
    if (hasEndedBeforeState(source.backTo, parts)) return [];

    const canCatchUp = sourceInvariants.every(({ catchesUpFromPeers }) => catchesUpFromPeers === true);
    if (canCatchUp && mayHaveSurvivingPeer(source, parts)) return [];

    const readers = parts.filter((part) =>
      sourceInvariants.some((invariant) => isReaderCoveredByInvariant(part, invariant)),
    );
    const compared = new Set(readers.flatMap(listIdentities));
    const readings = listKnownReadings(source);
    const members = new Set(readings.flatMap((each) => each.members ?? []));
    const peers = new Set(readings.flatMap((each) => each.peers ?? []));
    const counters = getReadingIfKnown(source.backTo.reading)?.counters ?? [];
    const position = counters.find(
      ({ name, unit }) => name === sourceInvariants[0]?.upper.counter && unit === 'microseconds',
    );
    return {
      source: source.id,
      upTo: (position && formatIsoMicroseconds(BigInt(position.value))) ?? new Date(source.backTo.at).toISOString(),
      members: readings.some((each) => each.members !== undefined)
        ? [...members].filter((id) => !compared.has(id)).toSorted()
        : null,
      peers: [...peers].filter((id) => !identities.has(id)).toSorted(),
      unnamed: readers.filter((part) => listIdentities(part).length === 0).map(({ id }) => id),
    };
  });
}

/** The invariants by which other nodes depend on this component. None unless it is rolled back. */
export function listRolledBackInvariants(
  { role, backTo }: Pick<ReadPart, 'role' | 'backTo'>,
  invariants: readonly Invariant[],
): Invariant[] {
  if (backTo === undefined) return [];
  return invariants.filter(({ upper, withinNode }) => withinNode !== true && upper.role === role);
}

/** Whether a sequencer's restored state is from after its generation ended, so that it has every event of its members. */
function hasEndedBeforeState(backTo: NonNullable<ReadPart['backTo']>, parts: readonly ReadPart[]): boolean {
  const own = findOwnGeneration(backTo.reading);
  const position = getReadingIfKnown(backTo.reading)?.counters.find(({ scope }) => scope === own?.id);
  if (own === undefined || position === undefined) return false;

  const participants = parts.filter(({ role }) => role === 'participant');
  const counters = participants.flatMap(listKnownReadings).flatMap((reading) => reading.counters);
  const hadMovedOn = counters.some(
    ({ scope, value }) => isLaterGeneration(parseGeneration(scope), own) && Number(value) / 1000 <= backTo.at,
  );
  const lacksEvents = counters.some(({ scope, value }) => scope === own.id && BigInt(value) > BigInt(position.value));
  return hadMovedOn && !lacksEvents;
}

/** False if the source's readings show that it has no peers, or that all of them are rolled back too. */
function mayHaveSurvivingPeer(source: ReadPart, parts: readonly ReadPart[]): boolean {
  const listings = listKnownReadings(source).filter(({ members, peers }) => (members ?? peers) !== undefined);
  if (listings.length === 0) return true;

  const rolledBack = new Set(parts.filter(({ backTo }) => backTo !== undefined).flatMap(listIdentities));
  return listings.flatMap(({ peers = [] }) => peers).some((peer) => !rolledBack.has(peer));
}

const listKnownReadings = ({ readings, backTo }: ReadPart): KnownReading[] =>
  [backTo?.reading, ...readings].flatMap((reading) => getReadingIfKnown(reading) ?? []);

const listIdentities = (part: ReadPart): string[] => listKnownReadings(part).flatMap(({ identity }) => identity ?? []);

/** Whether a component is the reader in an invariant: it has that role, and its readings, if any, have the counter. */
function isReaderCoveredByInvariant(part: ReadPart, { lower }: Invariant): boolean {
  if (part.role !== lower.role) return false;
  const readings = listKnownReadings(part);
  return readings.length === 0 || readings.some(({ counters }) => counters.some(({ name }) => name === lower.counter));
}

/** Describes what the operator must ensure before the restored source starts. */
export function describeActionsForOutsideMembers({ source, upTo, members, peers, unnamed }: OutsideMembers): string[] {
  const instruction = `must be stopped before ${source} starts, and their operators must restore them to ${upTo} or earlier if they have a later event`;
  const lines = [];
  if (members === null)
    lines.push(
      `All members of ${source} that are not in the config ${instruction}. Its table sequencer_members lists them.`,
    );
  else if (members.length > 0)
    lines.push(`These members of ${source} are not compared. They ${instruction}: ${members.join(', ')}.`);
  if (members !== null && members.length > 0 && unnamed.length > 0) {
    lines.push(`The identity of ${unnamed.join(', ')} is not known, so the list may have it too.`);
  }
  lines.push(`A member that has joined after ${upTo} is unknown to ${source}, and must be onboarded again.`);
  if (members === null || peers.length > 0) {
    const others = peers.length > 0 ? `one of ${peers.join(', ')}` : 'another sequencer of the same synchronizer';
    lines.push(
      `If ${others} survives with later events, ask its operator first: members that read from it need not go back.`,
    );
  }
  return lines;
}
