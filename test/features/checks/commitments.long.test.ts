import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { Assessment } from '#core/checks/findings.ts';
import { parseConnection } from '#io/postgres/connection.ts';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { openSession } from '#io/postgres/sessions/session.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { canton } from '#protocols/canton/canton.ts';
import { createDirectReader } from '#protocols/readers/database-reader.ts';
import { createTempFolder } from '../../support/chain/geth.ts';
import { runCli } from '../../support/cli/cli.ts';
import { startTestPostgres } from '../../support/postgres/test-server.ts';
import { describeWithPostgres } from '../../support/postgres.ts';
import { SCHEMA } from '../../support/restore/toy-synchronizer.ts';

const TABLE = 'par_outstanding_acs_commitments';
const toId = (name: string) => `${name}::1220${'ab'.repeat(32)}`;

describeWithPostgres('a participant’s ACS commitments', () => {
  let server: ThrowawayPostgres;
  const execute = async (sql: string, database = 'bank') => {
    await using session = await openSession(parseConnection({ url: server.url(database) }), { environment: {} });
    await session.run(sql);
  };
  const addPeriod = (name: string, hoursAgo: number, state: number) => {
    const end = Math.round(Date.now() - hoursAgo * 3_600_000) * 1000;
    return execute(`INSERT INTO ${TABLE} VALUES (1, ${end - 1}, ${end}, '${toId(name)}', ${state})`);
  };
  beforeAll(async () => {
    server = await startTestPostgres();
    await execute('CREATE DATABASE bank', 'postgres');
    const now = Date.now() * 1000;
    await execute(`${SCHEMA.participant}; INSERT INTO common_sequenced_events VALUES (1, ${now});
      UPDATE lapi_ledger_end_synchronizer_index SET record_time = ${now}; UPDATE lapi_parameters SET ledger_end = 10;
      CREATE SCHEMA own; ALTER TABLE ${TABLE} SET SCHEMA own;
      CREATE VIEW ${TABLE} AS SELECT * FROM own.${TABLE}`);
  });
  afterAll(() => server.stop());

  // Canton 3.5 wrote such rows after a recovery and after a purge.
  test('differ only in periods that the participant has neither pruned nor skipped', async () => {
    await execute('CREATE DATABASE shop', 'postgres');
    await execute(
      `${SCHEMA.participant};
      CREATE TABLE par_commitment_pruning AS SELECT 1 AS synchronizer_idx, 2000::bigint AS ts;
      CREATE TABLE par_computed_acs_commitments (LIKE ${TABLE});
      INSERT INTO par_computed_acs_commitments SELECT 1, 3000, 5000, identifier || '::' || namespace FROM common_node_id;
      INSERT INTO par_computed_acs_commitments VALUES (1, 2000, 3000, 'forked');
      INSERT INTO ${TABLE} SELECT synchronizer, (period - 1) * 1000, period * 1000, id, 3
        FROM (VALUES ('pruned', 1, 1, 2), ('skipped', 1, 4, 5), ('forked', 1, 1, 5), ('purged', 1, 6, 6), ('elsewhere', 2, 1, 5))
          mismatches (id, synchronizer, since, until), generate_series(since, until) period`,
      'shop',
    );
    const { readCommitments } = createDirectReader({ url: server.url('shop') }, canton, {});
    const { counterparties } = await readCommitments();
    expect(Object.fromEntries(counterparties.map(({ id, mismatch }) => [id, mismatch ?? null]))).toEqual({
      pruned: null,
      skipped: null,
      forked: { since: 3, until: 3 },
      purged: { since: 6, until: 6 },
      elsewhere: { since: 1, until: 5 },
    });
    await execute('ALTER TABLE par_commitment_pruning RENAME ts TO bound', 'shop');
    expect(await readCommitments()).toEqual({ counterparties: [], unread: expect.stringContaining('"ts"') });
  });

  test('notify of a lasting mismatch until a later match, and are counted after a restore', async () => {
    await using temp = await createTempFolder();
    const file = join(temp.path, 'ledgerhold.yaml');
    await generateSigningKeyFile(join(temp.path, 'key.pem'));
    const node = {
      name: 'bank',
      protocol: 'canton',
      components: { participant: { postgres: { url: { env: 'URL' } } } },
    };
    const config = {
      network: 'lab',
      vault: { folder: './vault' },
      encryption: 'none',
      signing: { keyFile: './key.pem' },
    };
    const configure = (more: object = {}) =>
      writeFileSync(file, JSON.stringify({ ...config, nodes: [{ ...node, ...more }] }));
    const json = async (...args: string[]): Promise<Record<string, unknown>> =>
      JSON.parse(
        (
          await runCli([...args, '--json'], {
            cwd: temp.path,
            env: { URL: server.url('bank'), PATH: process.env['PATH'] },
          })
        ).stdout,
      );
    const assess = async () => Assessment.parse((await json('status'))['assessment']);
    const find = async () => (await assess()).findings.filter(({ id }) => id === 'commitments');
    configure();
    for (const [name, hoursAgo, state] of [
      ['quarry', 3, 3],
      ['quarry', 1, 5],
      ['harbor', 4, 3],
      ['harbor', 3, 2],
      ['mill', 1, 3],
    ] as const)
      await addPeriod(name, hoursAgo, state);
    const compare = (hoursAgo: number, ...more: string[]) =>
      json('canton', 'commitments', '--since', new Date(Date.now() - hoursAgo * 3_600_000).toISOString(), ...more);
    expect(await compare(3.5, '--except', toId('mill'), `PAR::${toId('quarry')}`)).toMatchObject({
      code: 'COMMITMENTS_MATCH',
    });
    expect(await compare(2)).toMatchObject({ code: 'COMMITMENTS_DIFFER', disagreeing: [toId('mill')], unanswered: 2 });
    expect(await compare(0)).toMatchObject({ code: 'UNANSWERED', agree: 0, disagree: 0 });

    expect(await json('backup')).toMatchObject({ code: 'SEALED' });
    const lasting = [{ level: 'notify', message: expect.stringMatching(/those of quarry::\w+ since \S+$/) }];
    expect(await find()).toMatchObject(lasting);

    await execute(
      `DELETE FROM ${TABLE} WHERE matching_state = 3; ALTER TABLE own.${TABLE} RENAME matching_state TO state`,
    );
    expect(await json('backup', '--slot', 'changed')).toMatchObject({ code: 'SEALED' });
    expect(await assess()).toMatchObject({
      recovery: [{ restorable: 'yes' }],
      notChecked: expect.arrayContaining([expect.objectContaining({ id: 'commitments' })]),
    });
    await execute(`ALTER TABLE own.${TABLE} RENAME state TO matching_state`);
    expect(await find()).toMatchObject(lasting);
    configure({ muteCounterparties: [toId('quarry')] });
    expect(await find()).toEqual([]);
    configure();
    await addPeriod('quarry', 0.5, 2);
    expect(await find()).toEqual([]);

    await json('backup', '--slot', 'matched');
    await json('restore', 'plan', '--out', 'plan.json');
    expect(await json('restore', 'apply', 'plan.json', '--fenced')).toMatchObject({ ok: true });
    await addPeriod('harbor', -0.01, 2);
    await addPeriod('mill', -0.01, 3);
    const counts = { agree: 1, disagree: 1, unanswered: 1 };
    expect(await json('restore', 'check', 'plan.json')).toMatchObject({
      ok: true,
      counterparties: [{ node: 'bank', counts }],
    });
    expect((await assess()).recovery).toMatchObject([{ counterparties: counts }]);
  });
});
