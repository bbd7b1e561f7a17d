import { mkdtemp, readdir, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { runCli } from '../support/cli/cli.ts';
import { startTestPostgres } from '../support/postgres/test-server.ts';
import { describeWithEveryPostgres, isOnlyInCache } from '../support/postgres-versions.ts';
import { getTimeAfterReleases } from '../support/released.ts';
import { connectPostgres } from '../support/sets/demo-network.ts';

const FIXTURE = join(import.meta.dirname, '../fixtures/released/postgres-15-by-tools-17');

const newest = 18;

describeWithEveryPostgres('databases of several versions of PostgreSQL', () => {
  const servers: ThrowawayPostgres[] = [];
  let folder: string;
  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), 'ledgerhold-test-'));
    for (const major of [15, newest]) {
      const server = await startTestPostgres({ major });
      servers.push(server);
      for (const database of ['one', 'another']) {
        const admin = await connectPostgres(server.url('postgres'));
        await admin.query(`CREATE DATABASE ${database}`);
        await admin.end();
        const client = await connectPostgres(server.url(database));
        await client.query(
          'CREATE TABLE store_last_ingested_offsets (store_id int, migration_id int, last_ingested_offset text)',
        );
        await client.query(`INSERT INTO store_last_ingested_offsets VALUES (1, 0, '000000000000000010')`);
        await client.end();
      }
    }
    await generateSigningKeyFile(join(folder, 'signing-key.pem'));
    await writeFile(
      join(folder, 'ledgerhold.yaml'),
      `network: lab
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes:
  - name: node-1
    protocol: canton
    components:
      older: { role: app, postgres: { url: { env: OLDER } } }
      newer: { role: app, postgres: { url: { env: NEWER } } }
  - name: node-2
    protocol: canton
    components:
      newer: { role: app, postgres: { url: { env: ALONE } } }
`,
    );
  });
  afterAll(async () => {
    for (const server of servers) await server.stop();
    await rm(folder, { recursive: true });
  });

  /** A machine on which nothing was fetched. */
  const bare = () => ({ LEDGERHOLD_CACHE: join(folder, 'nothing') });
  const run = (args: readonly string[], more: Record<string, string> = {}) => {
    const [OLDER, NEWER] = servers.map((server) => server.url('one'));
    const ALONE = servers[1]?.url('another');
    return runCli([...args, '--json'], { cwd: folder, env: { ...process.env, OLDER, NEWER, ALONE, ...more } });
  };

  // Where the system's own packages have the newest version there is nothing to miss.
  const testIfMissed = isOnlyInCache(newest) ? test : test.skip;

  testIfMissed(
    'a PostgreSQL version without client tools is refused before the first dump, with what to install',
    async () => {
      const expected = {
        name: expect.stringMatching(/^(NoPostgresTools|ToolOlderThanServer)$/),
        remedy: expect.stringContaining(`ledgerhold postgres install ${newest}`),
      };
      const refused = await run(['backup', '--node', 'node-1'], bare());
      expect([refused.exit, refused.json()['error']]).toEqual([2, expect.objectContaining(expected)]);
      const kept = await readdir(join(folder, 'vault'), { recursive: true });
      expect(kept.filter((name) => name.includes('older') || name.includes('receipts'))).toEqual([]);
      const doctor = await run(['doctor'], bare());
      expect(doctor.exit).toBe(2);
      expect(doctor.stdout).toContain(`ledgerhold postgres install ${newest}`);
    },
  );

  test('each database is dumped with the pg_dump that matches its PostgreSQL version', async () => {
    // Nothing compares two apps: the set is sealed, and not proven.
    expect((await run(['backup', '--node', 'node-1'])).exit).toBe(3);
    const shown = await run(['show', 'node-1/1']);
    for (const major of [15, newest]) expect(shown.stdout).toMatch(new RegExp(`pg_dump"?:"${major}\\.`));
  });

  test('a restore test loads each dump into the PostgreSQL version that it came from', async () => {
    expect((await run(['backup', '--node', 'node-2'])).exit).toBe(0);
    const drill = await run(['drill', '--set', 'node-2/1']);
    expect([drill.exit, drill.json()['outcome']]).toEqual([0, 'passed']);
    expect(drill.stdout).toMatch(new RegExp(`PostgreSQL ${newest}\\.`));
  });

  testIfMissed('dumps are not reported as damaged on a machine that lacks their PostgreSQL version', async () => {
    const drill = await run(['drill', '--set', 'node-2/1'], bare());
    expect([drill.exit, drill.json()['outcome']]).toEqual([3, 'unknown']);
    expect(drill.stdout).toContain(`ledgerhold postgres install ${newest}`);
  });

  test('an earlier release’s backup restores even if its pg_dump was newer than the server', async () => {
    const key = ['--public-key', join(FIXTURE, 'public-key.pem')];
    const args = ['drill', '--json', '--vault', join(FIXTURE, 'vault'), ...key];
    const drill = await runCli(args, { cwd: folder, now: getTimeAfterReleases });
    expect([drill.exit, drill.json()['outcome']]).toEqual([0, 'passed']);
  });
});
