import type { Manifest } from './manifest.ts';
import { getReadingIfKnown, type Reading } from './positions.ts';

/** A physical synchronizer. Each upgrade starts a new one, with new databases for its mediators and sequencers. */
export interface Generation {
  readonly id: string;
  /** The id that stays the same across upgrades. */
  readonly synchronizer: string;
  readonly serial: number;
}

/** The id of a physical synchronizer ends with its protocol version and its serial, which grows with each upgrade. */
const PHYSICAL_ID = /^(.*)::(?:\d+|dev)-(\d+)$/;

export function parseGeneration(id = ''): Generation | undefined {
  const [, synchronizer, serial] = PHYSICAL_ID.exec(id) ?? [];
  return synchronizer === undefined ? undefined : { id, synchronizer, serial: Number(serial) };
}

/** False if either is unknown, or if they belong to different synchronizers. */
export function isLaterGeneration(one: Generation | undefined, other: Generation | undefined): boolean {
  if (one === undefined || other === undefined) return false;
  return one.synchronizer === other.synchronizer && one.serial > other.serial;
}

/** The latest generation of each synchronizer. */
export function selectLatestGenerations(all: readonly Generation[]): Generation[] {
  const latest = all.filter((one) => !all.some((other) => isLaterGeneration(other, one)));
  return [...new Map(latest.map((each) => [each.id, each])).values()];
}

/** For each synchronizer, the latest generation in which a database has a position. */
export function listGenerations(reading: Reading | undefined): Generation[] {
  const counters = getReadingIfKnown(reading)?.counters ?? [];
  return selectLatestGenerations(counters.flatMap(({ scope }) => parseGeneration(scope) ?? []));
}

export const hasLeftGeneration = (reading: Reading | undefined, id: string | undefined): boolean =>
  listGenerations(reading).some((each) => isLaterGeneration(each, parseGeneration(id)));

/** The roles whose databases belong to one generation. A participant keeps its database. */
export const GENERATION_ROLES: readonly string[] = ['mediator', 'cantonbft', 'sequencer'];

/** Undefined for a participant, and for an orderer, whose database does not name its synchronizer. */
export function findOwnGeneration(reading: Reading | undefined): Generation | undefined {
  const role = getReadingIfKnown(reading)?.role ?? '';
  return GENERATION_ROLES.includes(role) ? listGenerations(reading)[0] : undefined;
}

/** The generations that the participants read from. A successor's mediator gets test events before the upgrade. */
export function listLiveGenerations(readings: readonly (Reading | undefined)[]): Generation[] {
  const participants = readings.filter((each) => getReadingIfKnown(each)?.role === 'participant');
  return selectLatestGenerations(participants.flatMap(listGenerations));
}

/** Whether a database belongs to a generation that a participant among `readings` has left. It gets no more events. */
export const isOfEndedGeneration = (
  reading: Reading | undefined,
  readings: readonly (Reading | undefined)[],
): boolean => listLiveGenerations(readings).some((live) => isLaterGeneration(live, findOwnGeneration(reading)));

/**
 * Whether a database is expected to get no events, because another database of its node serves the live generation in
 * its place. In a node without a participant, the generation with the newest event counts as live.
 */
export function isOutOfService(reading: Reading | undefined, ofNode: readonly (Reading | undefined)[]): boolean {
  const own = findOwnGeneration(reading);
  if (own === undefined) return false;

  const live = listLiveGenerations(ofNode).find(({ synchronizer }) => synchronizer === own.synchronizer);
  const peers = ofNode.filter((each) => getReadingIfKnown(each)?.role === getReadingIfKnown(reading)?.role);

  return peers.some((peer) => {
    const other = findOwnGeneration(peer);
    if (other?.synchronizer !== own.synchronizer || other.id === own.id) return false;
    return live === undefined ? getNewestTime(peer) > getNewestTime(reading) : other.id === live.id;
  });
}

function getNewestTime(reading: Reading | undefined): number {
  const times = getReadingIfKnown(reading)?.counters.filter(({ unit }) => unit === 'microseconds') ?? [];
  return Math.max(...times.map(({ value }) => Number(value)));
}

/** The fact in which a manifest lists the components of a successor that the backup has left out. */
export const NOT_STARTED_FACT = 'notStarted';

export const listNotStarted = ({ facts }: Pick<Manifest, 'facts'>): string[] =>
  facts[NOT_STARTED_FACT]?.split(' ') ?? [];

/** Only a node with several sequencers can have a successor among its components. */
export const mayHaveSuccessor = (components: readonly { readonly role: string }[]): boolean =>
  components.filter(({ role }) => role === 'sequencer').length > 1;

/** The configured components that a backup should have, but has not. */
export function listLackingComponents(
  backup: Pick<Manifest, 'components' | 'facts'>,
  configured: readonly string[],
): string[] {
  const known = [...backup.components.map(({ component }) => component), ...listNotStarted(backup)];
  return configured.filter((name) => !known.includes(name));
}
