import type { FactRow, Facts } from '../../core/sets/facts.ts';
import type { Counter } from '../../core/sets/positions.ts';
import {
  onlyRow,
  PositionUnclear,
  rowsOf,
  rowsOfAllSchemas,
  shown,
  textIn,
  WrongDatabase,
  wholeIn,
} from '../tables.ts';

/** Adds the prefix of `PAR::name::1220…`, which only the node's own tables leave out. */
function memberId(prefix: 'PAR' | 'MED' | 'SEQ', id: string, source: string): string {
  const bare = id.startsWith(`${prefix}::`) ? id.slice(prefix.length + 2) : id;
  if (!/^.+::1220[0-9a-f]{64}$/.test(bare)) {
    throw new PositionUnclear(`${source} is ${shown(id)}, not name::1220 and 64 hexadecimal digits`);
  }
  return `${prefix}::${bare}`;
}

/** Every node of Canton has this table, whatever its role. */
export const NODE_TABLE = 'common_node_id';

export function nodeId(prefix: 'PAR' | 'MED' | 'SEQ', facts: Facts): string {
  const row = onlyRow(facts, NODE_TABLE);
  const id = `${textIn(row, NODE_TABLE, 'identifier')}::${textIn(row, NODE_TABLE, 'namespace')}`;
  return memberId(prefix, id, NODE_TABLE);
}

/** The participant's id in the ledger API's tables. It must be the same as the node's id. */
export function participantId(facts: Facts): string {
  const table = 'lapi_parameters';
  const ledger = memberId('PAR', textIn(onlyRow(facts, table), table, 'participant_id'), `${table}.participant_id`);
  const node = nodeId('PAR', facts);
  if (ledger !== node) throw new PositionUnclear(`lapi_parameters has ${ledger}, but common_node_id has ${node}`);
  return ledger;
}

export function ledgerEnd(facts: Facts): Counter {
  const [table, column] = ['lapi_parameters', 'ledger_end'];
  const row = onlyRow(facts, table);
  if (row[column] === null) throw new WrongDatabase('the participant is empty: its ledger_end is null');
  return { name: 'ledger-end', value: wholeIn(row, table, column), unit: 'offset', source: `${table}.${column}` };
}

/** For each physical synchronizer, the newest event that this node has received. */
export function sequencedEvents(facts: Facts): readonly Counter[] {
  const table = 'common_sequenced_events';
  const names = synchronizerNames(facts);
  const counters = rowsOf(facts, table).map((row): Counter => {
    const index = wholeIn(row, table, 'physical_synchronizer_idx');
    const scope = names.get(index);
    if (scope === undefined) throw new PositionUnclear(`common_static_strings has no name for synchronizer ${index}`);
    const value = wholeIn(row, table, 'ts');
    return { name: 'sequenced-ts', scope, value, unit: 'microseconds', source: `${table}.ts` };
  });
  const twice = counters.find(({ scope }, i) => counters.findIndex((other) => other.scope === scope) !== i);
  if (twice !== undefined) throw new PositionUnclear(`${table} counts events of ${twice.scope} twice`);
  return counters;
}

function synchronizerNames(facts: Facts): ReadonlyMap<string, string> {
  const table = 'common_static_strings';
  const named = (row: FactRow) => [wholeIn(row, table, 'id'), textIn(row, table, 'string')] as const;
  return new Map(rowsOf(facts, table).map(named));
}

/** What readers of the sequencer can see: its newest block, up to the watermark. */
export function sequencerPosition(facts: Facts): readonly Counter[] {
  const configuration = 'sequencer_synchronizer_configuration';
  const scope = textIn(onlyRow(facts, configuration), configuration, 'physical_synchronizer_id');
  const [block] = rowsOf(facts, 'seq_block_height');
  const [table, column] = ['seq_block_height', 'latest_event_ts'];
  const ofBlock = block && { value: wholeIn(block, table, column), source: `${table}.${column}` };
  const watermark = readableWatermark(facts);
  const isBehind =
    ofBlock === undefined || (watermark !== undefined && BigInt(watermark.value) < BigInt(ofBlock.value));
  const position = isBehind ? watermark : ofBlock;
  if (position === undefined) throw new PositionUnclear('seq_block_height and sequencer_watermarks are both empty');
  return [
    { name: 'position', scope, unit: 'microseconds', ...position },
    ...rowsOf(facts, SEQUENCER_HEIGHT).map((height) =>
      blockCounter('block-height', height, 'seq_block_height', 'height'),
    ),
  ];
}

/** Name of the second query to `sequencer_watermarks`. */
export const SEQUENCER_INSTANCES = 'sequencer_watermarks.sequencer_online';

/**
 * The lowest watermark of the instances that are online (Canton's `DbSequencerStore`, `safeWatermark`). If none is
 * online, as after a clean stop, the highest one, because nothing more is written before it.
 */
function readableWatermark(facts: Facts): Pick<Counter, 'value' | 'source'> | undefined {
  const [table, column] = ['sequencer_watermarks', 'watermark_ts'];
  const [largest] = rowsOf(facts, table);
  if (largest === undefined) return undefined;
  const instances = facts[SEQUENCER_INSTANCES] === undefined ? [] : rowsOf(facts, SEQUENCER_INSTANCES);
  const online = instances.filter(({ sequencer_online: isOnline }) => isOnline === 't' || isOnline === 'true');
  const values = online.map((row) => BigInt(wholeIn(row, table, column)));
  const least = values.reduce<bigint | undefined>(
    (min, value) => (min === undefined || value < min ? value : min),
    undefined,
  );
  const value = wholeIn(largest, table, column);
  return least === undefined || String(least) === value
    ? { value, source: `${table}.${column}` }
    : { value: String(least), source: `least ${table}.${column} of those online` };
}

/** Name of the second query to `seq_block_height`. */
export const SEQUENCER_HEIGHT = 'seq_block_height.height';

/** The newest block in the orderer's own database. */
export const ordererBlock = (facts: Facts): readonly Counter[] => {
  const [table, column] = ['ord_metadata_output_blocks', 'block_number'];
  return rowsOf(facts, table).map((row) => blockCounter('block-number', row, table, column));
};

const blockCounter = (name: string, row: FactRow, table: string, column: string): Counter => ({
  name,
  value: wholeIn(row, table, column),
  unit: 'block',
  source: `${table}.${column}`,
});

/** The newest offset of the newest migration, over all stores of all apps in the database. */
export function ingestedOffset(facts: Facts): Counter {
  const [table, column] = ['store_last_ingested_offsets', 'last_ingested_offset'];
  const migrationOf = (row: FactRow) => BigInt(wholeIn(row, table, 'migration_id'));
  const rows = rowsOfAllSchemas(facts, table);
  const newest = largest(rows.map(migrationOf));
  const offset = largest(
    rows
      // A store without data has no offset.
      .filter((row) => migrationOf(row) === newest && row[column] !== null)
      .map((row) => offsetOf(textIn(row, table, column), `${table}.${column}`)),
  );
  if (offset === undefined) throw new PositionUnclear(`${table} has no offset: the app has no data yet`);
  return { name: 'ingested-offset', value: String(offset), unit: 'offset', source: `${table}.${column}` };
}

const largest = (values: readonly bigint[]): bigint | undefined =>
  values.reduce<bigint | undefined>((max, value) => (max === undefined || value > max ? value : max), undefined);

/** Parses a ledger offset of Splice's stores: hexadecimal text, padded with zeros to nine bytes. */
function offsetOf(text: string, source: string): bigint {
  if (!/^[0-9a-f]{18}$/.test(text)) throw new PositionUnclear(`${source} is ${shown(text)}, not 18 hexadecimal digits`);
  return BigInt(`0x${text}`);
}
