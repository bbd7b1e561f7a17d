import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { ContractBroken, parseStepInput, parseStepOutput } from '#core/step.ts';
import { parseConnection } from '#io/postgres/connection.ts';
import { startThrowawayPostgres, type ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { drillRead } from '#lambdas/drill-read/contract.ts';
import { run } from '#lambdas/drill-read/run.ts';
import { describeWithPostgres } from '../../support/postgres.ts';
import { connectPostgres } from '../../support/sets/demo-network.ts';

const PASSWORD = 'made-by-this-test';

describeWithPostgres('the Lambda in the isolated network', () => {
  let server: ThrowawayPostgres;

  /** As in RDS: the master user is no superuser, and has created the node's user, who owns the tables. */
  beforeAll(async () => {
    server = await startThrowawayPostgres();
    const as = async (url: string, ...commands: readonly string[]) => {
      const client = await connectPostgres(url);
      for (const command of commands) await client.query(command);
      await client.end();
    };
    const urlOf = (user: string, database: string) => {
      const url = new URL(server.url(database));
      Object.assign(url, { username: user, password: PASSWORD });
      return url.href;
    };
    await as(
      server.url('postgres'),
      `CREATE ROLE master LOGIN CREATEDB CREATEROLE PASSWORD '${PASSWORD}'`,
      'CREATE DATABASE rdsadmin ALLOW_CONNECTIONS false',
    );
    await as(urlOf('master', 'postgres'), `CREATE ROLE canton LOGIN CREATEDB PASSWORD '${PASSWORD}'`);
    await as(urlOf('canton', 'postgres'), 'CREATE DATABASE participant');
    await as(
      urlOf('canton', 'participant'),
      'CREATE TABLE ord_metadata_output_blocks (block_number bigint)',
      'INSERT INTO ord_metadata_output_blocks VALUES (7)',
      'REVOKE ALL ON ord_metadata_output_blocks FROM PUBLIC',
      'CREATE TABLE events (id int PRIMARY KEY, body text); ALTER TABLE events ALTER body SET STORAGE EXTERNAL',
      `INSERT INTO events SELECT n, repeat('x', 400000) FROM generate_series(1, 100) n`,
    );
    // RDS lets its master user create this extension.
    await as(
      server.url('participant'),
      'CREATE SCHEMA tools; GRANT USAGE ON SCHEMA tools TO PUBLIC; CREATE EXTENSION pg_prewarm SCHEMA tools',
    );
  });
  afterAll(() => server.stop());

  const ask = (password: string, only?: string[], question: object = { protocol: 'canton' }) => {
    const { host, port } = parseConnection({ url: server.url('postgres') });
    return run(parseStepInput(drillRead, { host, port, user: 'master', password, only, ...question }));
  };

  test('the restore test’s Lambda reads every database, even tables that the master user does not own', async () => {
    const rows = [{ block_number: '7' }];
    expect(parseStepOutput(drillRead, await ask(PASSWORD))).toMatchObject({
      databases: {
        participant: { ord_metadata_output_blocks: [{ schema: 'public', status: 'rows', rows }] },
        postgres: { ord_metadata_output_blocks: [] },
      },
    });
  });

  test('warming reads every block of the tables, large values and indexes, and continues in a later call', async () => {
    const warm = async (warmSeconds: number) =>
      (await ask(PASSWORD, ['participant'], { protocol: 'canton', warmSeconds })).isWarm;
    expect([await warm(0), await warm(600), await warm(0)]).toEqual([false, true, true]);

    const client = await connectPostgres(server.url('participant'));
    const { rows } = await client.query(`SELECT (SELECT sum(blocks)::int FROM ledgerhold_test.warmed) AS warmed,
      (SELECT sum(pg_relation_size(oid))::int / 8192 FROM pg_class WHERE relowner = 'canton'::regrole) AS stored`);
    await client.end();
    expect(rows[0].stored).toBeGreaterThan(4096);
    expect(rows[0].warmed).toBe(rows[0].stored);
  });

  test('the restore test’s Lambda refuses a query of the caller’s own', () => {
    const queries = [{ table: 'common_crypto_private_keys', columns: ['data'] }];
    expect(() => ask(PASSWORD, undefined, { protocol: 'canton', queries })).toThrow(ContractBroken);
  });

  test('the restore test’s Lambda reads only the named databases that exist', async () => {
    expect(Object.keys((await ask(PASSWORD, ['participant', 'gone'])).databases)).toEqual(['participant']);
  });

  test('the restore test’s Lambda fails with WrongPassword until a database’s new password takes effect', async () => {
    await expect(ask('the-old-one')).rejects.toMatchObject({ name: 'WrongPassword' });
  });
});
