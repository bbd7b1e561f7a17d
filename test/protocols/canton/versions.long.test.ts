import { execFileSync } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { Assessment } from '#core/checks/findings.ts';
import type { QueryFacts } from '#core/ports.ts';
import { describeForgottenKeyChanges } from '#core/rotation/inventory.ts';
import { EndReceipt } from '#core/sets/receipts.ts';
import { parseConnection } from '#io/postgres/connection.ts';
import { getNeededColumns } from '#io/postgres/dumps/fold-facts.ts';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { createFactsQuerier } from '#io/postgres/sessions/query-facts.ts';
import { openSession } from '#io/postgres/sessions/session.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { canton } from '#protocols/canton/canton.ts';
import { queryInventoryNotes } from '#protocols/canton/inventory.ts';
import { listSchemaReads } from '#protocols/canton/schema.ts';
import { queryUsers } from '#protocols/canton/users.ts';
import { createDirectReader } from '#protocols/readers/database-reader.ts';
import { createTempFolder } from '../../support/chain/geth.ts';
import { runCli } from '../../support/cli/cli.ts';
import { startTestPostgres } from '../../support/postgres/test-server.ts';
import { describeWithPostgres } from '../../support/postgres.ts';
import { CANTON_SCHEMAS } from '../../support/sets/canton-schemas.ts';

type Version = keyof typeof CANTON_SCHEMAS;
const NAMESPACE = `1220${'ab'.repeat(32)}`;
const SYNCHRONIZER = `net::${NAMESPACE}::36-0`;

describeWithPostgres('the databases of each version of Canton', () => {
  let server: ThrowawayPostgres;
  let count = 0;
  beforeAll(async () => {
    server = await startTestPostgres();
  });
  afterAll(() => server.stop());

  const connect = (database: string) =>
    openSession(parseConnection({ url: server.url(database) }), { environment: {} });
  async function execute(database: string, sql: string) {
    await using session = await connect(database);
    await session.run(sql);
  }
  async function createNode(version: Version, sql = '') {
    const name = `node_${++count}`;
    await execute('postgres', `CREATE DATABASE ${name}`);
    await execute(
      name,
      `${CANTON_SCHEMAS[version].sql}
      INSERT INTO common_node_id VALUES ('node', '${NAMESPACE}');
      INSERT INTO common_static_strings VALUES (1, 'Authorized', 3), (2, '${SYNCHRONIZER}', 3);
      ${sql}`,
    );
    return { name, ...createDirectReader({ url: server.url(name) }, canton, {}) };
  }

  test.each(['3.5', '3.6', '3.7'] as const)('%s has what the table lists, and no reader needs more', async (each) => {
    const { version } = CANTON_SCHEMAS[each];
    await using session = await connect((await createNode(each)).name);
    const read = new Set<string>();
    const query: QueryFacts = async (queries) => {
      const facts = await createFactsQuerier(session)(queries);
      const answered = queries.filter(({ table, as = table }) => facts[as]?.[0]?.status === 'rows');
      for (const one of answered) for (const column of getNeededColumns(one)) read.add(`${one.table}.${column}`);
      return facts;
    };
    const notes = await queryInventoryNotes(query);
    expect(notes['schema.version']).toBe(version);
    expect(notes['schema.missing']).toBeUndefined();
    await queryUsers(query);
    await query([...canton.positions.queries, ...(canton.restore.waits ?? []).flatMap(({ queries }) => queries)]);
    const listed = listSchemaReads(version).flatMap(({ table, columns }) =>
      columns.map((column) => `${table}.${column}`),
    );
    expect([...read].filter((name) => !listed.includes(name))).toEqual([]);
  });

  test('the version is not that of an app, of a development feature, or of the numbering of Canton 3.3', async () => {
    const node = await createNode(
      '3.6',
      `INSERT INTO flyway_schema_history (version) VALUES ('6.10'), ('998');
      CREATE SCHEMA validator; CREATE TABLE validator.flyway_schema_history AS SELECT '070' AS version`,
    );
    expect((await node.readNotes())['schema.version']).toBe('6.10');
    await execute(node.name, `INSERT INTO flyway_schema_history (version) VALUES ('3'), ('14.0')`);
    expect((await node.readNotes())['schema.version']).toBe('14.0 (Canton 3.3 or older)');
  });

  test('without a version, either form of a table will do, and only missing columns are noted', async () => {
    const node = await createNode('3.7', 'DROP TABLE flyway_schema_history, par_dars');
    expect((await node.readNotes())['schema.missing']).toBeUndefined();
    await execute(node.name, 'ALTER TABLE sequencer_members DROP status');
    expect((await node.readNotes())['schema.missing']).toBe('sequencer_members.enabled sequencer_members.status');
  });

  test.each([
    ['3.6', true],
    ['3.7', false],
  ] as const)('in %s, a key change that only the synchronizer has is forgotten: %s', async (version, isForgotten) => {
    const node = await createNode(
      version,
      `INSERT INTO common_topology_transactions SELECT store, 4, '${NAMESPACE}', 'node', store, false FROM generate_series(1, 2) store`,
    );
    expect(describeForgottenKeyChanges('node', await node.readInventory()) !== undefined).toBe(isForgotten);
  });

  test('a participant that agrees with itself, as on Canton 3.8, is no counterparty', async () => {
    const node = await createNode(
      '3.7',
      `INSERT INTO lapi_string_interning VALUES (1, 'n|node::${NAMESPACE}'), (2, 'n|other::${NAMESPACE}');
      INSERT INTO par_acs_commitment_period_match VALUES (1, 1, 1000, 2000), (1, 2, 1000, 2000)`,
    );

    expect((await node.readCommitments()).counterparties.map(({ id }) => id)).toEqual([`other::${NAMESPACE}`]);
  });

  test.each(['3.6', '3.7'] as const)(
    '%s continues the commitments from before protocol version 36',
    async (version) => {
      const node = await createNode(
        version,
        `INSERT INTO lapi_string_interning VALUES (1, 'n|healed'), (2, 'n|forked'), (3, 'n|silent'), (4, 'n|unexpected'), (5, 'n|pruned');
      INSERT INTO par_outstanding_acs_commitments VALUES (1, 0, 1000, 'healed', 3), (1, 0, 1000, 'forked', 3);
      INSERT INTO par_acs_commitment_period_match VALUES (1, 1, 1000, 2000);
      INSERT INTO par_acs_commitment_period_mismatch VALUES (1, 2, 1000, 2000, 1, 'ours'), (1, 4, 2000, 3000, 1, NULL), (2, 5, 0, 1000, 1, NULL);
      INSERT INTO par_acs_commitment_period_outstanding VALUES (1, 3, 1000, 2000);
      INSERT INTO par_acs_commitment_period_pruning VALUES (2, 1000)`,
      );
      const { counterparties } = await node.readCommitments();
      expect(counterparties.toSorted((a, b) => a.id.localeCompare(b.id))).toEqual([
        { id: 'forked', synchronizer: 1, mismatch: { since: 1, until: 2 } },
        { id: 'healed', synchronizer: 1, lastMatch: 2 },
        { id: 'pruned', synchronizer: 2 },
        { id: 'silent', synchronizer: 1 },
        { id: 'unexpected', synchronizer: 1, mismatch: { since: 3, until: 3 } },
      ]);
      await execute(node.name, 'ALTER TABLE par_acs_commitment_period_match RENAME TO matches');
      expect((await node.readCommitments()).unread).toBe('the database has no par_acs_commitment_period_match');
    },
  );

  test('a sequencer of 3.7 has members, and is backed up after an upgrade that hides them', async () => {
    const now = Date.now() * 1000;
    const { name } = await createNode(
      '3.7',
      `INSERT INTO sequencer_synchronizer_configuration VALUES ('${SYNCHRONIZER}');
      INSERT INTO seq_block_height VALUES (1, ${now});
      INSERT INTO sequencer_members VALUES ('PAR::active', 1, 1), ('SEQ::peer', 1, 1), ('PAR::disabled', 1, 2), ('PAR::onboarding', NULL, 3)`,
    );
    await using temp = await createTempFolder();
    await generateSigningKeyFile(join(temp.path, 'key.pem'));
    const components = { sequencer: { postgres: { url: { env: 'URL' } } } };
    const config = {
      network: 'lab',
      vault: { folder: './vault' },
      encryption: 'none',
      signing: { keyFile: './key.pem' },
    };
    writeFileSync(
      join(temp.path, 'ledgerhold.yaml'),
      JSON.stringify({ ...config, nodes: [{ name: 'sync', protocol: 'canton', components }] }),
    );
    const run = (args: string[], url = server.url(name)) =>
      runCli(args, { cwd: temp.path, env: { URL: url, PATH: process.env['PATH'] } });
    const json = async (args: string[], url?: string): Promise<Record<string, unknown>> =>
      JSON.parse((await run([...args, '--json'], url)).stdout);
    const listUnchecked = async (url?: string) =>
      Assessment.parse((await json(['status'], url))['assessment']).notChecked.flatMap(({ id, reason }) =>
        id === 'schema' ? reason : [],
      );
    const readReceipts = () =>
      readdirSync(join(temp.path, 'vault'), { recursive: true, withFileTypes: true })
        .filter((file) => file.isFile() && file.name.endsWith('.json'))
        .flatMap(
          (file) => EndReceipt.safeParse(JSON.parse(readFileSync(join(file.parentPath, file.name), 'utf8'))).data ?? [],
        );

    execFileSync(join(server.tools, 'pg_dump'), ['-Fc', '-f', join(temp.path, 'night.dump'), server.url(name)]);
    expect(await json(['import', 'sequencer=night.dump'])).toMatchObject({ ok: true });
    expect(await json(['backup', '--slot', 'live'])).toMatchObject({ code: 'SEALED' });
    expect(readReceipts().map(({ notes }) => notes['schema.version'])).toEqual(['7.0', '7.0']);
    for (const { reading } of readReceipts()) expect(reading).toHaveProperty('members');
    expect(await json(['verify', '--deep'])).toMatchObject({ ok: true });
    expect(await listUnchecked()).toEqual([]);
    await execute('postgres', `ALTER DATABASE ${name} RENAME TO lost`);
    for (const lost of [[], ['--lost', 'sync']]) {
      const { stdout, stderr } = await run(['restore', 'plan', ...lost, '--out', `plan-${lost.length}`]);
      expect(new Set((stdout + stderr).match(/(PAR|SEQ)::(active|peer|disabled|onboarding)/g))).toEqual(
        new Set(['PAR::active', 'SEQ::peer']),
      );
    }
    await execute('postgres', `ALTER DATABASE lost RENAME TO ${name}`);

    await execute(
      name,
      `INSERT INTO flyway_schema_history (version) VALUES ('12.0'); ALTER TABLE sequencer_members RENAME status TO state;
      DROP TABLE common_kms_metadata_store, par_dars`,
    );
    const unchecked = [
      'sync: its schema 12.0 is newer than this release knows (8.x, of Canton 3.8), so these checks may miss a problem: schema version, forks, pruning',
      'sync/sequencer: these checks are not made: members (the database has no sequencer_members.status); keys (the database has no common_kms_metadata_store)',
    ];
    expect(await listUnchecked()).toEqual(unchecked);
    expect(await json(['backup', '--slot', 'upgraded'])).toMatchObject({ code: 'SEALED' });
    // Without the database, as for the watchdog, the newest backup says so.
    expect(await listUnchecked(server.url('absent'))).toEqual([
      ...unchecked,
      expect.stringContaining('the current schema of sync/sequencer could not be read'),
    ]);
  });
});
