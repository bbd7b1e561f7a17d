import { execFile } from 'node:child_process';
import { delimiter } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from '@jest/globals';
import { startCliFixture } from '#test/support/cli/fixture.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';
import { connectPostgres } from '#test/support/sets/demo-network.ts';

/** No server takes this table's row again. */
const REFUSED_ROWS = `
  CREATE FUNCTION public.copy(t text) RETURNS text IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RETURN t; END';
  CREATE TABLE public.refused (t text, s text GENERATED ALWAYS AS (public.copy(t)) STORED);
  INSERT INTO public.refused VALUES ('a');
  CREATE OR REPLACE FUNCTION public.copy(t text) RETURNS text IMMUTABLE LANGUAGE plpgsql AS 'BEGIN RAISE ''no''; END';
  CREATE TABLE public.sound AS SELECT 7 AS id`;

async function query(url: string, text: string): Promise<unknown> {
  const client = await connectPostgres(url);
  try {
    return (await client.query(text)).rows;
  } finally {
    await client.end();
  }
}

describeWithPostgres('a restore that the server refuses', () => {
  test('if the server rejects a table, restore prints safe commands to load the other tables', async () => {
    const fixture = await startCliFixture();
    try {
      const { participantUrl, server } = fixture.network;
      await query(participantUrl, REFUSED_ROWS);
      await fixture.run(['backup']);
      await fixture.network.halt();
      await fixture.run(['restore', 'plan', '--out', 'plan.json']);
      const { json } = await fixture.run(['restore', 'apply', 'plan.json', '--fenced', '--identity', 'identity.txt']);
      const { remedy } = json['error'] as { remedy: string };
      const [, extract = '', restore = ''] =
        /`ledgerhold (restore --only participant .*?)`, then `(.*?)`/.exec(remedy) ?? [];
      expect(await fixture.run(extract.split(' '))).toMatchObject({ status: 0 });

      const login = {
        PGHOST: '127.0.0.1',
        PGPORT: String(server.port),
        PGUSER: 'postgres',
        PGPASSWORD: server.password,
      };
      const env = { ...login, PATH: `${server.tools}${delimiter}${process.env['PATH']}` };
      const paste = () => promisify(execFile)('sh', ['-c', restore], { cwd: fixture.folder, env });
      await expect(paste()).rejects.toThrow('already exists');
      await query(
        server.url('postgres'),
        `ALTER DATABASE "${new URL(participantUrl).pathname.slice(1)}" RENAME TO old`,
      );
      await expect(paste()).rejects.toThrow('errors ignored on restore: 1');
      expect(await query(participantUrl, 'TABLE public.sound')).toEqual([{ id: 7 }]);
    } finally {
      await fixture.stop();
    }
  });
});
