import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { runCli } from '../../support/cli/cli.ts';
import { loadTestContext } from '../../support/context.ts';
import { startTestPostgres } from '../../support/postgres/test-server.ts';
import { recover } from '../../support/restore/recover.ts';
import { connectPostgres } from '../../support/sets/demo-network.ts';

const NAMESPACE = `1220${'ab'.repeat(32)}`;
const ROLES = ['mediator', 'cantonbft', 'sequencer'];
const MANUAL_STEPS = [
  'stop-node',
  'stop-other',
  'outside-members',
  'additions-node',
  'additions-other',
  'ready-node',
  'version-node',
];

const formatId = (serial: number): string => `global::${NAMESPACE}::${35 + serial}-${serial}`;

/** Every Canton database has all tables, whatever its role. */
const TABLES = `
  CREATE TABLE common_node_id (identifier text, namespace text);
  CREATE TABLE common_static_strings (id int, string text, source int);
  CREATE TABLE common_sequenced_events (physical_synchronizer_idx int, ts bigint);
  CREATE TABLE lapi_parameters (ledger_end bigint, participant_id text);
  CREATE TABLE lapi_ledger_end_synchronizer_index (synchronizer_id int, record_time bigint);
  CREATE TABLE med_response_aggregations (request_id bigint);
  CREATE TABLE mediator_synchronizer_configuration (physical_synchronizer_id text);
  CREATE TABLE sequencer_synchronizer_configuration (physical_synchronizer_id text);
  CREATE TABLE sequencer_watermarks (watermark_ts bigint, sequencer_online boolean);
  CREATE TABLE seq_block_height (height bigint, latest_event_ts bigint);
  CREATE TABLE ord_metadata_output_blocks (block_number bigint);`;

/** The databases of a super validator through an upgrade. Its app and participant alone are those of a validator. */
export async function startUpgradedNetwork() {
  const server = await startTestPostgres({});
  const folder = await mkdtemp(join(tmpdir(), 'ledgerhold-upgrade-'));
  await generateSigningKeyFile(join(folder, 'signing-key.pem'));
  let shiftMs = 0;
  const now = () => new Date(Date.now() + shiftMs);

  const sql = async (database: string, text: string) => {
    const client = await connectPostgres(server.url(database));
    try {
      await client.query(text);
    } finally {
      await client.end();
    }
  };
  const create = async (database: string, text: string) => {
    await sql('postgres', `CREATE DATABASE ${database}`);
    await sql(database, text);
  };
  const identify = (role: string) => `
    INSERT INTO common_node_id VALUES ('${role}', '${NAMESPACE}');
    INSERT INTO common_static_strings VALUES (0, '${formatId(0)}', 2), (1, '${formatId(1)}', 2);`;
  const formatComponent = (role: string, database: string) => ({
    role,
    postgres: { url: { env: database.toUpperCase() } },
  });

  await create(
    'participant',
    `${TABLES} ${identify('participant')}
     INSERT INTO lapi_parameters VALUES (1, 'participant::${NAMESPACE}');
     INSERT INTO lapi_ledger_end_synchronizer_index VALUES (1, 0);`,
  );
  await create(
    'app',
    `CREATE TABLE store_last_ingested_offsets (migration_id bigint, last_ingested_offset text);
     INSERT INTO store_last_ingested_offsets VALUES (0, lpad('1', 18, '0'));`,
  );

  const ofGenerations = ROLES.flatMap((role) => [`${role}_0`, `${role}_1`]);
  for (const database of ofGenerations) await sql('postgres', `CREATE DATABASE ${database}`);

  const databases = ['app', 'participant', ...ofGenerations];
  const env = {
    ...process.env,
    ...Object.fromEntries(databases.map((name) => [name.toUpperCase(), server.url(name)])),
  };
  const run = (args: string[], cwd = folder) => {
    // Each backup needs a second of its own.
    shiftMs += 1000;
    return runCli(args, { cwd, env, now });
  };

  /** Sequences an event, which the sequencer itself and `readers` then receive. */
  const sequence = async (serial: number, readers = [`mediator_${serial}`, 'participant']) => {
    const ts = now().getTime() * 1000;
    const height = `${serial === 0 ? 900_000 : 0} + count(*)`;
    await sql(`sequencer_${serial}`, `INSERT INTO seq_block_height SELECT ${height}, ${ts} FROM seq_block_height`);
    await sql(
      `cantonbft_${serial}`,
      `INSERT INTO ord_metadata_output_blocks SELECT ${height} FROM ord_metadata_output_blocks`,
    );
    for (const reader of [`sequencer_${serial}`, ...readers]) {
      await sql(
        reader,
        `INSERT INTO common_sequenced_events VALUES (${serial}, ${ts});
         UPDATE sequencer_watermarks SET watermark_ts = ${ts};
         UPDATE lapi_parameters SET ledger_end = ledger_end + 1;
         UPDATE lapi_ledger_end_synchronizer_index SET record_time = ${ts};`,
      );
    }
  };

  const writeNodes = (nodes: readonly object[]) => {
    const settings = { vault: { folder: './vault' }, encryption: 'none', signing: { keyFile: './signing-key.pem' } };
    return writeFile(join(folder, 'ledgerhold.yaml'), JSON.stringify({ network: 'acme', ...settings, nodes }));
  };
  const writeConfig = (protocol: string, components: object) =>
    writeNodes([{ name: 'node', protocol, every: '4 hours', identities: { keptElsewhere: 'KMS' }, components }]);
  const participant = formatComponent('participant', 'participant');
  const toNode = (name: string, components: object) => ({ name, protocol: 'canton', every: '4 hours', components });
  const formatGeneration = (serial: number) =>
    Object.fromEntries(ROLES.map((role) => [role, formatComponent(role, `${role}_${serial}`)]));

  return {
    folder,
    url: (database: string) => server.url(database),
    sql,
    run,
    sequence,
    load: () => loadTestContext({ cwd: folder, env, clock: { now } }),
    passHours: (hours: number) => {
      shiftMs += hours * 3_600_000;
    },
    deploy: async (serial: number) => {
      for (const role of ['mediator', 'sequencer']) await sql(`${role}_${serial}`, TABLES);
    },
    initialize: async (serial: number) => {
      for (const role of ['mediator', 'sequencer']) {
        const configure = `INSERT INTO ${role}_synchronizer_configuration VALUES ('${formatId(serial)}')`;
        await sql(`${role}_${serial}`, `${identify(role)} ${configure}`);
      }

      // As on Canton 3.5, the orderer creates its tables only now, and at once makes blocks without events.
      await sql(`cantonbft_${serial}`, `${TABLES} INSERT INTO ord_metadata_output_blocks VALUES (0)`);
      await sql(
        `sequencer_${serial}`,
        `INSERT INTO seq_block_height VALUES (0, 0);
         INSERT INTO sequencer_watermarks VALUES (${now().getTime() * 1000}, true);`,
      );
    },
    configureValidator: () =>
      writeConfig('splice', { 'validator-app': formatComponent('validator-app', 'app'), participant }),
    /** `serials`: by the suffix of the components' names. */
    configureSuperValidator: (serials: Readonly<Record<string, number>>) => {
      const entries = Object.entries(serials).flatMap(([suffix, serial]) =>
        ROLES.map((role) => {
          const reads = role === 'cantonbft' ? `sequencer${suffix}` : undefined;
          return [`${role}${suffix}`, { ...formatComponent(role, `${role}_${serial}`), reads }];
        }),
      );
      return writeConfig('splice-sv', {
        app: formatComponent('app', 'app'),
        participant,
        ...Object.fromEntries(entries),
      });
    },
    /** A node for each generation, and one for the participant. */
    configureSeparateNodes: () => {
      const generations = [0, 1].map((serial) => toNode(`serial-${serial}`, formatGeneration(serial)));
      return writeNodes([toNode('member', { participant }), ...generations]);
    },
    /** `node` has the participant and the generation with this serial, and `other` has the other generation. */
    configureTwoNodes: (serial: number) =>
      writeNodes([
        toNode('node', { participant, ...formatGeneration(serial) }),
        toNode('other', formatGeneration(1 - serial)),
      ]),
    /** Drops the participant's database, and recovers the node. Once started, it gets events of the given serial only. */
    recover: async (serial: number, ...args: string[]) => {
      await sql('postgres', 'DROP DATABASE participant WITH (FORCE)');
      await using connections = new AsyncDisposableStack();
      const start = async () => {
        for (const database of databases) {
          const client = await connectPostgres(server.url(database));
          connections.defer(() => client.end());
        }
        shiftMs += 300_000;
        await sequence(serial);
        await sql('app', `UPDATE store_last_ingested_offsets SET last_ingested_offset = lpad('2', 18, '0')`);
      };
      const confirmed = Object.fromEntries(MANUAL_STEPS.map((id) => [id, () => {}]));
      return await recover(run, [...args, '--timeout', '1 minute'], {
        ...confirmed,
        'start-node': start,
        'start-other': start,
      });
    },
    [Symbol.asyncDispose]: async () => {
      await server.stop();
      await rm(folder, { recursive: true, force: true });
    },
  };
}

export type UpgradedNetwork = Awaited<ReturnType<typeof startUpgradedNetwork>>;
