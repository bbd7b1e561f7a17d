import { expect, test } from '@jest/globals';
import { parseConnection } from '#io/postgres/connection.ts';
import { toDatabaseUrl } from '#ledgers/canton/setup/databases.ts';

test.each([
  ['postgres://canton@db', { database: 'postgres', password: undefined }],
  ['postgres://canton@db/', { database: 'postgres' }],
  ['postgres://canton@db/?sslmode=require', { database: 'postgres', sslMode: 'require' }],
  ['postgres://canton@db/participant/', { database: 'participant' }],
  ['postgresql://db/participant?user=canton', { database: 'participant', password: undefined }],
  ['postgresql://db:5433/participant?user=canton&password=a@b:c', { port: 5433, password: 'a@b:c' }],
  [
    'postgresql://db/p?currentSchema=public&user=canton&password=a%26b&sslmode=require',
    { password: 'a&b', sslMode: 'require' },
  ],
  ['postgresql://db/p?user=canton&currentSchema=other&ssl=false', { database: 'p', sslMode: 'prefer' }],
  ['postgres://canton:a?b@db/p?connect_timeout=5&application_name=x', { database: 'p', password: 'a?b' }],
  ['postgres://canton@db/p?ssl=true&sslrootcert=/ca.pem', { sslMode: 'verify-full', sslRootCert: '/ca.pem' }],
  ['postgres://canton@db?dbname=p&password=secret', { database: 'p', password: 'secret' }],
  ['postgres://canton@/p?host=/tmp&port=5433', { host: '/tmp', port: 5433, database: 'p' }],
  ['postgresql:///?host=/run/postgresql&port=5433&user=canton', { host: '/run/postgresql', port: 5433 }],
])('init understands the database address %s', (address, expected) => {
  expect(parseConnection({ url: toDatabaseUrl(address) })).toMatchObject({ host: 'db', user: 'canton', ...expected });
});

test.each([
  ['postgres://canton@db/p?ssl=true', 'names no root certificate'],
  ['postgres://canton@db/p?sslcert=client.pem', 'needs both sslcert and sslkey'],
  ['postgresql://db/p?ssl=false', 'it has no user'],
])('init refuses the database address %s', (address, why) => {
  expect(() => parseConnection({ url: toDatabaseUrl(address) })).toThrow(why);
});
