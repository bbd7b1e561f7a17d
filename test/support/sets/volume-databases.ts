import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { startTestPostgres } from '../postgres/test-server.ts';
import { connectPostgres } from './demo-network.ts';

const NAMESPACE = `1220${'ab'.repeat(32)}`;
const SCOPE = `first::${NAMESPACE}::35-0`;
const buildNodeSchema = (name: string) => `CREATE TABLE common_node_id (identifier text, namespace text);
  INSERT INTO common_node_id VALUES ('${name}', '${NAMESPACE}');`;
const TABLES = {
  participant: `${buildNodeSchema('participant')}
    CREATE TABLE common_static_strings (id int, string text, source int);
    INSERT INTO common_static_strings VALUES (1, '${SCOPE}', 3);
    CREATE TABLE common_sequenced_events (physical_synchronizer_idx int, ts bigint);
    CREATE TABLE lapi_parameters (ledger_end bigint, participant_id text);
    INSERT INTO lapi_parameters VALUES (1, 'participant::${NAMESPACE}');`,
  sequencer: `${buildNodeSchema('sequencer')}
    CREATE TABLE sequencer_synchronizer_configuration (physical_synchronizer_id text);
    INSERT INTO sequencer_synchronizer_configuration VALUES ('${SCOPE}');
    CREATE TABLE sequencer_watermarks (watermark_ts bigint, sequencer_online boolean);
    CREATE TABLE seq_block_height (height bigint, latest_event_ts bigint);`,
};

/** Settings with which a server's files are crash-consistent at any moment. */
export const CRASH_SAFE_SETTINGS = { fsync: 'on', full_page_writes: 'on', synchronous_commit: 'on' };

/** A server with the databases of a participant and its sequencer, as they are on a volume. */
export async function startVolumeDatabases(
  settings: Readonly<Record<string, string>> = CRASH_SAFE_SETTINGS,
): Promise<ThrowawayPostgres> {
  const server = await startTestPostgres({ settings });
  for (const [name, tables] of Object.entries(TABLES)) {
    await queryValue(server.url('postgres'), `CREATE DATABASE ${name}`);
    await queryValue(server.url(name), tables);
  }
  return server;
}

/** Lets the sequencer order an event, and the participant take it in. */
export async function appendEvent(server: ThrowawayPostgres, at: number): Promise<void> {
  await queryValue(
    server.url('sequencer'),
    `INSERT INTO seq_block_height VALUES (${at}, ${at}); DELETE FROM sequencer_watermarks;
    INSERT INTO sequencer_watermarks VALUES (${at}, true)`,
  );
  await queryValue(
    server.url('participant'),
    `INSERT INTO common_sequenced_events VALUES (1, ${at});
    UPDATE lapi_parameters SET ledger_end = ledger_end + 1`,
  );
}

/** Runs SQL in a session of its own. Resolves to the `value` of the first row. */
export async function queryValue(url: string, sql: string): Promise<string | undefined> {
  const client = await connectPostgres(url);
  try {
    return (await client.query<{ value: string }>(sql)).rows?.[0]?.value;
  } finally {
    await client.end();
  }
}
