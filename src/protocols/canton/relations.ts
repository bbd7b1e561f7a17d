import { tryOrUndefined } from '#core/errors.ts';
import type { FactQuery, FactRow, Facts } from '#core/sets/facts.ts';
import type { Counter, KnownReading } from '#core/sets/positions.ts';
import {
  getRowsOfAllSchemas,
  PositionUnclear,
  requireInteger,
  requireTableRows,
  requireText,
} from '../shared/tables.ts';

/** A node's links to other nodes, read from its database. Optional: positions are still read without these tables. */
export type Relations = Pick<
  KnownReading,
  'readsFrom' | 'servesFrom' | 'members' | 'peers' | 'eventTime' | 'migration' | 'orderOnly'
>;

export const PRUNED_COLUMN = 'participant_pruned_up_to_inclusive';
export const PRUNED_OFFSET = `lapi_parameters.${PRUNED_COLUMN}`;
const MEMBERS = 'sequencer_members';
const MEMBER_STATUS = `${MEMBERS}.status`;
const ONE_DESCRIPTOR = 'store_descriptors.descriptor';

export const LEDGER_RELATION_QUERIES: readonly FactQuery[] = [
  { table: 'lapi_parameters', as: PRUNED_OFFSET, columns: [PRUNED_COLUMN] },
  { table: 'update_history_descriptors', columns: ['participant_id'], max: 'id' },
  { table: 'store_descriptors', columns: ['descriptor'] },
  // Fallback that reads one descriptor: with many wallets, reading all of them can exceed the row limit.
  { table: 'store_descriptors', as: ONE_DESCRIPTOR, columns: [], max: 'descriptor' },
];

export const MEMBER_QUERIES: readonly FactQuery[] = [
  { table: MEMBERS, columns: ['member', 'enabled'] },
  { table: MEMBERS, as: MEMBER_STATUS, columns: ['member', 'status', 'registered_ts'] },
];

export const SEQUENCER_RELATION_QUERIES: readonly FactQuery[] = [
  { table: 'sequencer_lower_bound', columns: ['ts'] },
  ...MEMBER_QUERIES,
];

/** A reading is stored in every receipt and in an annotation of at most 256 kB. A member id takes about 100 bytes. */
const MAX_MEMBERS = 500;

/** The participants that a Splice app's stores were made for. */
export function readAppSourceParticipants(facts: Facts): Relations {
  const readRowsIfAvailable = (table: string) => readUnlessPositionUnclear(() => getRowsOfAllSchemas(facts, table));
  const histories = readRowsIfAvailable('update_history_descriptors') ?? [];
  const stores = readRowsIfAvailable('store_descriptors') ?? readRowsIfAvailable(ONE_DESCRIPTOR) ?? [];
  const named = [...histories.map((row) => row['participant_id']), ...stores.map(parseStoreParticipant)];
  const ids = named.flatMap((id) => /^(?:PAR::)?(.+::1220[0-9a-f]{64})$/.exec(id ?? '')?.[1] ?? []);
  return ids.length === 0 ? {} : { readsFrom: [...new Set(ids)].map((id) => `PAR::${id}`).toSorted() };
}

const parseStoreParticipant = (row: FactRow): string | undefined =>
  /"participant": ?"([^"\\]+)"/.exec(row['descriptor'] ?? '')?.[1];

/** Reads the offset up to which the participant has pruned: the oldest one from which an app can still resume. */
export function readParticipantPruningBound(facts: Facts): Relations {
  const value = readUnlessPositionUnclear(
    () => requireTableRows(facts, PRUNED_OFFSET).map((row) => requireInteger(row, 'lapi_parameters', PRUNED_COLUMN))[0],
  );
  return value === undefined
    ? {}
    : { servesFrom: [{ name: 'ledger-end', value, unit: 'offset', source: PRUNED_OFFSET }] };
}

/** One row for each synchronizer, whereas `common_sequenced_events` takes a scan of millions. */
export const RECORD_TIME_QUERY = {
  table: 'lapi_ledger_end_synchronizer_index',
  columns: [],
  max: 'record_time',
} as const;

/** The record time up to which the participant has processed its synchronizers. */
export function readRecordTime(facts: Facts): Relations {
  const { table, max } = RECORD_TIME_QUERY;
  const eventTime = readUnlessPositionUnclear(
    () => requireTableRows(facts, table).map((row) => requireInteger(row, table, max))[0],
  );
  return eventTime === undefined ? {} : { eventTime };
}

export function readSequencerRelations(facts: Facts, identity: string | null, counters: readonly Counter[]): Relations {
  const position = counters.find(({ name }) => name === 'position');
  // The oldest position from which a member can resubscribe: its last event must be later than the sequencer's
  // pruning bound (Canton's `SequencerReader`).
  const servesFrom =
    position &&
    readUnlessPositionUnclear(() =>
      requireTableRows(facts, 'sequencer_lower_bound').map((row): Counter => {
        const bound = BigInt(requireInteger(row, 'sequencer_lower_bound', 'ts'));
        return { ...position, value: String(bound + 1n), source: 'sequencer_lower_bound.ts + 1' };
      }),
    );
  const others = readUnlessPositionUnclear(() => readEnabledMembers(facts))?.filter((id) => id !== identity);
  const peers = others?.filter((id) => id.startsWith('SEQ::')) ?? [];
  const members = others?.filter((id) => !peers.includes(id));
  return {
    ...(servesFrom && { servesFrom }),
    ...(members !== undefined && members.length <= MAX_MEMBERS && { members }),
    ...(peers.length > 0 && { peers }),
  };
}

/** The `status` of a disabled member, from Canton 3.7 on. */
const DISABLED = '2';

function readEnabledMembers(facts: Facts): string[] {
  const byFlag = readUnlessPositionUnclear(() => requireTableRows(facts, MEMBERS));
  const rows =
    byFlag?.filter(({ enabled }) => enabled === 't' || enabled === 'true') ??
    // A member that is still onboarding is not registered, and has read nothing.
    requireTableRows(facts, MEMBER_STATUS).filter((row) => row['status'] !== DISABLED && row['registered_ts'] !== null);
  return rows.map((row) => requireText(row, MEMBERS, 'member')).toSorted();
}

/** Reads the answers to `MEMBER_QUERIES`. Undefined if they list no member, as for any node but a sequencer. */
export function listDisabledMembers(facts: Facts): string[] | undefined {
  const rows = [MEMBERS, MEMBER_STATUS].flatMap(
    (name) => readUnlessPositionUnclear(() => requireTableRows(facts, name)) ?? [],
  );
  if (rows.length === 0) return undefined;

  const disabled = rows.filter(({ enabled, status }) => enabled === 'f' || enabled === 'false' || status === DISABLED);
  return disabled.flatMap(({ member }) => member ?? []);
}

export function readUnlessPositionUnclear<T>(read: () => T): T | undefined {
  return tryOrUndefined(read, PositionUnclear);
}
