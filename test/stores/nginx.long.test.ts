import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, test } from '@jest/globals';
import { stringify } from 'yaml';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { getBucketSettings, withBucketSettings } from '#stores/kinds.ts';
import { runCli } from '../support/cli/cli.ts';
import { isInstalled, STORE_SERVERS, startStoreServer } from '../support/emulators/stores.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { generateKeys } from '../support/sets/toy-sets.ts';
import { appendEvent, queryValue, startVolumeDatabases } from '../support/sets/volume-databases.ts';
import { startStoreProxy } from '../support/store-proxy.ts';

type ServerName = (typeof STORE_SERVERS)[number];

const PASS_HOST = 'proxy_set_header Host $http_host;';
const FOR_STORES = `${PASS_HOST} client_max_body_size 0;`;
const CACHE = `${FOR_STORES} proxy_cache objects;`;

/** Hashes do not compress, so the dump has more than one part of 16 MiB, and several ranges. */
const FILL_TABLE = 'CREATE TABLE bulk AS SELECT sha512(n::text::bytea) AS hash FROM generate_series(1, 280000) n';
const HASH_TABLE = `SELECT md5(string_agg(hash, '' ORDER BY hash)) AS value FROM bulk`;

let postgres: ThrowawayPostgres;
const cleanups: (() => Promise<void>)[] = [];

const query = (sql: string) => queryValue(postgres.url('participant'), sql);

/** Resolves to a function that runs a command whose vault is behind nginx. */
async function startSite(name: ServerName, directives: string) {
  const server = await startStoreServer(name);
  cleanups.push(() => server.stop());
  const { origin, pathname } = new URL(getBucketSettings(server.location)?.endpoint ?? '');
  const proxy = await startStoreProxy(origin, directives);
  cleanups.push(() => proxy.stop());

  const cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-test-'));
  cleanups.push(() => rm(cwd, { recursive: true }));
  const components = { participant: { postgres: { url: { file: './url' } } } };
  const config = {
    network: 'acme',
    vault: withBucketSettings(server.location, { endpoint: proxy.origin + pathname.replace(/\/$/, '') }),
    encryption: 'none',
    signing: { keyFile: './signing-key.pem' },
    nodes: [{ name: 'bank', protocol: 'canton', components }],
  };
  await writeFile(join(cwd, 'ledgerhold.yaml'), stringify(config));
  await writeFile(join(cwd, 'signing-key.pem'), generateKeys().privateKey, { mode: 0o600 });
  await writeFile(join(cwd, 'url'), postgres.url('participant'));

  return async (...args: string[]) => (await runCli([...args, '--json'], { cwd })).json();
}

type Run = Awaited<ReturnType<typeof startSite>>;

async function expectBackupToComeBack(run: Run): Promise<void> {
  const before = await query(HASH_TABLE);
  expect(await run('backup')).toMatchObject({ ok: true });
  expect(await run('verify', '--all')).toMatchObject({ ok: true });

  await query('DROP SCHEMA public CASCADE');
  expect(await run('restore', 'plan', '--out', 'plan.json')).toMatchObject({ ok: true });
  expect(await run('restore', 'apply', 'plan.json', '--fenced')).toMatchObject({ ok: true });
  expect(await query(HASH_TABLE)).toBe(before);
}

const matchFinding = (level: string, text: RegExp, remedy?: RegExp) =>
  expect.arrayContaining([
    expect.objectContaining({
      level,
      text: expect.stringMatching(text),
      ...(remedy && { remedy: expect.stringMatching(remedy) }),
    }),
  ]);

(STORE_SERVERS.every(isInstalled) ? describe : describe.skip)('a vault behind nginx', () => {
  describeWithPostgres('with a dump of several parts', () => {
    beforeAll(async () => {
      postgres = await startVolumeDatabases({});
      await appendEvent(postgres, 1000);
      await query(FILL_TABLE);
    });
    afterEach(async () => {
      for (const cleanUp of cleanups.splice(0).reverse()) await cleanUp();
    });
    afterAll(() => postgres.stop());

    test('by default, nginx replaces the Host that S3 requests sign, and `doctor` names that', async () => {
      const run = await startSite('MinIO', '');

      const findings = matchFinding('fail', /SignatureDoesNotMatch/, /proxy_set_header Host/);
      expect(await run('doctor')).toMatchObject({ ok: false, findings });
    });

    test.each([
      ['MinIO', PASS_HOST],
      ['Azurite', ''],
    ] as const)('by default, nginx refuses a part for %s, and `doctor` names that', async (name, directives) => {
      const run = await startSite(name, directives);

      const findings = matchFinding('fail', /does not accept a part/, /client_max_body_size/);
      expect(await run('doctor')).toMatchObject({ ok: false, findings });
    });

    test.each([
      ['MinIO', matchFinding('warn', /on one connection/, /proxy_cache off/)],
      // Google signs no header, so nothing is refused.
      ['fake-gcs-server', matchFinding('ok', /can be read in ranges/)],
      // Azure's own header for ranges passes the cache.
      ['Azurite', matchFinding('ok', /can be read in ranges/)],
    ] as const)('with the cache, a backup in %s is verified and restored', async (name, findings) => {
      const run = await startSite(name, CACHE);

      await expectBackupToComeBack(run);
      const report = await run('doctor');
      expect(report).toMatchObject({ findings });
      expect(report).toMatchObject({ findings: matchFinding('ok', /accepts a part of 16/) });
      expect(await run('verify', '--all')).toMatchObject({ ok: true });
    });

    test('if nginx removes Azure’s header for ranges, a backup is read in one stream, and `doctor` says so', async () => {
      const run = await startSite('Azurite', `${FOR_STORES} proxy_set_header x-ms-range "";`);

      await expectBackupToComeBack(run);
      const report = await run('doctor');
      expect(report).toMatchObject({ findings: matchFinding('warn', /on one connection/) });
      expect(report).toMatchObject({ findings: matchFinding('ok', /accepts a part of 16/) });
    });

    test.each([
      'limit_rate 4m;',
      'limit_req zone=requests burst=10 nodelay;',
      'limit_req zone=requests burst=10 nodelay; limit_req_status 429;',
    ])('with `%s`, a backup is verified and restored', async (limit) => {
      const run = await startSite('MinIO', `${FOR_STORES} ${limit}`);

      await expectBackupToComeBack(run);
      expect(await run('doctor')).toMatchObject({ findings: matchFinding('ok', /can be read in ranges/) });
    });
  });
});
