import type { Facts } from '#core/sets/facts.ts';
import {
  findOwnGeneration,
  GENERATION_ROLES,
  type Generation,
  isLaterGeneration,
  listGenerations,
  listLiveGenerations,
  parseGeneration,
} from '#core/sets/generations.ts';
import type { KnownReading, Reader } from '#core/sets/positions.ts';
import { hasRows, requireTableRows } from '../shared/tables.ts';
import { canton } from './canton.ts';
import { readUnlessPositionUnclear } from './relations.ts';

/** A database with its answers to Canton's position queries. It has none if it could not be read. */
export interface QueriedDatabase extends Reader {
  readonly facts: Facts;
}

interface ReadDatabase extends QueriedDatabase {
  readonly reading: KnownReading | undefined;
}

/** By role: the table that gets a row with the first event. */
const EVENT_TABLES: Readonly<Record<string, string>> = {
  participant: 'lapi_parameters',
  mediator: 'common_sequenced_events',
  cantonbft: 'ord_metadata_output_blocks',
  sequencer: 'seq_block_height',
};

/** The generation for which a mediator or sequencer was initialized. */
export function readConfiguredGeneration(role: string, facts: Facts): Generation | undefined {
  const rows = readUnlessPositionUnclear(() => requireTableRows(facts, `${role}_synchronizer_configuration`));
  return parseGeneration(rows?.[0]?.['physical_synchronizer_id'] ?? undefined);
}

/** Whether a database has Canton's tables, but no position of any role. */
export function hasNoEvents(role: string, facts: Facts): boolean {
  const isReadable = readUnlessPositionUnclear(() => requireTableRows(facts, EVENT_TABLES[role] ?? '')) !== undefined;
  return isReadable && ![...Object.values(EVENT_TABLES), 'sequencer_watermarks'].some((table) => hasRows(facts, table));
}

/** Whether a database has answered, but has none of the queried tables. Canton creates them at its first start. */
export function hasNoTables(facts: Facts): boolean {
  const answers = Object.values(facts);
  return answers.length > 0 && answers.every((schemas) => schemas.length === 0);
}

/**
 * The components of a node that look like a successor that has not started. Empty unless the other components serve
 * every generation that the node's participants read from. The caller must rule out that they were emptied.
 */
export function selectWaitingComponents(queried: readonly QueriedDatabase[]): string[] {
  const all = queried.map((each): ReadDatabase => {
    const reading = canton.positions.read(each.role, each.facts);
    return { ...each, reading: reading.status === 'known' ? reading : undefined };
  });

  const waiting = all.filter((each) => isWaiting(each, all)).map(({ component }) => component);
  const orderers = all.filter(({ role, reads = '' }) => role === 'cantonbft' && waiting.includes(reads));
  return [...waiting, ...orderers.map(({ component }) => component)];
}

function isWaiting(database: ReadDatabase, all: readonly ReadDatabase[]): boolean {
  const { role, facts } = database;
  if (!GENERATION_ROLES.includes(role) || role === 'cantonbft') return false;

  const peers = all.filter((each) => each !== database && each.role === role);
  const served = peers.flatMap(({ reading }) => findOwnGeneration(reading) ?? []);
  const live = listLiveGenerations(all.map(({ reading }) => reading));
  const isLiveServed = served.length > 0 && live.every(({ id }) => served.some((each) => each.id === id));
  if (!isLiveServed) return false;

  const own = readConfiguredGeneration(role, facts);
  if (own === undefined) return hasNoTables(facts) || hasNoEvents(role, facts);
  if (!(live.length > 0 ? live : served).some((each) => isLaterGeneration(own, each))) return false;
  if (hasNoEvents(role, facts)) return true;

  // A sequencer has a position from its initialization on, but its order can be verified only against a member's.
  const members = all.filter((each) => each.role !== 'sequencer');
  const isRead = members.some(({ reading }) => listGenerations(reading).some(({ id }) => id === own.id));
  const hasMediator = members.some((each) => readConfiguredGeneration('mediator', each.facts)?.id === own.id);
  return role === 'sequencer' && (live.length > 0 || hasMediator) && !isRead;
}
