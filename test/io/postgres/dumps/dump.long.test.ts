import { chmod, mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import type { Client } from 'pg';
import type { QueryFacts } from '#core/ports.ts';
import type { Reading } from '#core/sets/positions.ts';
import type { Vault } from '#core/vault.ts';
import { createAgeDecryption, createAgeEncryption, generateAgeIdentity } from '#io/crypto/age.ts';
import { type PostgresSource, parseConnection } from '#io/postgres/connection.ts';
import { type DumpOptions, dumpDatabase, listUnreadDumps } from '#io/postgres/dumps/dump.ts';
import { summarizeDump } from '#io/postgres/dumps/reader.ts';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { findWaiter } from '#io/postgres/sessions/give-way.ts';
import { openSession } from '#io/postgres/sessions/session.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { startTestPostgres } from '#test/support/postgres/test-server.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';
import { pollUntilDefined } from '#test/support/processes.ts';
import { readLinkedFile } from '#test/support/secret-finder.ts';
import { connectPostgres } from '#test/support/sets/demo-network.ts';
import { openDecodedArtifactStream, storeArtifact } from '#vault/transfer/artifact.ts';

const KEY = 'sets/a/dump';
const SENTINEL = 'Sentinel-p4ssword:with\\odd"letters';
const reading: Reading = { status: 'unknown', reason: 'not asked' };
const largest = [{ table: 'thing', columns: [], max: 'id' }];

describeWithPostgres('dumping a database', () => {
  let server: ThrowawayPostgres;
  let client: Client;
  let folder: string;
  beforeAll(async () => {
    server = await startTestPostgres();
    client = await connectPostgres(server.url('postgres'));
    folder = await mkdtemp(join(tmpdir(), 'ledgerhold-test-'));
    await client.query(`CREATE ROLE reader LOGIN SUPERUSER PASSWORD '${SENTINEL}'`);
    await client.query("CREATE ROLE nobody_special LOGIN PASSWORD 'secret-of-nobody'");
    await client.query('CREATE DATABASE shop');
    const shop = await connectPostgres(server.url('shop'));
    await shop.query('CREATE TABLE thing (id int PRIMARY KEY, payload text)');
    await shop.query('INSERT INTO thing SELECT i, repeat(md5(i::text), 64) FROM generate_series(1, 10000) i');
    await shop.end();
  });
  afterAll(async () => {
    await client.end();
    await server.stop();
    await rm(folder, { recursive: true });
  });

  const asReader = (): string => {
    const url = new URL(server.url('shop', 'reader'));
    url.password = encodeURIComponent(SENTINEL);
    return url.href;
  };
  let vaults = 0;
  const newVault = (): Vault => createFolderVault(join(folder, `vault-${(vaults += 1)}`));
  const keysOf = async (vault: Vault): Promise<string[]> => {
    const keys: string[] = [];
    for await (const { key } of vault.list('')) keys.push(key);
    return keys;
  };
  const storing =
    (vault: Vault, look: () => Promise<void> | void = () => undefined): DumpOptions['store'] =>
    async (dump) => {
      const watched = async function* () {
        for await (const bytes of dump) {
          await look();
          yield bytes;
        }
      };
      const encryption = createAgeEncryption([(await generateAgeIdentity()).recipient]);
      const settings = { content: 'pg_dump-custom', compress: 'zstd', encryption, context: {} } as const;
      return storeArtifact(vault, KEY, watched(), settings);
    };
  const optionsFor = (vault: Vault, more: Partial<DumpOptions> = {}): DumpOptions => ({
    environment: process.env,
    clock: { now: () => new Date() },
    readPositions: async () => reading,
    store: storing(vault),
    ...more,
  });
  /** A program of PostgreSQL's that does something else; `$REAL` is the folder of the real ones. */
  const standIn = async (script: string, program = 'pg_dump'): Promise<string> => {
    const tools = await mkdtemp(join(folder, 'tools-'));
    await writeFile(join(tools, program), `#!/bin/sh\nREAL='${server.tools}'\n${script}\n`);
    await chmod(join(tools, program), 0o755);
    return tools;
  };
  const failing = async (source: PostgresSource, more: Partial<DumpOptions> = {}): Promise<Error> => {
    const vault = newVault();
    const error: unknown = await dumpDatabase(source, optionsFor(vault, more)).then(
      () => undefined,
      (reason: unknown) => reason,
    );
    expect(await keysOf(vault)).toEqual([]);
    expect(await openSessions()).toBe(0);
    expect(wholeText(error)).not.toContain(SENTINEL);
    return error as Error;
  };
  /** Other tests dump, too, at the same time. */
  const isOurDump = (line: string): boolean => line.includes(`port='${server.port}'`) && line.includes('--snapshot=');
  const killDumper = async (): Promise<number> => {
    const dumper = (await processes()).find(({ line }) => line.startsWith(server.tools) && isOurDump(line));
    if (dumper !== undefined) process.kill(dumper.pid, 'SIGKILL');
    return dumper?.pid ?? 0;
  };
  const openSessions = async (): Promise<number> => {
    const query = "SELECT FROM pg_stat_activity WHERE application_name IN ('ledgerhold', 'pg_dump')";
    for (let left = 50; ; left -= 1) {
      const { rowCount } = await client.query(query);
      // The server takes a moment to see that a connection is gone.
      if (rowCount === 0 || left === 0) return rowCount ?? 0;
      await client.query('SELECT pg_sleep(0.05)');
    }
  };

  describe.each([
    ['over TCP', () => ({ url: asReader() })],
    [
      'through a wrapper command',
      () => ({ url: asReader(), via: `env "PATH=${server.tools}:/usr/bin:/bin" WHO='it is me'` }),
    ],
  ])('%s', (_, source) => {
    test('the ledger position recorded for a dump matches its contents, even with writes during the dump', async () => {
      const vault = newVault();
      const { identity, recipient } = await generateAgeIdentity();
      const asked: unknown[] = [];
      const readPositions = async (ask: QueryFacts) => {
        const shop = await connectPostgres(server.url('shop'));
        await shop.query("INSERT INTO thing SELECT max(id) + 1, 'written meanwhile' FROM thing");
        await shop.end();
        asked.push(await ask(largest));
        return reading;
      };
      const settings = {
        content: 'pg_dump-custom',
        compress: 'zstd',
        encryption: createAgeEncryption([recipient]),
        context: {},
      } as const;
      const store: DumpOptions['store'] = (dump) => storeArtifact(vault, KEY, dump, settings);
      const captured = await dumpDatabase(source(), optionsFor(vault, { readPositions, store }));
      const [artifact] = captured.artifacts;
      if (artifact === undefined) throw new Error('nothing was stored');
      const stored = openDecodedArtifactStream(vault, artifact, createAgeDecryption(identity));
      const { facts, summary } = await summarizeDump('pg_dump-custom', stored, largest);
      expect([facts]).toEqual(asked);
      expect(summary).toMatchObject({ database: 'shop', bytes: artifact.plain.size });
      expect(captured.versions).toEqual({ server: server.version, pg_dump: server.version });
      expect(artifact.encodings).toEqual(['zstd', 'age']);
      expect(Date.parse(captured.startedAt)).toBeLessThanOrEqual(Date.parse(captured.endedAt));
      expect(await openSessions()).toBe(0);
    });

    test('the database password appears in no command line or visible file during a dump', async () => {
      const seen: string[] = [];
      let looks = 0;
      const look = async () => {
        if ((looks += 1) === 2) seen.push(...(await commandLines()), await passwordFiles());
      };
      await dumpDatabase(source(), optionsFor(newVault(), { store: storing(newVault(), look) }));
      expect(seen.filter(isOurDump)).not.toEqual([]);
      expect(seen.join('\n')).not.toContain(SENTINEL.slice(0, 12));
    });

    test('a wrong database password is reported as a wrong password', async () => {
      const url = source().url.replace(encodeURIComponent(SENTINEL), 'wrong-Sentinel');
      const error = await failing({ ...source(), url });
      expect(error).toMatchObject({ name: 'WrongPassword', kind: 'usage' });
      expect(wholeText(error)).not.toContain('wrong-Sentinel');
    });

    test('dumping a database that does not exist says so', async () => {
      const error = await failing({ ...source(), url: source().url.replace('/shop', '/shopp') });
      expect(error).toMatchObject({ name: 'NoSuchDatabase', kind: 'usage' });
      expect(error.message).toContain('shopp');
    });

    test('dumping a server that is down reports the database as unavailable', async () => {
      const url = source().url.replace(`:${server.port}/`, ':1/');
      expect(await failing({ ...source(), url })).toMatchObject({ name: 'DatabaseUnavailable', kind: 'external' });
    });

    test('dumping is refused for a user who cannot read every table', async () => {
      const url = server.url('shop', 'nobody_special').replace(server.password, 'secret-of-nobody');
      const error = await failing({ ...source(), url });
      expect(error).toMatchObject({ name: 'DatabaseNotReadable', kind: 'external' });
    });
  });

  const untouched = 'case "$1" in --version) exec "$REAL/pg_dump" "$@";; esac';
  test('a dump is not stored if pg_dump is killed halfway', async () => {
    let killed = 0;
    const look = async () => {
      if (killed === 0) killed = await killDumper();
    };
    const error = await failing({ url: asReader() }, { store: storing(newVault(), look) });
    expect(killed).toBeGreaterThan(0);
    expect(error).toMatchObject({ name: 'PostgresToolFailed', kind: 'external' });
    expect(error.message).toContain('SIGKILL');
  });

  test('a truncated dump is not stored, even if pg_dump succeeds', async () => {
    const tools = await standIn(`${untouched}\n"$REAL/pg_dump" "$@" | head -c 1000000\nexit 0`);
    expect(await failing({ url: asReader(), tools })).toMatchObject({ name: 'DumpCutShort', kind: 'external' });
  });

  test('a dump in a newer pg_dump format is stored unparsed, with a warning', async () => {
    const tools = await standIn(`${untouched}\nprintf 'PGDMP\\001\\021'; "$REAL/pg_dump" "$@" | tail -c +8`);
    const { notes, artifacts } = await dumpDatabase({ url: asReader(), tools }, optionsFor(newVault()));
    expect(artifacts[0]?.plain.size).toBeGreaterThan(20_000_000);
    expect(listUnreadDumps({ 'shop.unread': notes['unread'] ?? '' })).toEqual([
      expect.stringMatching(/^shop is stored unchecked.*archive version is 1\.17/),
    ]);
  });

  test('a dump is not stored if pg_dump fails after its last byte', async () => {
    const tools = await standIn(`${untouched}\n"$REAL/pg_dump" "$@"\necho 'no luck with ${SENTINEL}' >&2; exit 3`);
    const error = await failing({ url: asReader(), tools });
    expect(error).toMatchObject({ name: 'PostgresToolFailed' });
    expect(error.message).toMatch(/exited with status 3: no luck with …/);
  });

  test('a server newer than pg_dump is refused before pg_dump runs', async () => {
    const tools = await standIn(`case "$1" in --version) echo 'pg_dump (PostgreSQL) 14.9';; *) touch "$0.ran";; esac`);
    expect(await failing({ url: asReader(), tools })).toMatchObject({ name: 'ToolOlderThanServer', kind: 'usage' });
    expect(await readdir(tools)).toEqual(['pg_dump']);
  });

  test.each([
    ['tools that are not there', { tools: '/nowhere' }, 'NoPostgresTools'],
    ['a command that is not there', { via: '/nowhere/docker exec -i db' }, 'PostgresToolFailed'],
    ['a root certificate that is not there', { sslRootCert: '/nowhere/root.crt' }, 'BadPostgresSource'],
  ])('dumping a database fails if configured with %s', async (_, more, name) => {
    expect(await failing({ url: asReader(), ...more })).toMatchObject({ name });
  });

  test('a root certificate path with ~ is reported, since it is not expanded', async () => {
    const url = `${asReader()}?sslmode=verify-full&sslrootcert=~/root.crt`;
    expect(await failing({ url })).toMatchObject({
      name: 'BadPostgresSource',
      remedy: expect.stringMatching(/full path/),
    });
  });

  test('aborting a dump ends it at once, and leaves nothing running', async () => {
    const abort = new AbortController();
    const reason = new Error('given up');
    const error = await failing(
      { url: asReader() },
      { signal: abort.signal, store: storing(newVault(), () => abort.abort(reason)) },
    );
    expect(error).toBe(reason);
    expect((await commandLines()).filter(isOurDump)).toEqual([]);
  });

  test.each([
    ['a connection', {}],
    ['a command', { via: 'env' }],
  ])('a dump through %s gives way to a statement that waits for its lock', async (_, more) => {
    const node = await connectPostgres(server.url('shop'));
    await node.query("SET application_name = 'migration'");
    let migration: Promise<unknown> | undefined;
    // The dump stands still until the migration has its lock.
    const migrate = async () => void (await (migration ??= node.query('BEGIN; LOCK TABLE thing; COMMIT')));
    const environment = { ...process.env, PATH: `${server.tools}:${process.env['PATH']}` };
    const readPositions = (query: QueryFacts) => query(largest).then(() => reading);
    const store = storing(newVault(), migrate);
    const error = await failing({ url: asReader(), ...more }, { environment, readPositions, store });
    await node.end();
    expect(error).toMatchObject({
      name: 'DumpGaveWay',
      message: expect.stringMatching(/\(migration\).* public\.thing/),
    });
    expect((await commandLines()).filter(isOurDump)).toEqual([]);
  });

  test('a concurrent index build ends a dump only when it holds up a statement that blocks writers', async () => {
    const builder = await connectPostgres(server.url('shop'));
    const writer = await connectPostgres(server.url('shop'));
    const connection = parseConnection({ url: asReader() });
    await using dump = await openSession(connection, { environment: process.env });
    await dump.run('BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT FROM thing LIMIT 1');
    const waitForLockRequests = (count: number) =>
      pollUntilDefined(async () => {
        const waiting = await dump.queryRows('SELECT pid FROM pg_locks WHERE NOT granted');
        return waiting.length === count || undefined;
      }, 'waiting statements');

    const building = builder.query('CREATE INDEX CONCURRENTLY background ON thing (id)');
    await waitForLockRequests(1);
    expect(await findWaiter(dump)).toEqual([]);

    const locking = writer.query('BEGIN; LOCK TABLE thing IN SHARE MODE; COMMIT');
    await waitForLockRequests(2);
    expect(await findWaiter(dump)).toHaveLength(1);

    await dump.run('ROLLBACK');
    await Promise.all([building, locking]);
    await builder.query('DROP INDEX background');
    await Promise.all([builder.end(), writer.end()]);
  });

  test('a dump fails with the original error if storing it or reading its ledger position fails', async () => {
    const full = new Error('disk full');
    const store: DumpOptions['store'] = async (dump) => {
      for await (const bytes of dump) if (bytes.length > 0) throw full;
      throw new Error('no bytes');
    };
    expect(await failing({ url: asReader() }, { store })).toBe(full);
    const readPositions = () => Promise.reject(full);
    expect(await failing({ url: asReader() }, { readPositions })).toBe(full);
    expect((await commandLines()).filter(isOurDump)).toEqual([]);
  });
});

/** Everything that an error can show: message, stack and own fields, of it and of its causes. */
function wholeText(error: unknown): string {
  if (!(error instanceof Error)) return JSON.stringify(error) ?? '';
  const own = Object.entries(error).map(([name, value]) => `${name} ${JSON.stringify(value)}`);
  return [error.message, error.stack, error.cause === undefined ? '' : wholeText(error.cause), ...own].join('\n');
}

async function processes(): Promise<{ pid: number; line: string }[]> {
  const pids = (await readdir('/proc').catch(() => [])).filter((name) => /^\d+$/.test(name));
  const lines = pids.map(async (pid) => {
    const line = await readFile(join('/proc', pid, 'cmdline'), 'utf8').catch(() => '');
    return { pid: Number(pid), line: line.replaceAll('\0', ' ') };
  });
  return Promise.all(lines);
}

const commandLines = async (): Promise<string[]> => (await processes()).map(({ line }) => line);

/** All that is in files where passwords are put for a program. */
async function passwordFiles(): Promise<string> {
  const folders = (await readdir(tmpdir())).filter((name) => name.startsWith('ledgerhold-'));
  const files = folders.map((name) => readLinkedFile(join(tmpdir(), name, 'pgpass')));
  return Buffer.concat(await Promise.all(files)).toString();
}
