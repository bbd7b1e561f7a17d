import { execFile } from 'node:child_process';
import { chmod, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from '@jest/globals';
import { queryDatabaseFacts } from '#io/postgres/restore.ts';
import { type DatabaseServer, openDatabaseServer } from '#io/postgres/servers/database-server.ts';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { restoreDump } from '../../support/postgres/restore-dump.ts';
import { startTestPostgres } from '../../support/postgres/test-server.ts';
import { describeWithPostgres } from '../../support/postgres.ts';
import { connectPostgres } from '../../support/sets/demo-network.ts';

const run = promisify(execFile);
const options = { environment: process.env };

describeWithPostgres('a database restored from its dump', () => {
  let server: ThrowawayPostgres;
  let databases: DatabaseServer;
  let folder: string;
  let dump: Buffer;
  beforeAll(async () => {
    server = await startTestPostgres();
    databases = await openDatabaseServer({ url: server.url('gone') }, options);
    folder = await mkdtemp(join(tmpdir(), 'ledgerhold-test-'));
    await databases.create('origin', 'none');
    const client = await connectPostgres(server.url('origin'));
    await client.query('CREATE ROLE stranger');
    await client.query('CREATE TABLE thing (id int PRIMARY KEY, name text)');
    await client.query(`INSERT INTO thing SELECT i, repeat('x', 1000) FROM generate_series(1, 2000) i`);
    await client.query('ALTER TABLE thing OWNER TO stranger');
    await client.end();
    dump = await dumped('origin', '-Fc', '-Z0');
  });
  afterAll(async () => {
    await databases.close();
    await server.stop();
    await rm(folder, { recursive: true });
  });

  const dumped = async (database: string, ...args: string[]): Promise<Buffer> => {
    const settings = { encoding: 'buffer', maxBuffer: 64_000_000 } as const;
    const { stdout } = await run(join(server.tools, 'pg_dump'), [...args, '-d', server.url(database)], settings);
    return stdout;
  };
  const pieces = async function* (bytes: Uint8Array, size = 10_000) {
    for (let at = 0; at < bytes.length; at += size) yield bytes.subarray(at, at + size);
  };
  const source = () => ({ url: server.url('gone') });
  const largest = { table: 'thing', columns: [], max: 'id' };
  const things = async (database: string) => (await queryDatabaseFacts(source(), database, [largest], options)).thing;

  test.each([
    ['pg_dump-custom', ['-Fc', '-Z0']],
    ['pg_dump-custom', ['-Fc', '-Z9']],
    ['pg_dump-plain', ['-Fp']],
  ])('a restored database has its rows and its original owner (%s %s)', async (content, args) => {
    const name = `copy${args.join('')}`;
    await databases.create(name, 'origin');
    let read = 0;
    const bytes = await dumped('origin', ...args);
    const from =
      content === 'pg_dump-plain' ? Buffer.from(bytes.toString().replace(/^ALTER TABLE.*OWNER.*$/gm, '')) : bytes;
    await restoreDump(source(), name, content, pieces(from), {
      ...options,
      onProgress: (progress) => (read = progress.bytes),
    });
    expect(read).toBe(from.length);
    expect(await things(name)).toEqual([{ schema: 'public', status: 'rows', rows: [{ id: '2000' }] }]);
    const client = await connectPostgres(server.url(name));
    expect((await client.query(`SELECT tableowner FROM pg_tables WHERE tablename = 'thing'`)).rows).toEqual([
      // Plain SQL names nobody: all of it is the database's owner's.
      { tableowner: content === 'pg_dump-custom' ? 'stranger' : 'postgres' },
    ]);
    await client.end();
  });

  test.each([
    ['pg_dump-custom', ['-Fc', '-Z0']],
    ['pg_dump-plain', ['-Fp', '--no-owner']],
  ])('a restored database is owned by the given role (%s)', async (content, args) => {
    const name = `given-${content}`;
    const client = await connectPostgres(server.url('origin'));
    await client.query(`CREATE DATABASE "${name}" OWNER stranger`);
    await client.end();
    const from = pieces(await dumped('origin', ...args));
    await restoreDump(source(), name, content, from, options);
    const restored = await connectPostgres(server.url(name));
    expect((await restored.query(`SELECT tableowner FROM pg_tables WHERE tablename = 'thing'`)).rows).toEqual([
      { tableowner: 'stranger' },
    ]);
    await restored.end();
  });

  test('a truncated dump fails the restore', async () => {
    await databases.create('half', 'origin');
    const half = pieces(dump.subarray(0, dump.length / 2));
    await expect(restoreDump(source(), 'half', 'pg_dump-custom', half, options)).rejects.toMatchObject({
      name: 'DumpDamaged',
      message: expect.stringContaining('within thing'),
    });
  });

  test('a restore fails with its input stream’s error, even if that comes after the last byte', async () => {
    await databases.create('thrown', 'origin');
    const failing = async function* () {
      yield* pieces(dump);
      throw new RangeError('the last byte was wrong');
    };
    await expect(restoreDump(source(), 'thrown', 'pg_dump-custom', failing(), options)).rejects.toThrow('last byte');
  });

  test('aborting a database restore ends it at once', async () => {
    await databases.create('aborted', 'origin');
    const abort = new AbortController();
    const endless = async function* () {
      yield dump.subarray(0, 20_000);
      abort.abort(new Error('enough'));
      await new Promise((resolve) => setTimeout(resolve, 50));
      yield dump.subarray(20_000);
    };
    const restored = restoreDump(source(), 'aborted', 'pg_dump-custom', endless(), {
      ...options,
      signal: abort.signal,
    });
    await expect(restored).rejects.toThrow('enough');
  });

  test('a restore works through a command that wraps psql, with no password on the command line', async () => {
    const script = join(folder, 'behind.sh');
    await writeFile(script, `#!/bin/sh\nprintf '%s\\n' "$*" >> ${folder}/seen\nPATH=${server.tools}:$PATH exec "$@"\n`);
    await chmod(script, 0o755);
    const via = { ...source(), via: script };
    const behind = await openDatabaseServer(via, options);
    await behind.create('behind', 'origin');
    await restoreDump(via, 'behind', 'pg_dump-custom', pieces(dump), options);
    expect(await queryDatabaseFacts(via, 'behind', [largest], options)).toEqual({ thing: await things('behind') });
    const client = await connectPostgres(server.url('origin'));
    await client.query(`ALTER DATABASE origin SET ledgerhold.test TO 'it''s "kept"'`);
    await client.query('GRANT CREATE ON DATABASE origin TO stranger');
    await client.end();
    expect(await behind.listLostSettings('origin', 'behind')).toEqual(['ledgerhold.test']);
    await behind.copyProperties('origin', 'behind');
    expect(await behind.listLostSettings('origin', 'behind')).toEqual([]);
    expect(await behind.queryOwnership('behind')).toEqual({ owner: 'postgres', user: 'postgres', asOwner: true });
    expect(await behind.queryOwnership('absent')).toBeUndefined();
    await behind.close();
    const { stdout } = await run('cat', [join(folder, 'seen')]);
    expect(stdout).toContain('psql');
    expect(stdout).not.toContain(server.password);
  });

  test('a restored database accepts connections even if the database that it replaces was locked down', async () => {
    const admin = await connectPostgres(server.url('postgres'));
    for (const name of ['fenced', 'fresh']) await databases.create(name, 'origin');
    for (const command of [
      `CREATE ROLE tenant LOGIN PASSWORD '${server.password}'`,
      'ALTER DATABASE fenced OWNER TO tenant',
      'ALTER DATABASE fresh OWNER TO tenant',
      'ALTER DATABASE fenced CONNECTION LIMIT 0',
      'REVOKE CONNECT ON DATABASE fenced FROM PUBLIC, tenant',
      'ALTER DATABASE fenced SET default_transaction_read_only TO on',
      `ALTER DATABASE fenced SET work_mem TO '5MB'`,
    ])
      await admin.query(command);
    await databases.copyProperties('fenced', 'fresh');
    expect(await databases.listLostSettings('fenced', 'fresh')).toEqual([]);
    const tenant = await connectPostgres(server.url('fresh', 'tenant'));
    expect((await tenant.query('SHOW work_mem')).rows).toEqual([{ work_mem: '5MB' }]);
    await tenant.query('CREATE SCHEMA works');
    await tenant.end();
    await admin.end();
  });

  test('a restored database can be dropped even if it is a template', async () => {
    await databases.create('template', 'origin');
    const admin = await connectPostgres(server.url('postgres'));
    await admin.query('ALTER DATABASE template IS_TEMPLATE true');
    await admin.end();
    await databases.drop('template');
    expect(await databases.queryOwnership('template')).toBeUndefined();
  });

  test('a user who does not own a database is shown the SQL that would allow replacing it', async () => {
    await databases.create('foreign', 'origin');
    const admin = await connectPostgres(server.url('postgres'));
    await admin.query(`CREATE ROLE guest LOGIN PASSWORD '${server.password}'`);
    const guest = await openDatabaseServer({ url: server.url('gone', 'guest') }, options);
    const allowed = async () => (await guest.queryOwnership('foreign'))?.allow;
    expect(await allowed()).toBe('ALTER DATABASE "foreign" OWNER TO "guest";');
    await admin.query('ALTER DATABASE "foreign" OWNER TO stranger');
    expect(await allowed()).toBe('GRANT "stranger" TO "guest";');
    await guest.close();
    await admin.end();
  });

  test('a PostgreSQL server’s free disk space can be queried without superuser rights', async () => {
    const admin = await connectPostgres(server.url('postgres'));
    await admin.query(`CREATE ROLE lodger LOGIN PASSWORD '${server.password}'`);
    const lodger = await openDatabaseServer({ url: server.url('gone', 'lodger') }, options);
    expect(await lodger.queryFreeSpace()).toBeGreaterThan(0);
    await lodger.close();
    await admin.query('REVOKE CONNECT ON DATABASE postgres FROM PUBLIC');
    const shut = await openDatabaseServer({ url: server.url('gone', 'lodger') }, options).catch(
      (error: unknown) => error,
    );
    await admin.query('GRANT CONNECT ON DATABASE postgres TO PUBLIC');
    await admin.end();
    expect(shut).toMatchObject({
      name: 'LoginRefused',
      remedy: expect.stringContaining('GRANT CONNECT ON DATABASE "postgres" TO "lodger";'),
    });
  });

  describe('database names on a server', () => {
    const commentsOf = async (...names: string[]) => {
      const all = await databases.listDatabases();
      return all.flatMap(({ name, comment }) => (names.includes(name) ? [[name, comment]] : []));
    };

    test('renaming several databases is atomic: all are renamed or none', async () => {
      for (const name of ['one', 'two', 'taken']) await databases.create(name, 'origin');
      const other = await openDatabaseServer(source(), options);
      const doomed = other.rename([
        { from: 'one', to: 'one-before' },
        { from: 'two', to: 'taken' },
      ]);
      await expect(doomed).rejects.toMatchObject({ name: 'PostgresToolFailed' });
      await other.close();
      expect(await commentsOf('one', 'one-before', 'two')).toEqual([
        ['one', null],
        ['two', null],
      ]);
      await databases.rename([
        { from: 'one', to: 'one-before', comment: `it's "kept"` },
        { from: 'two', to: 'one' },
      ]);
      expect(await commentsOf('one', 'one-before', 'two')).toEqual([
        ['one', null],
        ['one-before', `it's "kept"`],
      ]);
      await databases.rename([{ from: 'one-before', to: 'two', comment: null }]);
      expect(await commentsOf('two')).toEqual([['two', null]]);
    });

    test('the list of a database’s sessions shows which of them are read-only', async () => {
      expect(await databases.listClients('origin')).toEqual([]);
      const admin = await connectPostgres(`${server.url('origin')}?application_name=canton`);
      for (const role of ['monitor', 'owner_of_none']) {
        await admin.query(`CREATE ROLE ${role} LOGIN PASSWORD '${server.password}'`);
      }
      await admin.query('CREATE TABLE to_write (id int); GRANT SELECT ON to_write TO monitor');
      await admin.query('GRANT INSERT (id) ON to_write TO owner_of_none');
      await admin.query('BEGIN; INSERT INTO to_write VALUES (1)');
      const others = [];
      for (const role of ['monitor', 'owner_of_none']) others.push(await connectPostgres(server.url('origin', role)));
      const since = String.raw`since \d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ`;
      const seen = (text: string) => expect.stringMatching(new RegExp(`^${text}\\)$`));
      const nameless = String.raw`a program without a name \(user`;
      expect(await databases.listClients('origin')).toEqual([
        {
          text: seen(String.raw`canton \(user postgres, from 127.0.0.1, ${since}, writing now`),
          program: 'canton',
          mayWrite: true,
          ours: false,
          isWriting: true,
        },
        {
          text: seen(`${nameless} owner_of_none, from 127.0.0.1, ${since}`),
          program: 'a program without a name',
          mayWrite: true,
          ours: false,
          isWriting: false,
        },
        {
          text: seen(`${nameless} monitor, from 127.0.0.1, ${since}, only reads`),
          program: 'a program without a name',
          mayWrite: false,
          ours: false,
          isWriting: false,
        },
      ]);
      for (const client of others) await client.end();
      await admin.query('ROLLBACK; DROP TABLE to_write; DROP ROLE monitor; DROP ROLE owner_of_none');
      await admin.end();
    });

    test('a database’s sessions are listed for an unprivileged user too', async () => {
      const admin = await connectPostgres(`${server.url('origin')}?application_name=canton`);
      await admin.query(`CREATE ROLE nobody LOGIN PASSWORD '${server.password}'`);
      const unprivileged = await openDatabaseServer({ url: server.url('gone', 'nobody') }, options);
      const text = 'a program that only a superuser may see (user postgres)';
      expect(await unprivileged.listClients('origin')).toEqual([
        { text, mayWrite: true, ours: false, isWriting: false },
      ]);
      await unprivileged.close();
      await admin.end();
    });

    test('only one session at a time can lock a database for a restore', async () => {
      const other = await openDatabaseServer(source(), options);
      expect([await databases.tryLock('a'), await other.tryLock('a'), await other.tryLock('b')]).toEqual([
        true,
        false,
        true,
      ]);
      await other.close();
    });
  });
});
