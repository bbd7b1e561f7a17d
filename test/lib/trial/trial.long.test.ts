import { afterEach, expect, test } from '@jest/globals';
import { handler as serve } from '#bin/toy-ledger/node.ts';
import { handler as seed } from '#bin/toy-ledger/validator.ts';
import { evaluateInvariants } from '#core/sets/positions.ts';
import { parseConnection } from '#io/postgres/connection.ts';
import { selectComponentDatabaseReading } from '#lambdas/drill-check/evaluate.ts';
import { run as readDatabases } from '#lambdas/drill-read/run.ts';
import { parseIdentitiesReading } from '#protocols/canton/splice/identities.ts';
import { splice } from '#protocols/canton/splice/splice.ts';
import { startTestPostgres } from '../../support/postgres/test-server.ts';
import { describeWithPostgres } from '../../support/postgres.ts';
import { connectPostgres } from '../../support/sets/demo-network.ts';

const before = { ...process.env };
afterEach(() => {
  process.env = { ...before };
});

async function fetchIdentities(secret: string) {
  const { body } = await serve({ rawPath: '/oauth/token', headers: {}, body: `client_secret=${secret}` });
  const authorization = `Bearer ${JSON.parse(body).access_token}`;
  return serve({ rawPath: '/api/validator/v0/admin/participant/identities', headers: { authorization } });
}

test('the trial’s toy validator gives its identities only to the holder of its secret', async () => {
  process.env['SECRET'] = 'right';
  expect([await fetchIdentities('wrong'), await fetchIdentities('right')]).toMatchObject([
    { statusCode: 401 },
    { statusCode: 200 },
  ]);
});

describeWithPostgres('the trial’s toy ledger', () => {
  test('the trial fills its databases so that the restore test’s check passes', async () => {
    const server = await startTestPostgres();
    try {
      const admin = await connectPostgres(server.url('postgres'));
      for (const name of ['validator', 'participant']) await admin.query(`CREATE DATABASE ${name}`);
      await admin.end();
      const urls = { APP_URL: server.url('validator'), PARTICIPANT_URL: server.url('participant') };
      Object.assign(process.env, { SECRET: 'right', ...urls });
      await seed({});

      const { host, port, user, password } = parseConnection({ url: urls.APP_URL });
      const request = { host, port, user, password, protocol: 'splice' };
      const { databases } = await readDatabases(request as Parameters<typeof readDatabases>[0]);
      const readings = ['validator-app', 'participant'].map((role) => {
        const { reading } = selectComponentDatabaseReading({ component: role, role }, splice, databases);
        return { component: role, role, reading: reading.status === 'refused' ? undefined : reading };
      });
      const reading = parseIdentitiesReading(Buffer.from((await fetchIdentities('right')).body));
      readings.push({ component: 'identities', role: 'identities', reading });
      const verdict = evaluateInvariants({ ...splice, readings });
      expect(verdict).toMatchObject({ status: 'proven', comparisons: [expect.anything()] });
    } finally {
      await server.stop();
    }
  });
});
