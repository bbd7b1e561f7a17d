import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { summarizeDumpFile } from '#io/postgres/dumps/dump-file.ts';
import { DumpDamaged } from '#io/postgres/errors.ts';
import { canton } from '#protocols/canton/canton.ts';
import { startTestPostgres } from '#test/support/postgres/test-server.ts';
import { describeWithEveryPostgres, getPostgresBin, MAJORS, type Major } from '#test/support/postgres-versions.ts';
import { IS_LONG_RUN } from '#test/support/seeds.ts';
import { renderPlainDump } from '#test/support/sets/canton-dumps.ts';
import { loadRecordedFacts } from '#test/support/sets/canton-facts.ts';

const ROLES = ['participant', 'sequencer'] as const;
const facts = loadRecordedFacts('b');
const { signal } = new AbortController();
const read = (path: string) =>
  summarizeDumpFile(path, { queries: canton.positions.queries, environment: process.env, signal });

/** Ways to dump one database. The programs of version 16 that are tested have no zstd. */
const WAYS: readonly { readonly name: string; readonly options: readonly string[]; readonly since?: Major }[] = [
  { name: 'plain', options: ['-Fp'] },
  { name: 'create', options: ['-Fp', '--create', '--clean'] },
  { name: 'column-inserts', options: ['-Fp', '--column-inserts'] },
  { name: 'inserts', options: ['-Fp', '--inserts'] },
  { name: 'custom-inserts', options: ['-Fc', '--inserts'] },
  { name: 'folder-inserts', options: ['-Fd', '--column-inserts', '--rows-per-insert=2'] },
  { name: 'gzip.sql', options: ['-Fp', '-Z6'] },
  { name: 'custom', options: ['-Fc'] },
  { name: 'tar', options: ['-Ft'] },
  { name: 'folder', options: ['-Fd'] },
  { name: 'folder-plain', options: ['-Fd', '-Z0'] },
  { name: 'folder-plain-inserts', options: ['-Fd', '-Z0', '--inserts'] },
  { name: 'folder-zstd', options: ['-Fd', '-Zzstd'], since: 17 },
];

describeWithEveryPostgres('a dump by another tool', () => {
  let folder = '';
  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), 'ledgerhold-dump-file-'));
  });
  afterAll(() => rmSync(folder, { recursive: true }));

  test.each(IS_LONG_RUN ? MAJORS : ([14, 18] as const))(
    'a PostgreSQL %i dump is read in every format',
    async (major) => {
      const server = await startTestPostgres({ major });
      const run = (program: string, ...args: string[]) => {
        const env = { ...process.env, PGPASSWORD: server.password };
        execFileSync(join(getPostgresBin(major), program), args, { env, stdio: ['ignore', 'ignore', 'pipe'] });
      };
      const path = (name: string) => join(folder, `${major}-${name}`);
      try {
        for (const role of ROLES) {
          writeFileSync(path(`${role}.sql`), renderPlainDump(facts[role]));
          run('psql', server.url('postgres'), '-c', `CREATE DATABASE "the ${role}"`);
          run('psql', server.url(`the ${role}`), '-v', 'ON_ERROR_STOP=1', '-f', path(`${role}.sql`));
          // Large objects have files of their own.
          run('psql', server.url(`the ${role}`), '-c', "SELECT lo_from_bytea(0, 'a picture')");
        }
        for (const { name, options, since = 14 } of WAYS) {
          if (major < since) continue;
          run('pg_dump', ...options, '-f', path(name), server.url('the participant'));
          expect([name, await read(path(name))]).toEqual([
            name,
            [expect.objectContaining({ facts: facts.participant })],
          ]);
        }
        run('pg_dumpall', '-f', path('all'), '-d', server.url('postgres'));
      } finally {
        await server.stop();
      }
      execFileSync('xz', ['-k', path('all')]);
      writeFileSync(path('all.gz'), gzipSync(readFileSync(path('all'))));
      for (const name of ['all', 'all.xz', 'all.gz']) {
        const databases = await read(path(name));
        const found = ROLES.map((role) => databases.find(({ summary }) => summary.database === `the ${role}`)?.facts);
        expect([name, found]).toEqual([name, ROLES.map((role) => facts[role])]);
      }
      await damaged(path);
    },
  );

  /** Cuts files, and removes one from a folder. */
  async function damaged(path: (name: string) => string): Promise<void> {
    for (const name of ['plain', 'custom', 'tar', 'all']) {
      const bytes = readFileSync(path(name));
      writeFileSync(path('cut'), bytes.subarray(0, bytes.length * 0.7));
      await expect(read(path('cut'))).rejects.toThrow(DumpDamaged);
    }
    for (const name of readdirSync(path('folder-plain-inserts')).filter((each) => /^\d+\.dat$/.test(each))) {
      const file = join(path('folder-plain-inserts'), name);
      const rows = readFileSync(file);
      // Whole statements are left, or nothing.
      writeFileSync(file, rows.subarray(0, rows.includes(';\n') ? rows.indexOf(';\n') + 2 : 0));
      await expect(read(path('folder-plain-inserts'))).rejects.toThrow(DumpDamaged);
      writeFileSync(file, rows);
    }
    const [lost = ''] = readdirSync(path('folder')).filter((name) => name.endsWith('.dat.gz'));
    rmSync(join(path('folder'), lost));
    await expect(read(path('folder'))).rejects.toThrow(`it has no file ${lost.replace('.gz', '')}`);
  }
});
