import type pg from 'pg';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { startTestPostgres } from '../postgres/test-server.ts';
import { connectPostgres } from './demo-network.ts';

const NAMESPACE = `1220${'ab'.repeat(32)}`;
export type Role = 'app' | 'participant' | 'mediator' | 'sequencer' | 'cantonbft';

export interface TopologyPart {
  readonly name: string;
  readonly role: Role;
  /** For an app: its participant. */
  readonly reads?: string;
  /** For a participant: its first offset. Each participant counts for itself. */
  readonly from?: number;
  /** Default: `first`. */
  readonly synchronizer?: string;
}

/** Databases of any number of Canton nodes on one server, with the tables that positions are read from. */
export interface Topology {
  readonly env: Readonly<Record<string, string>>;
  /** `NAME: { role, reads, postgres }` for each of these; default: for all. */
  components(names?: readonly string[]): string;
  /** Processes one event: the sequencers order it, the others receive it, and each app reads its own participant. */
  event(): Promise<void>;
  stop(): Promise<void>;
}

const formatScope = ({ synchronizer = 'first' }: TopologyPart) => `${synchronizer}::${NAMESPACE}::35-0`;

function buildSchemaSql(part: TopologyPart): string {
  const { name, role, from = 1 } = part;
  const node = `CREATE TABLE common_node_id (identifier text, namespace text);
    INSERT INTO common_node_id VALUES ('${name}', '${NAMESPACE}');`;
  const member = `${node}
    CREATE TABLE common_static_strings (id int, string text, source int);
    INSERT INTO common_static_strings VALUES (1, '${formatScope(part)}', 3);
    CREATE TABLE common_sequenced_events (physical_synchronizer_idx int, ts bigint);`;
  const configuration = `CREATE TABLE ${role}_synchronizer_configuration (physical_synchronizer_id text);
    INSERT INTO ${role}_synchronizer_configuration VALUES ('${formatScope(part)}');`;
  switch (role) {
    case 'app':
      return `CREATE TABLE store_last_ingested_offsets (migration_id bigint, last_ingested_offset text);
        INSERT INTO store_last_ingested_offsets VALUES (0, lpad('1', 18, '0'));`;
    case 'participant':
      return `${member}
        CREATE TABLE lapi_parameters (ledger_end bigint, participant_id text);
        INSERT INTO lapi_parameters VALUES (${from}, '${name}::${NAMESPACE}');`;
    case 'mediator':
      return `${member}${configuration} CREATE TABLE med_response_aggregations (request_id bigint);`;
    case 'sequencer':
      return `${node}${configuration}
        CREATE TABLE sequencer_watermarks (watermark_ts bigint, sequencer_online boolean);
        CREATE TABLE seq_block_height (height bigint, latest_event_ts bigint);`;
    case 'cantonbft':
      return `${node} CREATE TABLE ord_metadata_output_blocks (block_number bigint);`;
  }
}

export async function startTopology(parts: readonly TopologyPart[]): Promise<Topology> {
  const server = await startTestPostgres();
  const clients = new Map<string, pg.Client>();
  const stop = async () => {
    for (const client of clients.values()) await client.end();
    await server.stop();
  };
  try {
    for (const part of parts) clients.set(part.name, await createPartDatabase(part, server));
  } catch (error) {
    await stop();
    throw error;
  }
  const toEnvName = (name: string) => name.replaceAll('-', '_').toUpperCase();
  let height = 0;
  return {
    env: Object.fromEntries(parts.map(({ name }) => [toEnvName(name), server.url(name)])),
    components: (names) =>
      parts
        .filter(({ name }) => names?.includes(name) ?? true)
        .map(({ name, role, reads }) => {
          const source = reads === undefined ? '' : `reads: ${reads}, `;
          return `${name}: { role: ${role}, ${source}postgres: { url: { env: ${toEnvName(name)} } } }`;
        })
        .join(', '),
    event: async () => {
      height += 1;
      const at = BigInt(Date.now()) * 1000n;
      for (const role of ['sequencer', 'cantonbft', 'mediator', 'participant', 'app'] as const) {
        for (const part of parts.filter((each) => each.role === role)) {
          const source = await readLedgerEnd(role === 'app' ? clients.get(part.reads ?? '') : undefined);
          await clients.get(part.name)?.query(EVENT[role](String(at), height, source));
        }
      }
    },
    stop,
  };
}

async function createPartDatabase(part: TopologyPart, server: ThrowawayPostgres): Promise<pg.Client> {
  const admin = await connectPostgres(server.url('postgres'));
  await admin.query(`CREATE DATABASE "${part.name}"`);
  await admin.end();
  const client = await connectPostgres(server.url(part.name));
  await client.query(buildSchemaSql(part));
  return client;
}

async function readLedgerEnd(participant: pg.Client | undefined): Promise<string> {
  const answer = await participant?.query('SELECT ledger_end::text AS offset FROM lapi_parameters');
  return answer?.rows[0]?.offset ?? '1';
}

const EVENT: Readonly<Record<Role, (at: string, height: number, source: string) => string>> = {
  sequencer: (at, height) => `INSERT INTO seq_block_height VALUES (${height}, ${at});
    INSERT INTO sequencer_watermarks VALUES (${at}, true);
    DELETE FROM sequencer_watermarks WHERE watermark_ts < ${at}`,
  cantonbft: (_at, height) => `INSERT INTO ord_metadata_output_blocks VALUES (${height})`,
  mediator: (at) => `INSERT INTO common_sequenced_events VALUES (1, ${at})`,
  participant: (at) => `INSERT INTO common_sequenced_events VALUES (1, ${at});
    UPDATE lapi_parameters SET ledger_end = ledger_end + 1`,
  app: (_at, _height, source) =>
    `UPDATE store_last_ingested_offsets SET last_ingested_offset = lpad(to_hex(${source}::bigint), 18, '0')`,
};
