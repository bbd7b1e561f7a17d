import { expect, test } from '@jest/globals';
import type { RunState } from '#features/restore/contracts/recovery.ts';
import { requireSameCollations } from '#features/restore/kinds/volume/collations.ts';
import { parseConnection } from '#io/postgres/connection.ts';
import { openSession } from '#io/postgres/sessions/session.ts';
import { startTestPostgres } from '../../support/postgres/test-server.ts';

const run = { ctx: { childEnv: process.env, report: () => {} } } as unknown as RunState;

test('a recovery stops at indexes that another system has sorted, and its printed SQL lets it continue', async () => {
  const server = await startTestPostgres();
  await using _ = { [Symbol.asyncDispose]: () => server.stop() };
  const toSource = (database: string) => ({ url: server.url(database) });
  const connect = (database: string) => openSession(parseConnection(toSource(database)), { environment: process.env });
  const read = () => requireSameCollations('bank', 'participant', toSource('bank')).read(run);

  await using admin = await connect('postgres');
  await admin.run("CREATE DATABASE bank TEMPLATE template0 ENCODING 'UTF8' LOCALE_PROVIDER icu ICU_LOCALE 'en'");
  await using bank = await connect('bank');
  await bank.run('CREATE TABLE parties (name text COLLATE "de-x-icu" PRIMARY KEY)');
  expect(await read()).toEqual({ state: 'done' });

  // These are the versions that the catalog of an older system would have.
  await bank.run("UPDATE pg_database SET datcollversion = '1.1' WHERE datname = 'bank'");
  await bank.run("UPDATE pg_collation SET collversion = '1.2' WHERE collname IN ('de-x-icu', 'fr-x-icu')");
  const { state, detail = '' } = await read();
  expect(state).toBe('unknown');
  expect(detail).toMatch(/was 1\.1, and is [\d.]+ here; de-x-icu was 1\.2/);
  expect(detail).not.toContain('fr-x-icu');

  for (const statement of detail.replace(/.*superuser: /, '').split('; ')) await bank.run(statement);
  expect(await read()).toEqual({ state: 'done' });
});
