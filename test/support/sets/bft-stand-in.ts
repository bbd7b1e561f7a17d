import { setTimeout as sleep } from 'node:timers/promises';
import pg from 'pg';

// A participant, a BFT orderer and its sequencer in PostgreSQL, with the rows that decide whether Canton starts.

const NAMESPACE = `1220${'ab'.repeat(32)}`;
export const BFT_DATABASES = ['participant', 'cantonbft', 'sequencer'] as const;
export type BftDatabase = (typeof BFT_DATABASES)[number];

/** The statements that create each database's tables. A successor has no event of its own. */
export function buildBftSchemas(serial: number): Record<BftDatabase, string> {
  const scope = `net::${NAMESPACE}::35-${serial}`;
  const buildNode = (name: string) => `
    CREATE TABLE common_node_id AS SELECT '${name}' AS identifier, '${NAMESPACE}' AS namespace;
    CREATE TABLE common_static_strings AS SELECT 1 AS id, '${scope}' AS string, 2 AS source;
    CREATE TABLE common_sequenced_events (physical_synchronizer_idx int, ts bigint);`;
  return {
    participant: `${buildNode('participant')}
      CREATE TABLE contracts (id int);
      CREATE TABLE lapi_parameters AS SELECT 1::bigint AS ledger_end, 'participant::${NAMESPACE}' AS participant_id;`,
    cantonbft: `
      CREATE TABLE ord_epochs (epoch_number bigint, start_block_number bigint, epoch_length bigint, topology_ts bigint);
      CREATE TABLE ord_metadata_output_epochs (epoch_number bigint);
      CREATE TABLE ord_metadata_output_blocks (epoch_number bigint, block_number bigint);
      CREATE TABLE ord_pbft_messages_completed (epoch_number bigint, block_number bigint);
      INSERT INTO ord_epochs VALUES (0, 0, 10, 1);`,
    sequencer: `${buildNode('sequencer')}
      CREATE TABLE sequencer_synchronizer_configuration AS SELECT '${scope}' AS physical_synchronizer_id;
      CREATE TABLE sequencer_members AS SELECT 'PAR::participant::${NAMESPACE}' AS member, true AS enabled;
      CREATE TABLE sequencer_watermarks AS SELECT 0::bigint AS watermark_ts, true AS sequencer_online;
      CREATE TABLE seq_block_height (height bigint, latest_event_ts bigint);
      ${serial === 0 ? 'INSERT INTO common_sequenced_events VALUES (1, 1);' : ''}`,
  };
}

export interface BftStandIn extends AsyncDisposable {
  /** Orders blocks. The sequencer ignores those that it already has, as Canton's does. */
  order(blocks: number): Promise<void>;
  /** Orders a block every few milliseconds, until `work` has ended. */
  whileOrdering<T>(work: Promise<T>, pauseMs?: number): Promise<T>;
}

/** Holds a connection to each database, as a running node does. */
export async function startBftStandIn(getUrl: (database: BftDatabase) => string): Promise<BftStandIn> {
  const connect = async (database: BftDatabase) => {
    const client = new pg.Client({ connectionString: getUrl(database) });
    await client.connect();
    return client;
  };
  const [participant, orderer, sequencer] = [
    await connect('participant'),
    await connect('cantonbft'),
    await connect('sequencer'),
  ];
  const readNext = async (client: pg.Client, table: string, column: string): Promise<number> =>
    Number((await client.query(`SELECT coalesce(max(${column}) + 1, 0) AS next FROM ${table}`)).rows[0].next);

  async function orderBlock(): Promise<void> {
    const block = await readNext(orderer, 'ord_pbft_messages_completed', 'block_number');
    const epoch = Math.floor(block / 10);
    await orderer.query(`INSERT INTO ord_pbft_messages_completed VALUES (${epoch}, ${block})`);
    await orderer.query(`INSERT INTO ord_metadata_output_blocks VALUES (${epoch}, ${block})`);

    if (block >= (await readNext(sequencer, 'seq_block_height', 'height'))) {
      const time = Date.now() * 1000 + block;
      await sequencer.query(`INSERT INTO seq_block_height VALUES (${block}, ${time})`);
      await sequencer.query(`UPDATE sequencer_watermarks SET watermark_ts = ${time}`);
      await participant.query(`INSERT INTO common_sequenced_events VALUES (1, ${time})`);
    }
    if (block % 10 === 9) await orderer.query(`INSERT INTO ord_epochs VALUES (${epoch + 1}, ${block + 1}, 10, 1)`);
  }

  return {
    async order(blocks) {
      for (let left = blocks; left > 0; left -= 1) await orderBlock();
    },
    async whileOrdering(work, pauseMs = 40) {
      const state = { isOver: false };
      const loop = async () => {
        for (; !state.isOver; await sleep(pauseMs)) await orderBlock();
      };
      const [result] = await Promise.all([work.finally(() => Object.assign(state, { isOver: true })), loop()]);
      return result;
    },
    async [Symbol.asyncDispose]() {
      for (const client of [participant, orderer, sequencer]) await client.end();
    },
  };
}
