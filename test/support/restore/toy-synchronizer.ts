import { setTimeout as sleep } from 'node:timers/promises';
import type pg from 'pg';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { readTestTime } from '../clock.ts';
import { startTestPostgres } from '../postgres/test-server.ts';
import { connectPostgres } from '../sets/demo-network.ts';

const SCOPE = `toy::1220${'ab'.repeat(32)}::34-0`;
const ROLES = ['app', 'participant', 'mediator', 'sequencer'] as const;
export type ToyRole = (typeof ROLES)[number];

/** The tables of Canton that positions are read from, and `events`: what a component really knows. */
export const SCHEMA: Readonly<Record<ToyRole, string>> = {
  app: `
    CREATE TABLE events (id bigint PRIMARY KEY, ts bigint NOT NULL);
    CREATE TABLE store_last_ingested_offsets (store_id int, migration_id bigint, last_ingested_offset text);
    INSERT INTO store_last_ingested_offsets VALUES (1, 0, lpad(to_hex(1), 18, '0'));`,
  participant: `
    ${buildMemberSchema('PAR')}
    CREATE TABLE ledger (id bigint PRIMARY KEY, ts bigint NOT NULL);
    CREATE TABLE par_outstanding_acs_commitments (synchronizer_idx int, from_exclusive bigint, to_inclusive bigint,
      counter_participant varchar, matching_state smallint);
    CREATE TABLE lapi_parameters (ledger_end bigint, participant_id text);
    INSERT INTO lapi_parameters VALUES (1, 'par::1220${'ab'.repeat(32)}');
    CREATE TABLE lapi_ledger_end_synchronizer_index (synchronizer_id int, record_time bigint);
    INSERT INTO lapi_ledger_end_synchronizer_index VALUES (3, 1);`,
  mediator: `
    ${buildMemberSchema('MED')}
    CREATE TABLE mediator_synchronizer_configuration (physical_synchronizer_id text);
    INSERT INTO mediator_synchronizer_configuration VALUES ('${SCOPE}');
    CREATE TABLE med_response_aggregations (request_id bigint);`,
  sequencer: `
    ${buildNodeSchema('SEQ')}
    CREATE TABLE events (ts bigint PRIMARY KEY);
    CREATE TABLE sequencer_synchronizer_configuration (physical_synchronizer_id text);
    INSERT INTO sequencer_synchronizer_configuration VALUES ('${SCOPE}');
    CREATE TABLE sequencer_watermarks (watermark_ts bigint, sequencer_online boolean);
    CREATE TABLE seq_block_height (height bigint, latest_event_ts bigint);`,
};

function buildNodeSchema(kind: string): string {
  return `CREATE TABLE common_node_id (identifier text, namespace text);
    INSERT INTO common_node_id VALUES ('${kind.toLowerCase()}', '1220${'ab'.repeat(32)}');`;
}

function buildMemberSchema(kind: string): string {
  return `${buildNodeSchema(kind)}
    CREATE TABLE common_static_strings (id int, string text, source int);
    INSERT INTO common_static_strings VALUES (1, '${SCOPE}', 3);
    CREATE TABLE common_sequenced_events (physical_synchronizer_idx int, ts bigint);`;
}

/** A synchronizer with a participant and its app, each database on a PostgreSQL server of its own. */
export interface ToySynchronizer {
  url(role: ToyRole): string;
  server(role: ToyRole): ThrowawayPostgres;
  /** From the next `start` on, the component uses the database at another address. */
  move(role: ToyRole, url: string): void;
  /** Produces events until it is stopped. Readers first catch up with their sources. */
  start(): void;
  /** Stops after the current event, and closes all connections. */
  stop(): Promise<void>;
  /** Stops these servers in the middle of the work, as a power failure does. */
  crash(roles: readonly ToyRole[]): Promise<void>;
  /** Resolves when the app has one more event. Call it only between `start` and `stop`. */
  oneEvent(): Promise<void>;
  /** Destroys a database. */
  lose(role: ToyRole): Promise<void>;
  /** Events that a component has, and that its source lacks. */
  forks(): Promise<string[]>;
  end(): Promise<void>;
}

/** `pauseMs`: between two events. Without a pause the network takes a whole core, which only a test of the order needs. */
export async function startToySynchronizer(
  settings: Readonly<Record<string, string>> = {},
  pauseMs = 50,
): Promise<ToySynchronizer> {
  const servers = new Map<ToyRole, ThrowawayPostgres>();
  const clients = new Map<ToyRole, pg.Client>();
  const moved = new Map<ToyRole, string>();
  const server = (role: ToyRole): ThrowawayPostgres => {
    const found = servers.get(role);
    if (found === undefined) throw new Error(`no server of ${role}`);
    return found;
  };
  const url = (role: ToyRole): string => moved.get(role) ?? server(role).url(role);
  const query = async (role: ToyRole, text: string, values: unknown[] = []): Promise<Record<string, string>[]> => {
    const client = clients.get(role) ?? (await connectPostgres(url(role)));
    clients.set(role, client);
    return (await client.query(text, values)).rows;
  };
  const disconnect = async () => {
    const open = [...clients.values()];
    clients.clear();
    for (const client of open) await client.end();
  };
  const runAdminSql = async (role: ToyRole, text: string) => {
    const client = await connectPostgres(server(role).url('postgres'));
    await client.query(text);
    await client.end();
  };
  const end = async () => {
    await disconnect();
    for (const server of servers.values()) await server.stop();
  };
  let isOn = false;
  let ingested = 0;
  let work = Promise.resolve();
  const loop = async () => {
    while (isOn) {
      await processEvent(query);
      ingested += 1;
      await sleep(pauseMs);
    }
  };
  try {
    for (const role of ROLES) {
      servers.set(role, await startTestPostgres({ settings }));
      await runAdminSql(role, `CREATE DATABASE ${role}`);
      await query(role, SCHEMA[role]);
    }
  } catch (error) {
    await end();
    throw error;
  }
  const stop = async () => {
    isOn = false;
    await work;
    await disconnect();
  };
  return {
    url,
    server,
    move: (role, to) => void moved.set(role, to),
    start: () => {
      isOn = true;
      work = loop();
      // `stop` gets a failure.
      work.catch(() => {});
    },
    stop,
    crash: async (roles) => {
      await Promise.all(roles.map((role) => server(role).stop()));
      await work.catch(() => {});
      isOn = false;
      work = Promise.resolve();
      await disconnect();
    },
    oneEvent: async () => {
      const before = ingested;
      while (ingested < before + 2) await Promise.race([sleep(5), work]);
    },
    lose: (role) => runAdminSql(role, `DROP DATABASE ${role} WITH (FORCE)`),
    forks: async () => {
      const readEvents = async (role: ToyRole, text: string) =>
        new Set((await query(role, text)).map((row) => row['event']));
      const sequenced = await readEvents('sequencer', 'SELECT ts::text AS event FROM events');
      const received = 'SELECT ts::text AS event FROM common_sequenced_events';
      const ledger = await readEvents('participant', `SELECT id || '/' || ts AS event FROM ledger`);
      const ahead: Record<string, [Set<string | undefined>, Set<string | undefined>]> = {
        participant: [await readEvents('participant', received), sequenced],
        mediator: [await readEvents('mediator', received), sequenced],
        app: [await readEvents('app', `SELECT id || '/' || ts AS event FROM events`), ledger],
      };
      await disconnect();
      return Object.entries(ahead).flatMap(([role, [events, source]]) =>
        [...events].filter((event) => !source.has(event)).map((event) => `${role}: ${event}`),
      );
    },
    end,
  };
}

type Query = (role: ToyRole, text: string, values?: unknown[]) => Promise<Record<string, string>[]>;

/** One event: the sequencer orders it, its members receive it, the participant puts it on its ledger, the app reads it. */
async function processEvent(query: Query): Promise<void> {
  const now = String(BigInt(readTestTime().getTime()) * 1000n);
  await query(
    'sequencer',
    `WITH event AS (INSERT INTO events SELECT greatest($1::bigint, coalesce(max(ts), 0) + 1) FROM events RETURNING ts),
       mark AS (INSERT INTO sequencer_watermarks SELECT ts, true FROM event)
     INSERT INTO seq_block_height SELECT (SELECT count(*) FROM events) + 1, ts FROM event`,
    [now],
  );
  await query('sequencer', 'DELETE FROM sequencer_watermarks WHERE watermark_ts < (SELECT max(ts) FROM events)');
  for (const role of ['mediator', 'participant'] as const) {
    const [last] = await query(role, 'SELECT coalesce(max(ts), 0)::text AS ts FROM common_sequenced_events');
    for (const { ts } of await query('sequencer', 'SELECT ts::text FROM events WHERE ts > $1 ORDER BY ts', [
      last?.['ts'],
    ])) {
      await query(role, 'INSERT INTO common_sequenced_events VALUES (1, $1)', [ts]);
      if (role === 'participant') await appendLedgerEvent(query, ts);
    }
  }
  const [read] = await query('app', 'SELECT coalesce(max(id), 1)::text AS id FROM events');
  for (const { id, ts } of await query(
    'participant',
    'SELECT id::text, ts::text FROM ledger WHERE id > $1 ORDER BY id',
    [read?.['id']],
  )) {
    await query(
      'app',
      `WITH event AS (INSERT INTO events VALUES ($1, $2))
       UPDATE store_last_ingested_offsets SET last_ingested_offset = lpad(to_hex($1::bigint), 18, '0')`,
      [id, ts],
    );
  }
}

const appendLedgerEvent = (query: Query, ts: string | undefined) =>
  query(
    'participant',
    `WITH event AS (INSERT INTO ledger SELECT ledger_end + 1, $1 FROM lapi_parameters),
       time AS (UPDATE lapi_ledger_end_synchronizer_index SET record_time = $1)
     UPDATE lapi_parameters SET ledger_end = ledger_end + 1`,
    [ts],
  );
