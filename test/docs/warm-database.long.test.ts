import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { runProgram } from '#io/process/program.ts';
import { ROOT } from '#scripts/emulator/emulator.ts';
import { startTestPostgres } from '../support/postgres/test-server.ts';
import { describeWithPostgres } from '../support/postgres.ts';

const page = readFileSync(join(ROOT, 'docs/rds-recovery-cases.md'), 'utf8');
const [, createExtension = '', warm = ''] = /^```sql\n(CREATE EXTENSION .*?;)\n(.*?)^```/ms.exec(page) ?? [];

describeWithPostgres('the query that warms a database', () => {
  test('reads the tables, large values and indexes of an owner who is no superuser', async () => {
    const server = await startTestPostgres();
    const query = async (...statements: string[]) => {
      const commands = statements.flatMap((each) => ['--command', each]);
      const argv = [join(server.tools, 'psql'), '-XqAt', '--set=ON_ERROR_STOP=1', ...commands, server.url('postgres')];
      const { stdout, stderr } = await runProgram({ argv: argv as [string, ...string[]], environment: {} });
      return stderr + stdout.toString().trim();
    };

    try {
      const blocks = await query(
        'CREATE ROLE node; GRANT CREATE ON SCHEMA public TO node; CREATE TABLE foreign_rows AS SELECT 1',
        createExtension,
        'SET ROLE node',
        'CREATE TABLE events (id int PRIMARY KEY, body text); ALTER TABLE events ALTER body SET STORAGE EXTERNAL',
        `INSERT INTO events SELECT n, repeat('x', 10000) FROM generate_series(1, 100) n`,
        `SELECT sum(pg_relation_size(oid)) / 8192 FROM pg_class WHERE relowner = 'node'::regrole`,
      );
      expect(Number(blocks)).toBeGreaterThan(100);
      expect(Number(await query('SET ROLE node', warm))).toBe(Number(blocks));
    } finally {
      await server.stop();
    }
  });
});
