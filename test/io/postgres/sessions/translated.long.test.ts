import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { parseConnection } from '#io/postgres/connection.ts';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { openSession } from '#io/postgres/sessions/session.ts';
import { createStatementRunner } from '#io/postgres/sessions/statement-runner.ts';
import { startTestPostgres } from '#test/support/postgres/test-server.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';

const options = { environment: process.env };

/** Translates psql's errors, because a server needs an installed locale to do so. */
const TRANSLATE = 's/ERROR:/FEHLER:/; s/does not exist/existiert nicht/';
const VIA = `bash -o pipefail -c '{ "$@" 2>&1 >&3 | sed -u "${TRANSLATE}" >&2; } 3>&1' -`;

describeWithPostgres('a server with German messages behind a command', () => {
  let server: ThrowawayPostgres;
  beforeAll(async () => {
    server = await startTestPostgres();
  });
  afterAll(() => server.stop());

  const getConnection = (database: string) => parseConnection({ url: server.url(database), via: VIA });

  test('a missing database is told from an unavailable server', async () => {
    await expect(openSession(getConnection('lost'), options)).rejects.toMatchObject({
      name: 'NoSuchDatabase',
      message: expect.stringContaining('existiert nicht'),
    });
  });

  test('a rejected statement has its SQLSTATE', async () => {
    await using runner = createStatementRunner(getConnection('postgres'), undefined, options);
    expect(await runner.run('DROP TABLE lost')).toEqual({ code: '42P01', why: 'table "lost" existiert nicht' });
  });
});
