import { describe, expect, test } from '@jest/globals';
import { BadPostgresSource } from '#core/parsing/postgres-source.ts';
import {
  buildPasswordlessConnectionString,
  formatSourceWithoutCredentials,
  parseConnection,
  redactPassword,
} from '#io/postgres/connection.ts';
import { splitShellWords } from '#io/process/shell-words.ts';
import { PostgresUrl } from '#protocols/schema/values.ts';

const url = 'postgres://me%40home:p%40ss%3Aword@db.internal:6543/my%20shop';

describe('a database’s address', () => {
  test('a PostgreSQL URL is split into host, port, user, password and database, and percent-decoded', () => {
    expect(parseConnection({ url })).toEqual({
      host: 'db.internal',
      port: 6543,
      user: 'me@home',
      database: 'my shop',
      password: 'p@ss:word',
      sslMode: 'prefer',
      sslRootCert: undefined,
      via: [],
      tools: undefined,
    });
    expect(parseConnection({ url: 'postgresql://me@[::1]/shop' })).toMatchObject({
      host: '::1',
      port: 5432,
      password: undefined,
    });
    expect(parseConnection({ url: 'postgres://me@/shop?host=/run/postgresql' })).toMatchObject({
      host: '/run/postgresql',
    });
    expect(parseConnection({ url: 'postgres://me:x@/shop', via: 'docker exec -i db' })).toMatchObject({ host: '' });
  });

  test('a database name in a connection URL is cut to 63 bytes, as PostgreSQL itself does', () => {
    const databaseOf = (name: string) =>
      parseConnection({ url: `postgres://me@db/${encodeURIComponent(name)}` }).database;
    expect(databaseOf('x'.repeat(70))).toBe('x'.repeat(63));
    expect(databaseOf(`${'x'.repeat(62)}é`)).toBe('x'.repeat(62));
  });

  test.each(['password=hunter2', 'sslcrl=/x', 'options=-csearch_path'])(
    'a database URL with the unsupported parameter ?%s is refused',
    (query) => {
      expect(() => parseConnection({ url: `postgres://me@db/shop?${query}` })).toThrow(BadPostgresSource);
      expect(PostgresUrl.safeParse(`postgres://me@db/shop?${query}`).success).toBe(false);
    },
  );

  test.each([
    'docker exec -e PGPASSWORD=hunter2 -i db',
    'kubectl --token=hunter2 exec -i db --',
    'ssh --password hunter2 db',
  ])('the psql wrapper command %s is refused for containing a secret, which is not printed', (via) => {
    let error = new Error('it was accepted');
    try {
      formatSourceWithoutCredentials({ url: 'postgres://me@/shop', via });
    } catch (caught) {
      error = caught as Error;
    }
    expect(error).toBeInstanceOf(BadPostgresSource);
    expect(error.message).not.toContain('hunter2');
  });

  test.each([
    'docker exec -i compass-db',
    'kubectl --context=prod exec -i POD --',
    'env DOCKER_HOST=tcp://h docker exec -i db',
  ])('a database may be reached by running psql through the command %s', (via) => {
    expect(parseConnection({ url: 'postgres://me@/shop', via }).via.join(' ')).toBe(via);
  });

  test('a PostgreSQL connection with a root certificate defaults to sslmode=verify-full', () => {
    expect(parseConnection({ url, sslRootCert: 'root.crt' })).toMatchObject({
      sslMode: 'verify-full',
      sslRootCert: 'root.crt',
    });
    const modes = ['verify-ca', 'require', 'disable', 'unknown'].map(
      (mode) => parseConnection({ url: `${url}?sslmode=${mode}`, sslRootCert: 'ca.crt' }).sslMode,
    );
    expect(modes).toEqual(['verify-ca', 'verify-full', 'verify-full', 'verify-full']);
    const inUrl = `${url}?sslmode=verify-ca&sslrootcert=other.crt`;
    expect(parseConnection({ url: inUrl })).toMatchObject({ sslMode: 'verify-ca', sslRootCert: 'other.crt' });
  });

  test.each([
    ['nothing', ''],
    ['another scheme', 'mysql://me:secret-word@host/shop'],
    ['no host', 'postgres://me:secret-word@/shop'],
    ['no user', 'postgres://host/shop'],
    ['no database', 'postgres://me:secret-word@host/'],
    ['a wrong escape', 'postgres://me:secret-word%zz@host/shop'],
    ['a password of two lines', 'postgres://me:secret-word%0aand@host/shop'],
    ['an unknown sslmode', 'postgres://me:secret-word@host/shop?sslmode=maybe'],
    ['a verifying sslmode but no root certificate', 'postgres://me:secret-word@host/shop?sslmode=verify-full'],
  ])('a database address with %s is refused, and not quoted in the error', (_, wrong) => {
    expect(() => parseConnection({ url: wrong })).toThrow(BadPostgresSource);
    expect(() => parseConnection({ url: wrong })).not.toThrow(/secret-word/);
  });

  test('a database URL is printed without user and password', () => {
    expect(formatSourceWithoutCredentials({ url })).toBe('postgres://db.internal:6543/my%20shop');
    expect(formatSourceWithoutCredentials({ url, via: 'docker exec -i db' })).toBe(
      'postgres://db.internal:6543/my%20shop by docker exec -i db',
    );
    expect(formatSourceWithoutCredentials({ url: 'postgres://me:x@[::1]/shop' })).toBe('postgres://[::1]:5432/shop');
  });

  test('the connection string passed to PostgreSQL’s tools has no password, and quotes each value', () => {
    const connection = parseConnection({ url: "postgres://o'brien:hidden@host/a%5Cb" });
    expect(buildPasswordlessConnectionString(connection)).toBe(
      "host='host' port='5432' user='o\\'brien' dbname='a\\\\b' sslmode='prefer' application_name='ledgerhold' connect_timeout='10' " +
        "keepalives_idle='60' keepalives_interval='15' keepalives_count='4'",
    );
  });

  test('the database password is removed from other programs’ messages', () => {
    const serverMessage = `FATAL: p@ss:word is wrong for ${url} and postgres://other:pw@host`;
    expect(redactPassword(serverMessage, parseConnection({ url }))).toBe(
      'FATAL: … is wrong for postgres://db.internal:6543/my%20shop and postgres://host',
    );
  });
});

describe('an unencoded password in the address', () => {
  test.each(['pa#ss', 'pa/ss', 'pa?ss', 'pa@ss', '100%', '%!a', '12/34', '#/?@%', '/x:y', 'p#a:1/s@s'])(
    'an unencoded password in a database address is understood: %s',
    (password) => {
      const found = { host: '127.0.0.1', port: 5432, user: 'node', password, database: 'app', sslMode: 'require' };
      const given = `postgres://node:${password}@127.0.0.1:5432/app?sslmode=require`;
      expect(parseConnection({ url: given })).toMatchObject(found);
    },
  );

  test.each([
    ['pa#s%20s', '%23'],
    ['pa/s%2Fs', '%2F'],
    ['pa%sword', '%25'],
  ])(
    'a database URL whose password may be only partly URL-encoded is refused without showing it: %s',
    (password, remedy) => {
      const refused = () => parseConnection({ url: `postgres://node:${password}@127.0.0.1:5432/app` });
      expect(refused).toThrow(BadPostgresSource);
      expect(refused).toThrow(remedy);
      expect(refused).not.toThrow(password);
    },
  );

  test.each(['p@secret/w#r?d', 'p@secret/word', 'p@secret?word', 'p@secret#word'])(
    'no part of the password %s in a database URL is mistaken for the host name',
    (password) => {
      const parse = () => parseConnection({ url: `postgres://node:${password}@db/app` });
      expect(parse).toThrow('@ as %40');
      expect(parse).not.toThrow('secret');
    },
  );

  test('an @ in a PostgreSQL URL’s query string is not mistaken for the end of a password', () => {
    const given = 'postgres://node@db/app?sslmode=verify-full&sslrootcert=/home/me@work/ca.pem';
    expect(parseConnection({ url: given })).toMatchObject({ host: 'db', sslRootCert: '/home/me@work/ca.pem' });
  });
});

describe('parsing a `via` command', () => {
  test.each([
    ['docker exec -i db', ['docker', 'exec', '-i', 'db']],
    ['  kubectl  exec "-n" my\\ space \'a "b"\' -- ', ['kubectl', 'exec', '-n', 'my space', 'a "b"', '--']],
    ['a""b \'\' "c\\"$d"', ['ab', '', 'c"$d']],
    ['sh -c "kill \\$(cat pid)"', ['sh', '-c', 'kill $(cat pid)']],
  ])('the configured command for reaching a database, %s, is split into words as a shell would', (command, words) => {
    expect(splitShellWords(command)).toEqual(words);
  });

  test.each(['', '  ', "docker 'exec", 'docker "exec', 'docker \\'])(
    'the empty or badly quoted command %j for reaching a database is refused',
    (command) => {
      expect(() => splitShellWords(command)).toThrow(BadPostgresSource);
    },
  );
});

describe('an address with several hosts', () => {
  const url = 'postgres://me@a:5433,b,[::1]:5434/shop?target_session_attrs=read-write';

  test('is valid in the config, and keeps all hosts in receipts', () => {
    expect(PostgresUrl.safeParse(url).success).toBe(true);
    expect(PostgresUrl.safeParse(url.replace('me@', 'me:secret@')).success).toBe(false);
    expect(formatSourceWithoutCredentials({ url })).toBe('postgres://a:5433,b:5432,[::1]:5434/shop');
  });

  test('may have a password with commas and slashes', () => {
    expect(parseConnection({ url: url.replace('me@', 'me:a,b/c@') })).toMatchObject({ password: 'a,b/c', host: 'a' });
  });

  test('cannot ask for a standby', () => {
    expect(() => parseConnection({ url: url.replace('read-write', 'standby') })).toThrow('need the primary');
  });
});
