import type { FactRow, Facts } from '#core/sets/facts.ts';
import type { Counter } from '#core/sets/positions.ts';
import {
  getRowsOfAllSchemas,
  PositionUnclear,
  quoteValue,
  requireInteger,
  requireSingleRow,
  requireTableRows,
  requireText,
  WrongDatabase,
} from '../shared/tables.ts';

/** Validates an id and adds the role prefix, as in `PAR::name::1220…`. Only the node's own tables omit the prefix. */
function toMemberId(prefix: 'PAR' | 'MED' | 'SEQ', id: string, source: string): string {
  const bare = id.startsWith(`${prefix}::`) ? id.slice(prefix.length + 2) : id;
  if (!/^.+::1220[0-9a-f]{64}$/.test(bare)) {
    throw new PositionUnclear(`${source} is ${quoteValue(id)}, not name::1220 and 64 hexadecimal digits`);
  }
  return `${prefix}::${bare}`;
}

/** Every node of Canton has this table, whatever its role. */
export const NODE_TABLE = 'common_node_id';

export function readNodeId(prefix: 'PAR' | 'MED' | 'SEQ', facts: Facts): string {
  const row = requireSingleRow(facts, NODE_TABLE);
  const id = `${requireText(row, NODE_TABLE, 'identifier')}::${requireText(row, NODE_TABLE, 'namespace')}`;
  return toMemberId(prefix, id, NODE_TABLE);
}

/** The participant's id in the ledger API's tables. It must be the same as the node's id. */
export function requireParticipantId(facts: Facts): string {
  const table = 'lapi_parameters';
  const ledger = toMemberId(
    'PAR',
    requireText(requireSingleRow(facts, table), table, 'participant_id'),
    `${table}.participant_id`,
  );
  const node = readNodeId('PAR', facts);
  if (ledger !== node) throw new PositionUnclear(`lapi_parameters has ${ledger}, but common_node_id has ${node}`);
  return ledger;
}

export function readLedgerEnd(facts: Facts): Counter {
  const table = 'lapi_parameters';
  const column = 'ledger_end';
  const row = requireSingleRow(facts, table);
  if (row[column] === null) throw new WrongDatabase('the participant is empty: its ledger_end is null');
  return toCounter('ledger-end', 'offset', row, table, column);
}

/** For each physical synchronizer, the newest event that this node has received. */
export function readSequencedTimestamps(facts: Facts): readonly Counter[] {
  const table = 'common_sequenced_events';
  const names = readSynchronizerNames(facts);
  const counters = requireTableRows(facts, table).map((row): Counter => {
    const index = requireInteger(row, table, 'physical_synchronizer_idx');
    const scope = names.get(index);
    if (scope === undefined) throw new PositionUnclear(`common_static_strings has no name for synchronizer ${index}`);
    const value = requireInteger(row, table, 'ts');
    return { name: 'sequenced-ts', scope, value, unit: 'microseconds', source: `${table}.ts` };
  });
  const duplicate = counters.find(({ scope }, i) => counters.findIndex((other) => other.scope === scope) !== i);
  if (duplicate !== undefined) throw new PositionUnclear(`${table} counts events of ${duplicate.scope} twice`);
  return counters;
}

function readSynchronizerNames(facts: Facts): ReadonlyMap<string, string> {
  const table = 'common_static_strings';
  const toEntry = (row: FactRow) => [requireInteger(row, table, 'id'), requireText(row, table, 'string')] as const;
  return new Map(requireTableRows(facts, table).map(toEntry));
}

/** Returns the position visible to the sequencer's clients: its newest block, capped at the watermark. */
export function readSequencerPosition(facts: Facts): readonly Counter[] {
  const configuration = 'sequencer_synchronizer_configuration';
  const scope = requireText(requireSingleRow(facts, configuration), configuration, 'physical_synchronizer_id');
  const [block] = requireTableRows(facts, 'seq_block_height');
  const table = 'seq_block_height';
  const column = 'latest_event_ts';
  const ofBlock = block && { value: requireInteger(block, table, column), source: `${table}.${column}` };
  const watermark = readLowestOnlineWatermark(facts);
  const isBehind =
    ofBlock === undefined || (watermark !== undefined && BigInt(watermark.value) < BigInt(ofBlock.value));
  const position = isBehind ? watermark : ofBlock;
  if (position === undefined) throw new PositionUnclear('seq_block_height and sequencer_watermarks are both empty');
  return [
    { name: 'position', scope, unit: 'microseconds', ...position },
    ...requireTableRows(facts, SEQUENCER_HEIGHT).map((height) =>
      toCounter('block-height', 'block', height, table, 'height'),
    ),
  ];
}

/** Key in `Facts` of the query that lists each sequencer instance's watermark and whether it is online. */
export const SEQUENCER_INSTANCES = 'sequencer_watermarks.sequencer_online';

/**
 * Returns the lowest watermark of the online instances (`safeWatermark` in Canton's `DbSequencerStore`). If none is
 * online, as after a clean stop, returns the highest watermark, because no earlier event can still be written.
 */
function readLowestOnlineWatermark(facts: Facts): Pick<Counter, 'value' | 'source'> | undefined {
  const table = 'sequencer_watermarks';
  const column = 'watermark_ts';
  const [highest] = requireTableRows(facts, table);
  if (highest === undefined) return undefined;
  const instances = facts[SEQUENCER_INSTANCES] === undefined ? [] : requireTableRows(facts, SEQUENCER_INSTANCES);
  const online = instances.filter(({ sequencer_online: isOnline }) => isOnline === 't' || isOnline === 'true');
  const values = online.map((row) => BigInt(requireInteger(row, table, column)));
  const [least] = values.toSorted((a, b) => Number(a - b));
  const value = requireInteger(highest, table, column);
  return least === undefined || String(least) === value
    ? { value, source: `${table}.${column}` }
    : { value: String(least), source: `least ${table}.${column} of those online` };
}

/** Key in `Facts` of the query for the sequencer's highest block height. */
export const SEQUENCER_HEIGHT = 'seq_block_height.height';

/** The newest block in the orderer's own database. */
export const readNewestOrdererBlockCounter = (facts: Facts): readonly Counter[] => {
  const table = 'ord_metadata_output_blocks';
  const column = 'block_number';
  return requireTableRows(facts, table).map((row) => toCounter('block-number', 'block', row, table, column));
};

const toCounter = (name: string, unit: Counter['unit'], row: FactRow, table: string, column: string): Counter => ({
  name,
  value: requireInteger(row, table, column),
  unit,
  source: `${table}.${column}`,
});

const OFFSETS_TABLE = 'store_last_ingested_offsets';
export const OFFSETS_QUERY = { table: OFFSETS_TABLE, columns: ['migration_id'], max: 'last_ingested_offset' };
const getMigrationId = (row: FactRow) => BigInt(requireInteger(row, OFFSETS_TABLE, 'migration_id'));

export const readNewestMigrationId = (facts: Facts): bigint | undefined =>
  findMaxBigInt(getRowsOfAllSchemas(facts, OFFSETS_TABLE).map(getMigrationId));

/** The newest offset of the newest migration, over all stores of all apps in the database. */
export function readIngestedOffset(facts: Facts): Counter {
  const table = OFFSETS_TABLE;
  const column = 'last_ingested_offset';
  const newest = readNewestMigrationId(facts);
  const offset = findMaxBigInt(
    getRowsOfAllSchemas(facts, table)
      // A store without data has no offset.
      .filter((row) => getMigrationId(row) === newest && row[column] !== null)
      .map((row) => parseHexOffset(requireText(row, table, column), `${table}.${column}`)),
  );
  if (offset === undefined) throw new PositionUnclear(`${table} has no offset: the app has no data yet`);
  return { name: 'ingested-offset', value: String(offset), unit: 'offset', source: `${table}.${column}` };
}

const findMaxBigInt = (values: readonly bigint[]): bigint | undefined =>
  values.reduce<bigint | undefined>((max, value) => (max === undefined || value > max ? value : max), undefined);

/** Parses a ledger offset of Splice's stores: hexadecimal text, padded with zeros to nine bytes. */
function parseHexOffset(text: string, source: string): bigint {
  if (!/^[0-9a-f]{18}$/.test(text))
    throw new PositionUnclear(`${source} is ${quoteValue(text)}, not 18 hexadecimal digits`);
  return BigInt(`0x${text}`);
}
