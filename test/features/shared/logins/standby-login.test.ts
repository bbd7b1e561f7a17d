import { expect, test } from '@jest/globals';
import { SecretMissing } from '#config/secrets.ts';
import { resolveStandbyConnection } from '#features/shared/logins/standby-login.ts';
import { type PostgresSource, setUrlLogin } from '#io/postgres/connection.ts';

const PRIMARY = { url: 'postgres://backup:first@db-1/participant' };

const resolve = (standby: PostgresSource, primary: PostgresSource = PRIMARY, own?: string, ofPrimary?: string) =>
  resolveStandbyConnection(primary, { own, ofPrimary }, async (password) => ({
    ...standby,
    url: password === undefined ? standby.url : setUrlLogin(standby.url, password),
  }));

test.each([
  ['backup@db-2', undefined, undefined, 'first'],
  ['reader@db-2', undefined, undefined, undefined],
  ['backup@db-2', undefined, 'of the key', 'of the key'],
  ['backup@db-2', 'its own', 'of the key', 'its own'],
  ['backup:inside@db-2', undefined, 'of the key', 'inside'],
])('the standby %s with the password %s, beside %s, logs in with %s', async (login, own, ofPrimary, password) => {
  expect((await resolve({ url: `postgres://${login}/participant` }, PRIMARY, own, ofPrimary)).password).toBe(password);
});

test.each(['', '/other'])('the standby’s database is the primary’s, also if its address has "%s"', async (path) => {
  expect(await resolve({ url: `postgres://backup@db-2${path}` })).toMatchObject({
    host: 'db-2',
    database: 'participant',
  });
});

test.each([
  ['sslmode=require', 'require', undefined],
  ['sslmode=verify-ca&sslrootcert=/ca.pem', 'verify-ca', '/ca.pem'],
  ['sslmode=verify-full&sslrootcert=/ca.pem', 'verify-full', '/ca.pem'],
  ['sslmode=disable', 'prefer', undefined],
])('a standby is protected at least as well as a primary with %s', async (query, sslMode, sslRootCert) => {
  const standby = await resolve({ url: 'postgres://backup@db-2' }, { url: `${PRIMARY.url}?${query}` });

  expect(standby).toMatchObject({ sslMode, sslRootCert });
});

test('certificates and tools are inherited unless the standby has its own, and `via` never is', async () => {
  const clientCertificate = { cert: '/client.pem', key: '/key.pem' };
  const primary = { ...PRIMARY, sslRootCert: '/ca.pem', clientCertificate, tools: '/bin', via: 'docker exec -i db' };

  const inherited = { sslMode: 'verify-full', sslRootCert: '/ca.pem', clientCertificate, tools: '/bin', via: [] };
  expect(await resolve({ url: 'postgres://backup@db-2/x' }, primary)).toMatchObject(inherited);

  const own = await resolve({ url: 'postgres://backup@db-2/x?sslmode=verify-ca&sslrootcert=/own.pem' }, primary);
  expect(own).toMatchObject({ sslMode: 'verify-ca', sslRootCert: '/own.pem' });
});

test('a missing secret makes only the standby unusable', async () => {
  const missing = () => Promise.reject(new SecretMissing('STANDBY is not set', 'Set it.'));
  const resolved = resolveStandbyConnection(PRIMARY, { own: undefined, ofPrimary: undefined }, missing);
  await expect(resolved).rejects.toMatchObject({ name: 'StandbyUnusable', remedy: 'Set it.' });
});
