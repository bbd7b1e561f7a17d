import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { compareWithPgDump, runStockTool } from '#test/support/postgres/ranged-dumps.ts';
import { startTestPostgres } from '#test/support/postgres/test-server.ts';
import { describeWithEveryPostgres } from '#test/support/postgres-versions.ts';

const fixtures = process.env['LEDGERHOLD_FIXTURES'];
const describeWithFixtures =
  fixtures === undefined
    ? (name: string, tests: () => void) => describe.skip(`${name} (LEDGERHOLD_FIXTURES is not set)`, tests)
    : describeWithEveryPostgres;

const RECORDINGS = [
  'canton/b-participant.dump',
  'canton/b-sequencer.dump',
  'canton/b-mediator.dump',
  'canton/3.5/canton-3.5-bank-participant.dump.xz',
  'canton/3.5/canton-3.5-sync-sequencer.dump.xz',
  'splice/participant-without-dars.dump',
  'splice/validator.dump',
];

function readRecording(name: string): Buffer {
  const path = join(fixtures ?? '', name);
  return name.endsWith('.xz') ? execFileSync('xz', ['-dc', path], { maxBuffer: 2 ** 30 }) : readFileSync(path);
}

describeWithFixtures('a dump by ranges of a real network’s database', () => {
  let oldest: ThrowawayPostgres;
  let newest: ThrowawayPostgres;
  beforeAll(async () => {
    oldest = await startTestPostgres({ major: 14 });
    newest = await startTestPostgres({ major: 18 });
  });
  afterAll(() => Promise.all([oldest.stop(), newest.stop()]));

  test.each(RECORDINGS)('equals that of pg_dump on PostgreSQL 14 and 18: %s', async (name) => {
    const database = name.replace(/\W/g, '_');
    const script = await runStockTool(
      newest,
      ['pg_restore', '--no-owner', '--no-acl', '--file=-'],
      readRecording(name),
    );
    // PostgreSQL 14 does not have this setting.
    const portable = script.toString().replace('SET transaction_timeout = 0;', '');

    for (const server of [oldest, newest]) {
      await runStockTool(newest, ['psql', '-X', server.url('postgres')], `CREATE DATABASE ${database}`);
      await runStockTool(newest, ['psql', '-X', '-v', 'ON_ERROR_STOP=1', server.url(database)], portable);

      const { notes } = await compareWithPgDump(server, { url: server.url(database) });
      expect(notes).toMatchObject({ dumpJobs: '3' });
    }
  });
});
