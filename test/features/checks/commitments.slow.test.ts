import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { Assessment } from '../../../src/core/findings.ts';
import { parseConnection } from '../../../src/io/postgres/connection.ts';
import { startThrowawayPostgres, type ThrowawayPostgres } from '../../../src/io/postgres/servers/server.ts';
import { openSession } from '../../../src/io/postgres/sessions/session.ts';
import { generateSigningKeyFile } from '../../../src/local/key-file-signer.ts';
import { createTempFolder } from '../../support/chain/geth.ts';
import { runCli } from '../../support/cli/cli.ts';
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
    server = await startThrowawayPostgres();
    await execute('CREATE DATABASE bank', 'postgres');
    const now = Date.now() * 1000;
    await execute(`${SCHEMA.participant}; INSERT INTO common_sequenced_events VALUES (1, ${now});
      UPDATE lapi_ledger_end_synchronizer_index SET record_time = ${now}; UPDATE lapi_parameters SET ledger_end = 10;
      CREATE SCHEMA own; ALTER TABLE ${TABLE} SET SCHEMA own;
      CREATE TABLE own.par_computed_acs_commitments AS SELECT 1 AS synchronizer_idx, 0 AS from_exclusive,
        ${2 * now} AS to_inclusive, unnest(ARRAY['${toId('quarry')}', '${toId('mill')}']) AS counter_participant;
      CREATE VIEW ${TABLE} AS SELECT * FROM own.${TABLE}`);
  });
  afterAll(() => server.stop());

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
      // The participant has no commitment of its own for this period.
      ['skipped', 5, 3],
    ] as const)
      await addPeriod(name, hoursAgo, state);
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
