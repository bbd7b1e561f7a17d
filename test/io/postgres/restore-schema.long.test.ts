import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { CUSTOM_DUMP } from '#io/postgres/dumps/dump.ts';
import { splitIntoChunks } from '../../support/bytes.ts';
import { restoreDump } from '../../support/postgres/restore-dump.ts';
import { startTestPostgres } from '../../support/postgres/test-server.ts';
import { describeWithPostgres } from '../../support/postgres.ts';
import { queryValue } from '../../support/sets/volume-databases.ts';

describeWithPostgres('a dump of the schema public alone', () => {
  test('a dump of only the `public` schema is restored, although every new database already has it', async () => {
    const server = await startTestPostgres();
    try {
      await queryValue(server.url('postgres'), 'CREATE TABLE box AS SELECT 7 AS value');
      await queryValue(server.url('postgres'), 'CREATE DATABASE restored');
      const dump = execFileSync(join(server.tools, 'pg_dump'), ['-Fc', '--schema=public', server.url('postgres')]);
      const source = { url: server.url('postgres') };
      const options = { environment: process.env };
      expect(await restoreDump(source, 'restored', CUSTOM_DUMP, splitIntoChunks(dump, 1000), options)).toEqual([]);
      expect(await queryValue(server.url('restored'), 'SELECT value::text FROM box')).toBe('7');
    } finally {
      await server.stop();
    }
  });
});
