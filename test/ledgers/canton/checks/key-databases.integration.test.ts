import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { ALARMS } from '#core/alarms/alarms.ts';
import type { CheckFinding } from '#core/checks/results.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { CheckContext } from '#features/checks/check.ts';
import type { PreparedNode } from '#features/shared/nodes.ts';
import { parseConnection } from '#io/postgres/connection.ts';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { queryDatabaseNotesForReceipt } from '#io/postgres/sessions/describe.ts';
import { openSession } from '#io/postgres/sessions/session.ts';
import { checkKeyDatabases } from '#ledgers/canton/checks/key-databases.ts';
import { startTestPostgres } from '#test/support/postgres/test-server.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';
import { runSql } from '#test/support/sets/canton-databases.ts';
import { identitiesCheck } from '#vault/checks/identities.ts';
import type { Inspector } from '#vault/checks/inspect.ts';

const STORE = 'wallet_gateway_signing_store';

const cantonNode = (namespace: string): string =>
  `CREATE TABLE common_crypto_private_keys (); CREATE TABLE common_node_id AS SELECT '${namespace}' AS namespace`;

const DATABASES = {
  participant: cantonNode('1220aa'),
  participant_before_migration: cantonNode('1220aa'),
  second_participant: cantonNode('1220bb'),
  [STORE]: '',
  custody: 'CREATE TABLE accounts ("privateKey" text)',
  keycloak: 'CREATE TABLE sessions (public_key text)',
};

const listNames = (findings: readonly CheckFinding[]) => findings.map(({ occurrence }) => occurrence);

describeWithPostgres('a database with keys beside a node’s', () => {
  let server: ThrowawayPostgres;
  beforeAll(async () => {
    server = await startTestPostgres();
    for (const [name, sql] of Object.entries(DATABASES))
      runSql(server, 'postgres', `CREATE DATABASE ${name};\n\\connect ${name}\n${sql}`);
  });
  afterAll(() => server.stop());

  function check({
    taken = [] as string[],
    ignoreDatabases = [] as string[],
    own = 'participant',
    isUnread = false,
  } = {}) {
    const names = [own, ...taken];
    const prepared = {
      node: { name: 'bank', components: {}, ignoreDatabases },
      components: names.map((database) => ({
        component: database,
        source: { kind: 'database', server: 'db', database },
      })),
      databases: new Map(names.map((name) => [name, { url: server.url(name) }])),
    };
    const live = new Map([[`bank/${own}`, { reading: { status: 'known', identity: 'PAR::bank::1220aa' } }]]);
    const errors = new Map(isUnread ? [['other/participant', new Error('no answer')]] : []);
    const reads = { readLivePositions: async () => live, readPositionErrors: async () => errors };
    const ctx = { config: { nodes: [] }, childEnv: {}, ...reads };
    return checkKeyDatabases(ctx as unknown as CheckContext, prepared as unknown as PreparedNode);
  }

  test('notifies by its name, by its columns, or as another node, until the config takes or declines it', async () => {
    const findings = await check();
    expect(listNames(findings).toSorted()).toEqual(['custody', 'second_participant', STORE]);
    expect(findings.map(({ alarm = 'CHECK_FAILED' }) => ALARMS[alarm].level)).toEqual(['notify', 'notify', 'notify']);

    expect(await check({ taken: [STORE], ignoreDatabases: ['custody', 'second_participant'] })).toEqual([]);
  });

  test('is not taken for another node’s while a configured node does not answer', async () => {
    expect(listNames(await check({ isUnread: true })).toSorted()).toEqual(['custody', STORE]);
  });

  test('is shown as not checked if the server does not list its databases', async () => {
    expect(await check({ own: 'gone' })).toMatchObject([{ failure: expect.any(Error), isSkipped: true }]);
  });

  test('is found in the notes of a dump, by a watchdog that cannot reach the server', async () => {
    async function watch(dumped: readonly string[], ignoredDatabases: readonly string[]) {
      const facts: Record<string, string> = {};
      for (const component of dumped) {
        await using session = await openSession(parseConnection({ url: server.url(component) }), { environment: {} });
        for (const [name, value] of Object.entries(await queryDatabaseNotesForReceipt(session)))
          facts[`${component}.${name}`] = value;
      }
      const components = dumped.map((component) => ({ component, role: component }));
      const manifest = { node: 'bank', components, facts } as unknown as Manifest;
      const inspector = { readBackups: async () => ({ newest: { set: { manifest } } }) } as unknown as Inspector;
      return listNames(await identitiesCheck.run({ name: 'bank', kind: 'sets', ignoredDatabases }, inspector));
    }

    expect(await watch(['participant'], [])).toEqual([STORE]);
    expect(await watch(['participant'], [STORE])).toEqual([]);
    expect(await watch(['participant', STORE], [])).toEqual([]);
  });
});
