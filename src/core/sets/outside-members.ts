import * as z from 'zod';
import { asKnown, isoMicroseconds, type KnownReading, type Law, type Reading } from './positions.ts';

/** The members of a source that goes back, as far as no plan compares them. Their own operators must do that. */
export const OutsideMembers = z.strictObject({
  /** `<node>/<component>`. */
  source: z.string(),
  /** The time of the last event that the source has again. ISO 8601, UTC. */
  upTo: z.string(),
  /** Null if the source's list of members is not known. */
  members: z.array(z.string()).nullable(),
  /** Other sources of the same members that are not compared either. */
  peers: z.array(z.string()),
  /** Compared components whose identity is not known, so that they may be among `members`. */
  unnamed: z.array(z.string()),
});
export type OutsideMembers = z.infer<typeof OutsideMembers>;

/** A component of the config, with all that was read from it. */
export interface ReadPart {
  readonly id: string;
  readonly role: string;
  readonly readings: readonly (Reading | undefined)[];
  /** The state that it goes back to. `at`, in milliseconds since 1970, counts if there is no `reading`. */
  readonly backTo?: { readonly at: number; readonly reading?: Reading | undefined } | undefined;
}

/** One entry for each of the parts that goes back, and that other nodes read from. */
export function findOutsideMembers(parts: readonly ReadPart[], laws: readonly Law[]): OutsideMembers[] {
  const identities = new Set(parts.flatMap(listIdentities));
  return parts.flatMap((source) => {
    const own = laws.filter(({ upper, withinNode }) => withinNode !== true && upper.role === source.role);
    if (source.backTo === undefined || own.length === 0) return [];
    const readers = parts.filter((part) => own.some((law) => isCompared(part, law)));
    const compared = new Set(readers.flatMap(listIdentities));
    const readings = listKnown(source);
    const members = new Set(readings.flatMap((each) => each.members ?? []));
    const peers = new Set(readings.flatMap((each) => each.peers ?? []));
    const counters = asKnown(source.backTo.reading)?.counters ?? [];
    const position = counters.find(({ name, unit }) => name === own[0]?.upper.counter && unit === 'microseconds');
    return {
      source: source.id,
      upTo: (position && isoMicroseconds(BigInt(position.value))) ?? new Date(source.backTo.at).toISOString(),
      members: readings.some((each) => each.members !== undefined)
        ? [...members].filter((id) => !compared.has(id)).toSorted()
        : null,
      peers: [...peers].filter((id) => !identities.has(id)).toSorted(),
      unnamed: readers.filter((part) => listIdentities(part).length === 0).map(({ id }) => id),
    };
  });
}

const listKnown = ({ readings, backTo }: ReadPart): KnownReading[] =>
  [backTo?.reading, ...readings].flatMap((reading) => asKnown(reading) ?? []);

const listIdentities = (part: ReadPart): string[] => listKnown(part).flatMap(({ identity }) => identity ?? []);

/** A part without readings is compared by its times. One whose readings lack the law's counter is not compared. */
function isCompared(part: ReadPart, { lower }: Law): boolean {
  if (part.role !== lower.role) return false;
  const readings = listKnown(part);
  return readings.length === 0 || readings.some(({ counters }) => counters.some(({ name }) => name === lower.counter));
}

/** What a person must see to before the source starts, in sentences. */
export function describeOutsideMembers({ source, upTo, members, peers, unnamed }: OutsideMembers): string[] {
  const duty = `must be stopped before ${source} starts, and their operators must restore them to ${upTo} or earlier if they have a later event`;
  const lines = [];
  if (members === null)
    lines.push(`All members of ${source} that are not in the config ${duty}. Its table sequencer_members lists them.`);
  else if (members.length > 0)
    lines.push(`These members of ${source} are not compared. They ${duty}: ${members.join(', ')}.`);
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
