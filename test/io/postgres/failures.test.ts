import { expect, test } from '@jest/globals';
import { parseConnection } from '#io/postgres/connection.ts';
import { ObjectRefused } from '#io/postgres/errors.ts';
import { createClassifiedPostgresError, createToolError } from '#io/postgres/failures.ts';
import { classifyTestError } from '#vault/sets/test-outcome.ts';

const connection = parseConnection({ url: 'postgres://node:hush@db/app?sslmode=require' });

test.each([
  ['53300', 'too many connections for role "node"', 'CONNECTION LIMIT'],
  ['', 'pg_dump exited with status 1: FATAL:  sorry, too many clients already', 'max_connections'],
  ['', 'The server does not support SSL connections', 'Turn on TLS'],
  ['', 'server does not support SSL, but SSL was required', 'Turn on TLS'],
  ['57P03', 'the database system is starting up', 'run again'],
])('the PostgreSQL error %s %s is reported with a remedy', (code, serverMessage, remedy) => {
  expect(createClassifiedPostgresError(serverMessage, connection, { code })).toMatchObject({
    name: 'DatabaseUnavailable',
    remedy: expect.stringContaining(remedy),
  });
});

test('a user without CONNECT is shown the statement that grants it', () => {
  const serverMessage = 'permission denied for database "app": User does not have CONNECT privilege.';
  for (const code of ['42501', '']) {
    expect(createClassifiedPostgresError(serverMessage, connection, { code })).toMatchObject({
      name: 'LoginRefused',
      remedy: expect.stringContaining('GRANT CONNECT ON DATABASE "app" TO "node";'),
    });
  }
  const other = createClassifiedPostgresError('permission denied for table thing', connection, { code: '42501' });
  expect(other).toMatchObject({ name: 'DatabaseNotReadable' });
});

test.each([
  ['0A000', 'Komprimierungsmethode lz4 wird nicht unterstützt', 'built with lz4'],
  ['42601', 'Syntaxfehler bei »)«', 'of the version that the database was backed up from'],
  ['42501', 'permission denied for language c', 'Restore as a superuser'],
])('the restore error %s comes with a suggested fix', (code, why, remedy) => {
  expect(new ObjectRefused('TABLE a', { code, why }, 'CREATE TABLE a ();', 'Restore as a superuser').remedy).toContain(
    remedy,
  );
});

test.each([
  ['ERROR:  22P02: invalid input syntax for type integer: "no space left"', 'failed'],
  ['HINWEIS:  00000: übersprungen\npsql:<stdin>:7: FEHLER:  23505: doppelter Schlüsselwert', 'failed'],
  ['ОШИБКА:  42883: функция f() не существует', 'failed'],
  ['ERROR:  XX000: could not extend file "base/5/6": Disk quota exceeded', 'unknown'],
  ['ERREUR:  58030: erreur d’entrée/sortie', 'unknown'],
  ['FEHLER:  53100: kein Speicherplatz', 'unknown'],
  ['ERROR:  0A000: extension "postgis" is not available', 'unknown'],
  ['ERROR:  40P01: deadlock detected', 'unknown'],
  ['Die Verbindung wurde beendet', 'unknown'],
])('a restore test that ends with %j has the outcome %s', (stderr, outcome) => {
  expect(classifyTestError(createToolError('psql', { status: 3, signal: null, stderr }, connection))).toBe(outcome);
});
