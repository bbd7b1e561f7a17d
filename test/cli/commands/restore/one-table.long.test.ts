import { spawn } from 'node:child_process';
import { existsSync, globSync } from 'node:fs';
import { chmod, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, test } from '@jest/globals';
import { type CliFixture, PROGRAM, readText, startCliFixture } from '#test/support/cli/fixture.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';
import { connectPostgres } from '#test/support/sets/demo-network.ts';

describeWithPostgres('one table of a dump, through a pipe into pg_restore', () => {
  let fixture: CliFixture;
  let line = '';
  const inFolder = (name: string) => join(fixture.folder, name);

  async function runInShell(command: string): Promise<{ status: unknown; stderr: string }> {
    const script = `ledgerhold() { "${process.execPath}" "${PROGRAM}" "$@"; }\n${command}`;
    const child = spawn('bash', ['-c', script], { cwd: fixture.folder, stdio: ['ignore', 'ignore', 'pipe'] });
    const exited = new Promise((resolve) => child.on('close', resolve));
    const stderr = Buffer.concat(await child.stderr.toArray()).toString();
    return { status: await exited, stderr };
  }

  beforeAll(async () => {
    fixture = await startCliFixture({ megabytes: 8 });
    const client = await connectPostgres(fixture.network.participantUrl);
    // Its schema comes first in the dump, so `pg_restore` ends long before the dump does.
    await client.query(`CREATE SCHEMA aaa; CREATE TABLE aaa.invoices AS SELECT 'for the auditor' AS note`);
    await client.query(`CREATE TABLE aaa.unpaid (note text); CREATE VIEW aaa.overview AS TABLE aaa.invoices;
      CREATE TABLE aaa.years (year int) PARTITION BY LIST (year);
      CREATE TABLE aaa.other_years PARTITION OF aaa.years DEFAULT; INSERT INTO aaa.years VALUES (2026)`);
    await client.end();
    expect((await fixture.run(['backup'])).json).toMatchObject({ code: 'SEALED' });

    const { json } = await fixture.run(['restore', 'copy', '--identity', 'identity.txt']);
    expect(json).toMatchObject({ code: 'NO_COPY_NEEDED', copy: null });
    const dumps = json['dumps'] as { component: string; command: string }[];
    line = dumps.find(({ component }) => component === 'participant')?.command.replace('TABLE', 'invoices') ?? '';
  });
  beforeEach(() => rm(inFolder('table.sql'), { force: true }));
  afterAll(() => fixture.stop());

  test('the printed line writes only that table, for its owner alone', async () => {
    expect(await runInShell(line)).toMatchObject({ status: 0, stderr: expect.stringContaining('not damaged') });

    const { size, mode } = await stat(inFolder('table.sql'));
    expect(await readText(fixture, 'table.sql')).toContain('for the auditor');
    expect([size < 4096, mode & 0o777]).toEqual([true, 0o600]);
  });

  test('a table that the dump lacks fails the line', async () => {
    expect((await runInShell(line.replace('invoices', 'invoice'))).status).not.toBe(0);
    expect(existsSync(inFolder('table.sql'))).toBe(false);
  });

  test.each([
    ['a partitioned table, whose rows are in its partitions, fails the line', 'years', false],
    ['a view fails the line', 'overview', false],
    ['an empty table is extracted', 'unpaid', true],
  ])('%s', async (_, table, isExtracted) => {
    const { status } = await runInShell(line.replace('invoices', table));
    expect([status === 0, existsSync(inFolder('table.sql'))]).toEqual([isExtracted, isExtracted]);
  });

  test('stdout and a named pipe get the bytes that a file gets', async () => {
    const extract = 'ledgerhold restore --only participant --identity identity.txt --to';
    const script = `set -e; ${extract} whole; ${extract} - | cmp - whole; ${extract} /dev/stdout > redirected; cmp redirected whole
      mkfifo fifo; cmp fifo whole & ${extract} fifo; wait $!`;
    expect(await runInShell(script)).toMatchObject({ status: 0 });
    expect((await fixture.run(['restore', '--only', 'participant', '--to', '-'])).json).toMatchObject({
      code: 'USAGE_ERROR',
    });
  });

  test('damage far behind the table fails the line', async () => {
    const [dump = ''] = globSync(inFolder('vault/sets/*/runs/**/participant.dump*'));
    const bytes = await readFile(dump);
    bytes.writeUInt8(bytes.readUInt8(bytes.length - 100) ^ 1, bytes.length - 100);
    await chmod(dump, 0o600);
    await writeFile(dump, bytes);

    expect(await runInShell(line)).toMatchObject({ status: 1, stderr: expect.stringMatching(/\w+Damaged/) });
    expect(await readText(fixture, 'table.part')).toContain('for the auditor');
    expect(existsSync(inFolder('table.sql'))).toBe(false);
  });
});
