import type { PGlite } from '@electric-sql/pglite';
import pg from 'pg';
import { importPglite } from '#io/postgres/dumps/pglite-dump.ts';
import { startThrowawayPostgres, type ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import type { DemoDatabases, Sql } from './databases.ts';

/** Both databases on a temporary PostgreSQL server. */
export interface PostgresEngine {
  readonly kind: 'postgres';
  readonly server: ThrowawayPostgres;
  /** Connects at the first query, also after `disconnect`. */
  readonly databases: DemoDatabases;
  /** Closes the node's connections, as if it had stopped. The server keeps running. */
  disconnect(): Promise<void>;
  stop(): Promise<void>;
}

/** Each database is an in-process PGlite. For machines without PostgreSQL. */
export interface PgliteEngine {
  readonly kind: 'pglite';
  readonly app: PGlite;
  readonly participant: PGlite;
  readonly databases: DemoDatabases;
  stop(): Promise<void>;
}

export type Engine = PostgresEngine | PgliteEngine;

/** Database names of a Splice validator under Docker Compose. */
export const APP_DATABASE = 'validator';
export const PARTICIPANT_DATABASE = 'participant';

/** Rejects with `NoPostgresTools` if PostgreSQL's server is not installed. */
export async function startPostgresEngine(signal?: AbortSignal): Promise<PostgresEngine> {
  const server = await startThrowawayPostgres(signal === undefined ? {} : { signal });
  const clients = new Map<string, Promise<pg.Client>>();
  const connect = async (database: string): Promise<pg.Client> => {
    // Splice's participant also sets its schema per connection. The app's queries use qualified table names.
    const client = new pg.Client({ connectionString: server.url(database), options: '-c search_path=participant' });
    // If a connection breaks between queries, the next query reports it.
    client.on('error', () => {});
    await client.connect();
    return client;
  };
  const getOrConnectClient = (database: string): Promise<pg.Client> =>
    clients.getOrInsertComputed(database, () => connect(database));
  const createLazySqlClient = (database: string): Sql => ({
    query: async (text, values) => (await getOrConnectClient(database)).query(text, values),
    exec: async (script) => (await getOrConnectClient(database)).query(script),
  });
  const disconnect = async () => {
    const open = [...clients.values()];
    clients.clear();
    await Promise.allSettled(open.map(async (client) => (await client).end()));
  };
  const stop = async () => {
    await disconnect();
    await server.stop();
  };
  try {
    const admin = createLazySqlClient('postgres');
    for (const database of [APP_DATABASE, PARTICIPANT_DATABASE]) await admin.query(`CREATE DATABASE ${database}`);
    return {
      kind: 'postgres',
      server,
      databases: { app: createLazySqlClient(APP_DATABASE), participant: createLazySqlClient(PARTICIPANT_DATABASE) },
      disconnect,
      stop,
    };
  } catch (error) {
    await stop();
    throw error;
  }
}

export async function startPgliteEngine(): Promise<PgliteEngine> {
  // Loaded lazily: PGlite is 24 MB, and most machines have PostgreSQL.
  const { Engine: PGlite } = await importPglite();
  const app = await PGlite.create();
  const participant = await PGlite.create();
  const stop = async () => void (await Promise.all([app.close(), participant.close()]));
  return { kind: 'pglite', app, participant, databases: { app, participant }, stop };
}
