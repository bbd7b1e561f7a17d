import { existsSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Client } from 'pg';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { encodeMessage, wrapVersionedMessage } from '#protocols/canton/protobuf.ts';
import { createTempFolder } from '../chain/geth.ts';
import { type CliOptions, runCli } from '../cli/cli.ts';
import { startTestPostgres } from '../postgres/test-server.ts';
import { connectPostgres } from './demo-network.ts';

// Four BFT sequencers and a participant in PostgreSQL. Each is a node of the config, with commands that start and stop it.

export const SEQUENCERS = ['s1', 's2', 's3', 's4'];
const ALL = [...SEQUENCERS, 'bank'];

/** The variable with the address of a database. An orderer may be moved to the database `NAME-orderer`. */
export const toVariable = (database: string): string => database.toUpperCase().replace('-', '_');

const NAMESPACE = `1220${'ab'.repeat(32)}`;
const SCOPE = `net::${NAMESPACE}::36-0`;
const EPOCH_BLOCKS = 40;

const buildNode = (name: string): string => `
  CREATE TABLE common_node_id AS SELECT '${name}' AS identifier, '${NAMESPACE}' AS namespace;
  CREATE TABLE common_static_strings AS SELECT 1 AS id, '${SCOPE}' AS string, 2 AS source;
  CREATE TABLE common_sequenced_events (physical_synchronizer_idx int, ts bigint);`;

const MEMBERS = [...SEQUENCERS.map((name) => `SEQ::${name}`), 'PAR::bank'].map((id) => `('${id}::${NAMESPACE}', true)`);

const SEQUENCER_TABLES = `
  CREATE TABLE sequencer_synchronizer_configuration AS SELECT '${SCOPE}' AS physical_synchronizer_id;
  CREATE TABLE sequencer_members (member, enabled) AS VALUES ${MEMBERS.join(', ')};
  CREATE TABLE sequencer_watermarks AS SELECT 0::bigint AS watermark_ts, true AS sequencer_online;
  CREATE TABLE seq_block_height (height bigint, latest_event_ts bigint);
  CREATE TABLE ord_epochs (epoch_number bigint, start_block_number bigint, epoch_length bigint, topology_ts bigint);
  CREATE TABLE ord_metadata_output_epochs (epoch_number bigint);
  CREATE TABLE ord_metadata_output_blocks (epoch_number bigint, block_number bigint, bft_ts bigint);
  CREATE TABLE ord_pbft_messages_completed (epoch_number bigint, block_number bigint);
  CREATE TABLE ord_output_lower_bound (epoch_number bigint, block_number bigint);
  CREATE TABLE ord_availability_batch (id varchar, batch bytea, epoch_number bigint, PRIMARY KEY (epoch_number, id))
    PARTITION BY RANGE (epoch_number);
  CREATE TABLE ord_availability_batch_p0 PARTITION OF ord_availability_batch FOR VALUES FROM (-1) TO (1500);`;

const PARTICIPANT_TABLES = `CREATE TABLE lapi_parameters AS SELECT 1::bigint AS ledger_end, 'bank::${NAMESPACE}' AS participant_id;`;

/** Stores the blocks that a sequencer lacks. `times`: those of all blocks. */
const buildStore = (times: readonly number[]): string => `
  CREATE TEMP TABLE added ON COMMIT DROP AS
    SELECT n - 1 AS block, (n - 1) / ${EPOCH_BLOCKS} AS epoch, ts FROM unnest('{${times.join()}}'::bigint[]) WITH ORDINALITY AS given (ts, n)
    WHERE n - 1 > (SELECT coalesce(max(height), -1) FROM seq_block_height);
  INSERT INTO ord_epochs SELECT epoch, block, ${EPOCH_BLOCKS}, 1 FROM added WHERE block % ${EPOCH_BLOCKS} = 0;
  INSERT INTO ord_pbft_messages_completed SELECT epoch, block FROM added;
  INSERT INTO ord_metadata_output_blocks SELECT epoch, block, ts FROM added;
  INSERT INTO seq_block_height SELECT block, ts FROM added;
  UPDATE sequencer_watermarks SET watermark_ts = (SELECT max(latest_event_ts) FROM seq_block_height);`;

const buildEvent = (times: readonly number[]): string =>
  `INSERT INTO common_sequenced_events VALUES (1, ${times.at(-1)})`;

/** Stores a `SequencerSynchronizerState`, as Canton does. */
function buildTopologyChange(serial: number, active: readonly string[], rejection?: string): string {
  const state = encodeMessage(...active.map((name) => [3, Buffer.from(`${name}::${NAMESPACE}`)] as const));
  const transaction = wrapVersionedMessage(encodeMessage([2, BigInt(serial)], [3, encodeMessage([13, state])]));
  const signed = wrapVersionedMessage(encodeMessage([1, transaction]));
  return `
    INSERT INTO common_static_strings SELECT 2, '${SCOPE}', 3 EXCEPT TABLE common_static_strings;
    CREATE TABLE IF NOT EXISTS common_topology_transactions
      (store_id int, transaction_type int, serial_counter int, is_proposal bool, rejection_reason text, instance bytea);
    INSERT INTO common_topology_transactions
      VALUES (2, 13, ${serial}, false, nullif('${rejection ?? ''}', ''), decode('${signed.toString('hex')}', 'hex'));`;
}

export async function createSequencerSite(configured: readonly string[] = ALL) {
  const server = await startTestPostgres();
  const folder = await createTempFolder();
  const cwd = folder.path;

  const sql = async (database: string, text: string) => {
    const client = await connectPostgres(server.url(database));
    try {
      return (await client.query(text)).rows;
    } finally {
      await client.end();
    }
  };
  for (const name of ALL) {
    await sql('postgres', `CREATE DATABASE ${name}`);
    await sql(name, buildNode(name) + (name === 'bank' ? PARTICIPANT_TABLES : SEQUENCER_TABLES));
  }

  const toNode = (name: string) => ({
    name,
    protocol: 'canton',
    deployment: { commands: { start: `echo ${name} >> starts; touch ${name}.up`, stop: `rm -f ${name}.up` } },
    components: { [name === 'bank' ? 'participant' : 'sequencer']: { postgres: { url: { env: toVariable(name) } } } },
  });
  const config = {
    network: 'acme',
    vault: { folder: './vault' },
    encryption: 'none',
    signing: { keyFile: './key.pem' },
  };
  const configure = (nodes: readonly object[]) =>
    writeFile(join(cwd, 'ledgerhold.yaml'), JSON.stringify({ ...config, nodes }));
  await configure(configured.map(toNode));
  await generateSigningKeyFile(join(cwd, 'key.pem'));

  const databases = [...ALL, ...SEQUENCERS.map((name) => `${name}-orderer`)];
  const urls = Object.fromEntries(databases.map((name) => [toVariable(name), server.url(name)]));
  const env = { ...process.env, ...urls, XDG_STATE_HOME: join(cwd, 'state') };
  const run = (args: readonly string[], options: Partial<CliOptions> = {}) => runCli(args, { cwd, env, ...options });
  const firstTime = (Date.now() - 600_000) * 1000;

  return {
    cwd,
    sql,
    run,
    toNode,
    configure,
    url: (database: string) => server.url(database),

    /** Brings these nodes to a block of the one history. */
    async advance(height: number, names = ALL) {
      const times = Array.from({ length: height + 1 }, (_, block) => firstTime + block * 1000);
      for (const name of names) await sql(name, name === 'bank' ? buildEvent(times) : buildStore(times));
    },
    /** Makes `active` the synchronizer's sequencers, in the databases of `names`. */
    async changeTopology(names: readonly string[], serial: number, active: readonly string[], rejection?: string) {
      for (const name of names) await sql(name, buildTopologyChange(serial, active, rejection));
    },
    async backUp(names: readonly string[]) {
      for (const name of names) {
        const { exit, stderr } = await run(['backup', '--node', name]);
        if (exit !== 0) throw new Error(stderr);
      }
    },
    async lose(names: readonly string[]) {
      for (const name of names) await sql('postgres', `DROP DATABASE ${name}`);
    },
    listStarts: async () => (await readFile(join(cwd, 'starts'), 'utf8').catch(() => '')).split('\n').filter(Boolean),

    /** Runs each node from its start command on, and `survivors` at once. */
    async runNodes(survivors: readonly string[] = [], behavior: Behavior = {}): Promise<AsyncDisposable> {
      for (const name of survivors) await writeFile(join(cwd, `${name}.up`), '');
      const isUp = (name: string) => existsSync(join(cwd, `${name}.up`));
      return simulate(isUp, (name) => connectPostgres(server.url(name)), behavior);
    },

    async [Symbol.asyncDispose]() {
      await server.stop();
      await folder[Symbol.asyncDispose]();
    },
  };
}

export type SequencerSite = Awaited<ReturnType<typeof createSequencerSite>>;

interface Behavior {
  /** Whether no block is ordered now. */
  readonly isStuck?: () => Promise<boolean>;
  /** This sequencer gives other times to the blocks that it lacks. */
  readonly forks?: string;
}

/** Three running sequencers order blocks, and each running one gets those of the furthest. */
function simulate(
  isUp: (name: string) => boolean,
  connect: (name: string) => Promise<Client>,
  { isStuck, forks }: Behavior,
): AsyncDisposable {
  const clients = new Map<string, Client>();
  const state = { isOver: false };

  async function followCommands(): Promise<void> {
    for (const name of ALL) {
      const isWanted = isUp(name) && !state.isOver;
      if (isWanted && !clients.has(name)) clients.set(name, await connect(name));
      if (isWanted) continue;

      await clients.get(name)?.end();
      clients.delete(name);
    }
  }

  async function orderBlock(): Promise<void> {
    const running = [...clients].filter(([name]) => name !== 'bank');
    if (running.length < 3 || (await isStuck?.()) === true) return;

    let times: number[] = [];
    for (const [, client] of running) {
      const { rows } = await client.query('SELECT bft_ts FROM ord_metadata_output_blocks ORDER BY block_number');
      if (rows.length > times.length) times = rows.map((row) => Number(row.bft_ts));
    }
    times.push(Date.now() * 1000);

    for (const [name, client] of running)
      await client.query(buildStore(name === forks ? times.map((time) => time + 1) : times));
    await clients.get('bank')?.query(buildEvent(times));
  }

  const loop = (async () => {
    for (; !state.isOver; await sleep(150)) {
      await followCommands();
      await orderBlock();
    }
    await followCommands();
  })();

  return {
    [Symbol.asyncDispose]() {
      state.isOver = true;
      return loop;
    },
  };
}
