import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from '@jest/globals';
import { generateAgeIdentity } from '#io/crypto/age.ts';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { CantonExportJson } from '#ledgers/canton/export/json.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { startTestPostgres } from '#test/support/postgres/test-server.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';
import { runSql } from '#test/support/sets/canton-databases.ts';
import { connectPostgres } from '#test/support/sets/demo-network.ts';
import {
  type Created,
  ONE,
  ParticipantLedger,
  parseImportFile,
  toId,
  UID,
} from '#test/support/sets/participant-ledger.ts';

const ALICE = toId('alice');
const OWN = ['--from', 'database'];
const BACKUP = ['--identity', 'identity.txt'];

describeWithPostgres('an export never revives a spent contract', () => {
  let server: ThrowawayPostgres;
  let cwd: string;
  let ledger: ParticipantLedger;
  let holding: Created;
  let database: string;
  let count = 0;

  const run = (args: readonly string[]) =>
    runCli([...args, '--json'], {
      cwd,
      env: { ...process.env, BANK: server.url(database), OTHER: server.url(`${database}_other`) },
    });

  async function writeConfig(more = ''): Promise<void> {
    const age = await generateAgeIdentity();
    await writeFile(join(cwd, 'identity.txt'), `${age.identity}\n`, { mode: 0o600 });
    await writeFile(
      join(cwd, 'ledgerhold.yaml'),
      `network: acme
vault: { folder: ./vault }
encryption: { recipients: [${age.recipient}] }
signing: { keyFile: ./signing-key.pem }
nodes:
  - name: bank
    protocol: canton
    components:
      participant: { postgres: { url: { env: BANK } } }
${more}`,
    );
  }

  function store(name = database): void {
    ledger.commit();
    runSql(
      server,
      'postgres',
      `SET client_min_messages = warning; DROP DATABASE IF EXISTS ${name} WITH (FORCE); CREATE DATABASE ${name}`,
    );
    runSql(server, name, ledger.toSql());
  }

  /** Spends the holding, which moves the offset from 1 to 3. */
  function spend(): void {
    ledger.archive(holding);
    holding = ledger.create({ signatories: [ALICE] });
    store();
  }

  const backUp = async () => expect((await run(['backup'])).json()).toMatchObject({ code: 'SEALED' });
  const loseDatabase = () => runSql(server, 'postgres', `DROP DATABASE ${database} WITH (FORCE)`);

  /** Resolves to the exported contracts, or to the refusals. */
  async function tryExport(...args: string[]): Promise<string[]> {
    await rm(join(cwd, 'out'), { recursive: true, force: true });
    const { exit, json } = await run(['canton', 'export', '--to', 'out', ...args]);
    expect(json()).not.toHaveProperty('error');
    const { files, refusals, doubts } = CantonExportJson.parse(json());

    const written = (await readdir(cwd)).filter((name) => name.startsWith('out'));
    expect({ exit, written }).toEqual(files === undefined ? { exit: 5, written: [] } : { exit: 0, written: ['out'] });
    if (files === undefined)
      return refusals.map(
        ({ reason, message }) => `${reason}: ${reason === 'statement-needed' ? doubts.join() : message}`,
      );
    return parseImportFile(await readFile(join(cwd, 'out', files.contracts[0]?.file ?? ''))).map(({ id }) => id);
  }

  beforeAll(async () => {
    server = await startTestPostgres();
  });
  afterAll(() => server.stop());

  beforeEach(async () => {
    cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-export-'));
    await generateSigningKeyFile(join(cwd, 'signing-key.pem'));
    await writeConfig();
    database = `bank_${++count}`;
    ledger = new ParticipantLedger(new Date()).host(ALICE);
    holding = ledger.create({ signatories: [ALICE] });
    store();
  });
  afterEach(() => rm(cwd, { recursive: true, force: true }));

  test('the own database needs no statement once the participant is stopped', async () => {
    await backUp();
    spend();

    const canton = await connectPostgres(server.url(database));
    expect(await tryExport(...OWN, '--never-ran-after', '3')).toEqual([expect.stringMatching(/^running: /)]);
    await canton.end();

    expect(await tryExport(...OWN)).toEqual([holding.id]);

    // The synchronizer may have approved a request whose result the participant never received.
    runSql(server, database, 'INSERT INTO par_journal_requests VALUES (NULL)');
    expect(await tryExport(...OWN)).toEqual(['statement-needed: ']);
  });

  test('a backup needs the statement, which the vault records', async () => {
    await backUp();
    loseDatabase();
    expect(await tryExport(...BACKUP)).toEqual([
      expect.stringMatching(/^statement-needed: the database of bank\/participant could not be checked/),
    ]);
    expect(await tryExport(...BACKUP, '--never-ran-after', '1')).toEqual([holding.id]);

    const folder = join(cwd, 'vault/ledgers/canton/exports', UID.split('::')[1] ?? '');
    const [record = ''] = await readdir(folder);
    expect(JSON.parse(await readFile(join(folder, record), 'utf8'))).toMatchObject({
      offset: 1,
      statement: { neverRanAfter: 1 },
    });
    expect(await run(['verify'])).toMatchObject({ exit: 0 });
  });

  test('the database, an earlier export and a later backup each disprove the statement', async () => {
    await backUp();
    spend();
    const stated = [...BACKUP, '--set', '1', '--never-ran-after', '1'];
    expect(await tryExport(...stated)).toEqual([
      expect.stringMatching(/^ran-later: the database of bank\/participant has the offset 3/),
    ]);

    await backUp();
    await tryExport(...OWN);
    loseDatabase();
    expect(await tryExport(...stated)).toEqual([
      expect.stringMatching(/^ran-later: participant in the backup bank\/2 has the offset 3/),
      expect.stringMatching(/^ran-later: the export of .* had the offset 3/),
    ]);
  });

  test('an app that has read further disproves it too', async () => {
    await backUp();
    loseDatabase();
    await writeFile(join(cwd, 'ledgerhold.yaml'), '      app: { postgres: { url: { env: OTHER } } }\n', { flag: 'a' });
    runSql(server, 'postgres', `CREATE DATABASE ${database}_other`);
    runSql(server, `${database}_other`, 'CREATE TABLE __watermark AS SELECT 3 AS "offset"');

    expect(await tryExport(...BACKUP, '--never-ran-after', '1')).toEqual([
      expect.stringMatching(/^ran-later: the database of bank\/app has the offset 3/),
    ]);
  });

  test('a database that a restore has taken back is not the last state, until it has caught up', async () => {
    await backUp();
    spend();
    expect(await run(['restore', 'plan', '--out', 'plan.json'])).toMatchObject({ exit: 0 });
    expect((await run(['restore', 'apply', 'plan.json', ...BACKUP, '--fenced'])).json()).toMatchObject({ ok: true });

    const [later = ''] = await tryExport(...OWN, '--never-ran-after', '1');
    const [, kept] = /^ran-later: the database (\S+), which a restore has replaced, has the offset 3/.exec(later) ?? [];
    runSql(server, 'postgres', `DROP DATABASE "${kept}" WITH (FORCE)`);
    expect(await tryExport(...OWN)).toEqual([
      expect.stringMatching(/^statement-needed: the participant’s database was restored/),
    ]);

    store();
    runSql(
      server,
      database,
      `UPDATE lapi_ledger_end_synchronizer_index SET record_time = ${(Date.now() + 1000) * 1000}`,
    );
    expect(await tryExport(...OWN)).toEqual([holding.id]);
  });

  test('a copy needs the statement, and so does the own database if a record cannot be read', async () => {
    await backUp();
    store(`${database}_other`);
    expect(await tryExport('--from-env', 'OTHER')).toEqual(['statement-needed: ']);
    expect(await tryExport('--from-env', 'OTHER', '--never-ran-after', '1')).toEqual([holding.id]);

    const manifest = join(cwd, 'vault/sets/bank/manifests/00000001.json');
    await rm(manifest);
    await writeFile(manifest, 'damaged');
    expect(await tryExport(...OWN)).toEqual([
      expect.stringMatching(/^statement-needed: a record of bank could not be checked/),
    ]);
  });

  test('a replacement that `splice recover` has named may have spent the contracts', async () => {
    await backUp();
    const namespace = UID.split('::')[1] ?? '';
    const reserved = {
      at: '2026-12-30T12:00:00Z',
      by: 'operator',
      format: 'ledgerhold/splice-participant-id/1',
      from: `PAR::${UID}`,
      id: `PAR::bank-2::${namespace}`,
      node: 'bank',
      partyHint: 'bank',
    };
    const folder = join(cwd, 'vault/ledgers/splice/participants', namespace);
    await mkdir(folder, { recursive: true });
    await writeFile(join(folder, 'bank-2.json'), JSON.stringify(reserved));

    expect(await tryExport(...OWN)).toEqual([
      expect.stringMatching(/^statement-needed: bank-2 replaces this participant/),
    ]);
  });

  test('a running participant is exported only if its sequencer has disabled it', async () => {
    await writeConfig('      sequencer: { postgres: { url: { env: OTHER } } }\n');
    runSql(server, database, 'DELETE FROM lapi_ledger_end_synchronizer_index WHERE synchronizer_id = 2');
    runSql(server, 'postgres', `CREATE DATABASE ${database}_other`);
    runSql(
      server,
      `${database}_other`,
      `CREATE TABLE common_node_id AS SELECT 'sequencer' AS identifier, '${ONE.split('::')[1]}' AS namespace;
       CREATE TABLE sequencer_synchronizer_configuration AS SELECT '${ONE}::38-0' AS physical_synchronizer_id;
       CREATE TABLE seq_block_height AS SELECT 1 AS height, ${Date.now() * 1000} AS latest_event_ts;
       CREATE TABLE sequencer_watermarks (watermark_ts bigint, sequencer_online bool);
       CREATE TABLE sequencer_members AS SELECT 'PAR::${UID}' AS member, 1 AS status, 1 AS registered_ts`,
    );
    const canton = await connectPostgres(server.url(database));
    try {
      expect(await tryExport(...OWN)).toEqual([expect.stringMatching(/^running: /)]);

      runSql(server, `${database}_other`, 'UPDATE sequencer_members SET status = 2');
      expect(await tryExport(...OWN)).toEqual([holding.id]);
      expect((await run(['canton', 'export', ...OWN])).json()).toMatchObject({ code: 'SUMMARIZED', mayCatchUp: false });
    } finally {
      await canton.end();
    }
  });
});
