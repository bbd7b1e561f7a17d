import type { Client } from 'pg';

/** Values are in PostgreSQL's text form. */
type Row = Readonly<Record<string, string | null>>;
type Tables = Readonly<Record<string, readonly Row[]>>;

type Connect = () => Promise<Client>;

/** The `databases` of a recording in `test/fixtures/canton-orderer`. */
export interface OrdererRows {
  readonly sequencer: Tables;
  /** Absent if the orderer's tables are in the sequencer's database. */
  readonly orderer?: Tables;
}

const SEQUENCER_QUERIES = {
  sequencer_watermarks: 'SELECT * FROM sequencer_watermarks',
  sequencer_synchronizer_configuration: 'SELECT physical_synchronizer_id FROM sequencer_synchronizer_configuration',
  seq_block_height: 'SELECT * FROM seq_block_height ORDER BY height DESC LIMIT 40',
  common_sequenced_events: 'SELECT physical_synchronizer_idx, ts FROM common_sequenced_events ORDER BY ts DESC LIMIT 3',
};

const ORDERER_QUERIES = {
  ord_epochs: 'SELECT * FROM ord_epochs ORDER BY epoch_number DESC LIMIT 12',
  ord_metadata_output_epochs: 'SELECT * FROM ord_metadata_output_epochs ORDER BY epoch_number DESC',
  ord_metadata_output_blocks: 'SELECT * FROM ord_metadata_output_blocks ORDER BY block_number DESC LIMIT 40',
  ord_pbft_messages_completed:
    'SELECT epoch_number, block_number FROM ord_pbft_messages_completed ORDER BY block_number DESC LIMIT 40',
};

/** Reads the rows that decide whether a sequencer starts, newest first. */
export async function readOrdererRows(toSequencer: Connect, toOrderer?: Connect): Promise<OrdererRows> {
  if (toOrderer === undefined)
    return { sequencer: await readTables(toSequencer, { ...SEQUENCER_QUERIES, ...ORDERER_QUERIES }) };

  const orderer = await readTables(toOrderer, ORDERER_QUERIES);
  return { sequencer: await readTables(toSequencer, SEQUENCER_QUERIES), orderer };
}

async function readTables(connect: Connect, queries: Readonly<Record<string, string>>): Promise<Tables> {
  const client = await connect();
  const types = { getTypeParser: () => (text: string) => text };
  const tables: Record<string, Row[]> = {};
  try {
    await client.query('BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY');
    for (const [table, text] of Object.entries(queries))
      tables[table] = (await client.query<Row>({ text, types })).rows;
    return tables;
  } finally {
    await client.end();
  }
}

export interface Heights {
  /** The last block that the sequencer has processed completely. */
  readonly sequencer: number;
  /** The last block that the orderer has handed over. */
  readonly output: number;
  /** The last block that the orderer has ordered. */
  readonly completed: number;
  readonly newestEpoch: number;
  /** The newest epoch has begun, and has no block yet. */
  readonly isAtEpochEnd: boolean;
  /** The newest epoch has a request that may change the topology. */
  readonly isTopologyChanging: boolean;
  /** Whether the sequencer has received an event, such as a topology change. */
  readonly hasOwnEvent: boolean;
}

/** Uses none of the product's code, so that the campaign can contradict the product. */
export function readHeights({ sequencer, orderer = sequencer }: OrdererRows): Heights {
  const listNumbers = (rows: readonly Row[] | undefined, column: string) =>
    (rows ?? []).map((row) => Number(row[column]));
  const findHighest = (rows: readonly Row[] | undefined, column: string) => Math.max(-1, ...listNumbers(rows, column));

  const watermark = Math.min(...listNumbers(sequencer['sequencer_watermarks'], 'watermark_ts'));
  const processed = sequencer['seq_block_height']?.filter((row) => Number(row['latest_event_ts']) <= watermark);
  const output = findHighest(orderer['ord_metadata_output_blocks'], 'block_number');
  const newestEpoch = findHighest(orderer['ord_epochs'], 'epoch_number');
  return {
    sequencer: findHighest(processed, 'height'),
    output,
    completed: findHighest(orderer['ord_pbft_messages_completed'], 'block_number'),
    newestEpoch,
    isAtEpochEnd: findHighest(orderer['ord_epochs'], 'start_block_number') === output + 1,
    isTopologyChanging: findHighest(orderer['ord_metadata_output_epochs'], 'epoch_number') >= newestEpoch,
    hasOwnEvent: findHighest(sequencer['common_sequenced_events'], 'ts') >= 0,
  };
}
