import { execFile, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { buildDataSnapshot, startSpliceValidator } from '#test/fakes/splice-validator.ts';
import { type CliFixture, PROGRAM, readText, startCliFixture, waitForResult } from '#test/support/cli/fixture.ts';
import { readFileMode } from '#test/support/command-fixture.ts';
import { measurePeakMemory } from '#test/support/memory.ts';
import { buildIdentitiesDump } from '#test/support/sets/identities.ts';
import { participant } from '#test/support/sets/participant-rows.ts';

const run = promisify(execFile);
const fixtures = process.env['LEDGERHOLD_FIXTURES'];
const testRecorded = fixtures === undefined ? test.skip : test;

/** MB of an answer. */
const LARGE = 400;

/** The built program, with a vault and databases as after weeks of backups. */
describe('recovering a lost Splice validator', () => {
  let fixture: CliFixture;
  beforeAll(async () => {
    fixture = await startCliFixture();
    expect((await fixture.run(['backup'])).status).toBe(0);
  });
  afterAll(async () => {
    await fixture.stop();
  });

  /** The same node with another validator app, which runs without authentication. */
  const withoutSignIn = (url: string): string =>
    fixture.yaml
      .replace(fixture.validator.url, url)
      .replace(/auth:\n( {8}.*\n)+/, 'auth: { unsafe: { user: u, audience: https://canton.network.global } }\n');

  /** Runs the program where no file can have more than a megabyte. */
  const onFullDisk = (args: readonly string[]) =>
    waitForResult(
      spawn('sh', ['-c', 'ulimit -f 2000 && exec "$0" "$@"', process.execPath, PROGRAM, ...args, '--json'], {
        cwd: fixture.folder,
        env: { ...process.env, ...fixture.env },
      }),
    );

  test('a lost Splice validator is recovered from its keys alone, under a new node id', async () => {
    const closed = await fixture.run(['splice', 'recover']);
    expect(closed).toMatchObject({ status: 2, json: { error: { name: 'IdentityNeeded' } } });
    const runs = ['a.json', 'b.json'].map((to) =>
      fixture.run(['splice', 'recover', '--identity', 'identity.txt', '--to', to]),
    );
    const [first, second] = await Promise.all(runs);
    expect([first?.status, second?.status]).toEqual([0, 0]);
    expect(first?.json['participant']).not.toBe(second?.json['participant']);
    expect(first?.json['partyHintSource']).toMatch(/^read from validator-app of /);
    const planned = await fixture.run(['restore', 'plan', '--out', 'old.json']);
    expect(planned.stdout + planned.stderr).toMatch(
      /`splice recover` named .* as the replacement .* do not restore this backup/,
    );
    const { keys } = JSON.parse(await readFile(join(fixture.folder, 'a.json'), 'utf8')) as {
      keys: { keyPair: string }[];
    };
    expect(await readFileMode(join(fixture.folder, 'a.json'))).toBe('600');
    expect(keys.length).toBeGreaterThan(2);
    for (const { keyPair } of keys) expect(`${first?.stdout}${first?.stderr}`).not.toContain(keyPair);
  });

  test('a Splice validator can be recovered with the vault’s public key, without its signing key', async () => {
    const config = ['--config', await fixture.config('night.yaml', fixture.yaml.replace('signing-key', 'lost-key'))];
    const args = ['splice', 'recover', '--identity', 'identity.txt', '--to', 'night.json', ...config];
    expect(await fixture.run(args)).toMatchObject({ status: 2, json: { error: { name: 'KeyFileUnusable' } } });
    expect((await fixture.run([...args, '--public-key', 'public-key.pem'])).status).toBe(0);
  });

  async function createDatabase(name: string): Promise<string> {
    await run('psql', [fixture.network.participantUrl, '-c', `CREATE DATABASE ${name}`]);
    return fixture.network.server.url(name);
  }

  /** The database and its dump give the same identities, and `splice recover` takes them. */
  async function expectKeysFrom(name: string, dump: string): Promise<void> {
    const env = { PARTICIPANT_DB_URL: fixture.network.server.url(name) };
    const running = `${name}-running.json`;
    const dumped = `${name}-dumped.json`;
    const derive = ['splice', 'derive-identities', '--to'];
    const read = await fixture.run([...derive, running, '--from', 'database'], env);
    expect(read).toMatchObject({ status: 0, json: { code: 'IDENTITIES_WRITTEN', keys: 'plaintext' } });
    expect((await fixture.run([...derive, dumped, '--from', dump])).status).toBe(0);
    expect(JSON.parse(await readText(fixture, running))).toEqual(JSON.parse(await readText(fixture, dumped)));
    const recovered = await fixture.run([
      'splice',
      'recover',
      '--from',
      running,
      '--party-hint',
      'acme-1',
      '--to',
      `${name}.json`,
    ]);
    expect(recovered).toMatchObject({ status: 0, json: { from: read.json['participant'] } });
  }

  test('a Splice validator’s keys can be extracted from its database, and from a dump of it', async () => {
    const url = await createDatabase('made');
    const statements = participant().flatMap(([table, row]) => [
      `CREATE TABLE IF NOT EXISTS ${table} (${Object.keys(row)
        .map((column) => `${column} text`)
        .join()})`,
      `INSERT INTO ${table} SELECT * FROM json_populate_record(NULL::${table}, '${JSON.stringify(row)}')`,
    ]);
    await run('psql', [url, '-c', statements.join(';')]);
    const dump = join(fixture.folder, 'made.dump');
    await run(join(fixture.network.server.tools, 'pg_dump'), ['-Fc', `--file=${dump}`, url]);
    await expectKeysFrom('made', dump);
  });

  testRecorded(
    'a Splice validator’s keys can be extracted from a real Canton node’s database (needs LEDGERHOLD_FIXTURES)',
    async () => {
      const dump = join(fixtures ?? '', 'canton/a-participant.dump');
      await run('pg_restore', ['--no-owner', '--no-privileges', `--dbname=${await createDatabase('recorded')}`, dump]);
      await expectKeysFrom('recorded', dump);
    },
  );

  test('a data snapshot larger than the available memory is stored in the vault', async () => {
    const { json } = await fixture.run(['splice', 'recover', '--identity', 'identity.txt', '--to', 'd.json']);
    const [before = '', after = ''] = JSON.stringify(
      buildDataSnapshot({ participant: { ...buildIdentitiesDump(), id: String(json['from']) }, acsBytes: 0 }),
    ).split('"acs_snapshot":"');
    await using validator = await startSpliceValidator({
      answer: (response) =>
        void pipeline(async function* () {
          yield `${before}"acs_snapshot":"`;
          for (let megabytes = 0; megabytes < LARGE; megabytes += 1) yield randomBytes(786_432).toString('base64');
          yield after;
        }, response),
    });
    const config = ['--config', await fixture.config('large.yaml', withoutSignIn(validator.url))];
    const child = fixture.start(['splice', 'data-snapshot', '--at', '2026-12-01T00:00:00Z', ...config]);
    const finished = waitForResult(child);
    expect(await measurePeakMemory(child)).toBeLessThan(LARGE);
    expect(await finished).toMatchObject({ status: 0, json: { code: 'SNAPSHOT_KEPT' } });
  });

  test('a Splice validator’s state at a past time is exported and loaded, and the vault still verifies', async () => {
    const { json } = await fixture.run(['splice', 'recover', '--identity', 'identity.txt', '--to', 'c.json']);
    const at = `${new Date(Date.now() - 3_600_000).toISOString().slice(0, 19)}Z`;
    const answer = buildDataSnapshot({
      at,
      participant: { ...buildIdentitiesDump(), id: String(json['from']) },
      acsBytes: 5_000_000,
    });
    await using validator = await startSpliceValidator({
      answer: (response) => void response.end(JSON.stringify(answer)),
    });
    const config = ['--config', await fixture.config('old.yaml', withoutSignIn(validator.url))];
    const taken = await fixture.run(['splice', 'data-snapshot', '--at', at, ...config]);
    expect(taken).toMatchObject({ status: 0, json: { code: 'SNAPSHOT_KEPT', health: { status: 'caught-up' } } });
    const full = await onFullDisk(['splice', 'place-snapshot', '--identity', 'identity.txt', ...config]);
    expect(full).toMatchObject({ status: 4, json: { error: { name: 'FileNotWritten' } } });
    const left = join(fixture.folder, 'domain_migration_dump.json.unfinished-of-a-killed-run');
    await writeFile(left, 'keys');
    const placed = await fixture.run(['splice', 'place-snapshot', '--identity', 'identity.txt', ...config]);
    expect(placed).toMatchObject({ status: 0, json: { code: 'SNAPSHOT_WRITTEN', migrationId: 4 } });
    const file = join(fixture.folder, 'domain_migration_dump.json');
    expect(JSON.parse(await readFile(file, 'utf8'))).toEqual(answer.data_snapshot);
    expect(await readFileMode(file)).toBe('600');
    expect((await readdir(fixture.folder)).filter((name) => name.includes('unfinished'))).toEqual([]);
    const { status, stdout } = await fixture.run(['verify', '--all']);
    expect({ status, foreign: stdout.includes('OBJECT_FOREIGN') }).toEqual({ status: 0, foreign: false });

    const lacking = withoutSignIn(validator.url).replace('PARTICIPANT_DB_URL', 'NOT_SET_URL');
    const blind = ['--config', await fixture.config('blind.yaml', lacking)];
    const { json: unseen } = await fixture.run(['splice', 'data-snapshot', '--at', at, ...blind]);
    expect(unseen['health']).toEqual({ status: 'unknown', seen: expect.stringContaining('NOT_SET_URL') });

    const removed = await fixture.run(['splice', 'remove-snapshot', '--at', at, ...config]);
    expect(removed).toMatchObject({
      status: 0,
      json: { removed: [expect.anything(), expect.anything()], remains: [] },
    });
    expect(await readdir(join(fixture.folder, 'vault/ledgers/splice/data-snapshots/validator-1'))).toHaveLength(3);
  });
});
