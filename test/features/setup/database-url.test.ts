import { expect, test } from '@jest/globals';
import { toDatabaseUrl } from '../../../src/features/setup/discover/databases.ts';
import { parseConnection } from '../../../src/io/postgres/connection.ts';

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
])('init understands the database address %s', (address, expected) => {
  expect(parseConnection({ url: toDatabaseUrl(address) })).toMatchObject({ host: 'db', user: 'canton', ...expected });
});

test('init refuses an address that names a schema other than public', () => {
  const url = toDatabaseUrl('postgresql://db/participant?user=canton&currentSchema=other');
  expect(() => parseConnection({ url })).toThrow('currentSchema is not supported');
});
