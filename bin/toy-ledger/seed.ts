import { Client } from 'pg';
import { startSimulatedLedgerTraffic } from '../../src/cli/demo/network/causal-load.ts';
import { createDemoTables, type Sql } from '../../src/cli/demo/network/databases.ts';
import { deriveParticipant } from './participant.ts';

const UPDATES = 20n;

/** The trial's Lambda that gives two empty databases a toy validator's tables, and a short history. */
export async function handler(): Promise<void> {
  const app = new Client(process.env['APP_URL']);
  const participant = new Client(process.env['PARTICIPANT_URL']);
  try {
    await Promise.all([app.connect(), participant.connect()]);
    const databases = { app: toSql(app), participant: toSql(participant) };
    await createDemoTables(databases, deriveParticipant());
    const load = await startSimulatedLedgerTraffic({ ...databases, updatesPerSecond: 100, now: () => new Date() });
    await load.waitForOffset(UPDATES);
    await load.stop();
  } finally {
    await Promise.all([app.end(), participant.end()]);
  }
}

const toSql = (client: Client): Sql => ({
  query: (text, values) => client.query(text, values),
  exec: (script) => client.query(script),
});
