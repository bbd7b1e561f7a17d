import { expect, test } from '@jest/globals';
import type { LoadedConfig } from '#features/shared/config.ts';
import { resolveLoginOrReason } from '#features/shared/databases/rds-database.ts';

const login = { username: 'node', password: 'a/b@c', host: 'db.example.com', port: 5433 };
const url = 'postgres://node:a%2Fb%40c@db.example.com:5433';

test.each([
  ['a secret of RDS', JSON.stringify({ ...login, dbname: 'own' }), undefined, { url: `${url}/own` }],
  ['a secret of RDS and a name', JSON.stringify(login), 'named', { url: `${url}/named` }],
  ['an address and a name', `${url}/own?sslmode=require`, 'named', { url: `${url}/named?sslmode=require` }],
  ['a secret without a database', JSON.stringify(login), undefined, expect.stringMatching(/databaseName/)],
  ['another secret', '{"token":"a"}', undefined, expect.stringMatching(/not the login/)],
])('positions get a login, or the reason for none, from %s', async (_, text, databaseName, expected) => {
  const ctx = { secrets: { secretsManager: async () => text } } as unknown as LoadedConfig;
  expect(await resolveLoginOrReason(ctx, { url: { secretsManager: 'login' }, databaseName })).toEqual(expected);
});
