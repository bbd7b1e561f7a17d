import pg from 'pg';
import { APP_DATABASE, PARTICIPANT_DATABASE, startPostgresEngine } from '#cli/demo/network/engines.ts';
import { type DemoNetwork as Network, type NetworkOptions, startDemoNetwork } from '#cli/demo/network/network.ts';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { readTestTime } from '../clock.ts';

export interface DemoNetwork extends Network {
  readonly server: ThrowawayPostgres;
  readonly appUrl: string;
  readonly participantUrl: string;
}

/** For tests of the capture order: the databases must move between any two captures. */
export const FULL_TRAFFIC = { updatesPerSecond: 50 };

/** Starts a toy validator under a light load, on its own PostgreSQL server. */
export async function startPostgresDemoNetwork(options: Partial<NetworkOptions> = {}): Promise<DemoNetwork> {
  const engine = await startPostgresEngine();
  const { server } = engine;
  const network = await startDemoNetwork({
    megabytes: 1,
    updatesPerSecond: 5,
    now: readTestTime,
    ...options,
    engine,
  });
  return Object.assign(network, {
    server,
    appUrl: server.url(APP_DATABASE),
    participantUrl: server.url(PARTICIPANT_DATABASE),
  });
}

export async function connectPostgres(connectionString: string): Promise<pg.Client> {
  const client = new pg.Client({ connectionString });
  // If the connection drops between two queries, the next query reports it.
  client.on('error', () => {});
  await client.connect();
  return client;
}
