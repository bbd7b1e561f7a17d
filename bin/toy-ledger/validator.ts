import { setTimeout as sleep } from 'node:timers/promises';
import { Client } from 'pg';
import { startSimulatedLedgerTraffic } from '#cli/demo/network/causal-load.ts';
import { createDemoTables, type DemoDatabases, type Sql } from '#cli/demo/network/databases.ts';
import { deriveParticipant } from './participant.ts';
import { createWallets } from './wallets.ts';

/**
 * Without an action, it creates the tables and a short history. `destroy` commits what only the transaction log has, and
 * then drops the participant's tables.
 */
export type ToyRequest =
  { readonly action?: 'read' | 'destroy' } | { readonly action: 'run'; readonly seconds: number };

export interface ToyState {
  /** The participant's ledger end. */
  readonly offset: number;
  /** A whole second at which it had that offset, on the database's clock. */
  readonly at: string;
}

const FIRST_UPDATES = 20n;
const now = () => new Date();

/** The trial's Lambda in the databases' VPC, which plays the validator. */
export async function handler(request: ToyRequest): Promise<ToyState> {
  // If an idle connection breaks, the next query reports it.
  const createClient = (variable: string) => new Client(process.env[variable]).on('error', () => {});
  const app = createClient('APP_URL');
  const participant = createClient('PARTICIPANT_URL');
  try {
    await Promise.all([app.connect(), participant.connect()]);
    await participant.query('SET search_path = participant');
    const databases = { app: toSql(app), participant: toSql(participant) };
    if (request.action === undefined) await fill(databases);
    if (request.action === 'run') await commitUntil(databases, Date.now() + request.seconds * 1000);
    if (request.action === 'destroy') await commitUntil(databases, Date.now() + 2000).then(() => sleep(1000));
    const { rows } = await participant.query(
      "SELECT ledger_end, date_trunc('second', now()) AS at FROM lapi_parameters",
    );
    if (request.action === 'destroy')
      await sleep(1000).then(() => participant.query('DROP SCHEMA participant CASCADE'));
    return { offset: Number(rows[0].ledger_end), at: rows[0].at.toISOString() };
  } finally {
    await Promise.all([app.end(), participant.end()]);
  }
}

async function fill(databases: DemoDatabases): Promise<void> {
  const identity = deriveParticipant();
  await createDemoTables(databases, identity);
  await createWallets(databases, identity);

  const load = await startSimulatedLedgerTraffic({ ...databases, updatesPerSecond: 100, now });
  await load.waitForOffset(FIRST_UPDATES);
  await load.stop();
}

async function commitUntil(databases: DemoDatabases, end: number): Promise<void> {
  // Invocations overlap, so that the node stays connected. Only one at a time commits.
  await databases.participant.query('SELECT pg_advisory_lock(1)');
  const load = await startSimulatedLedgerTraffic({ ...databases, updatesPerSecond: 1, now });
  await sleep(Math.max(0, end - Date.now()));
  await load.stop();
}

const toSql = (client: Client): Sql => ({
  query: (text, values) => client.query(text, values),
  exec: (script) => client.query(script),
});
