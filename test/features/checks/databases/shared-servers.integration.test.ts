import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { PARTICIPANT_SCHEMA } from '#cli/demo/network/schema.ts';
import { parseConfig } from '#config/parse.ts';
import { checkSharedServers } from '#features/checks/databases/shared-servers.ts';
import { requireNamedOrOnlyNode } from '#features/shared/config.ts';
import { prepareSetNode } from '#features/shared/nodes.ts';
import { startThrowawayPostgres, type ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';
import { mockSource } from '#test/support/restore/replace-exports.ts';
import { connectPostgres } from '#test/support/sets/demo-network.ts';

let server: ThrowawayPostgres;
const find = async () => ({ status: 'available', endpoint: { host: '127.0.0.1', port: server.port } });
mockSource('aws/snapshots/open', { openSnapshotRestorer: () => ({ find }) });

async function runSql(database: string, sql: string): Promise<void> {
  const client = await connectPostgres(server.url(database));
  await client.query(sql);
  await client.end();
}

async function createParticipant(database: string, name: string): Promise<void> {
  const namespace = `1220${'ab'.repeat(32)}`;
  await runSql('postgres', `CREATE DATABASE ${database}`);
  await runSql(
    database,
    `${PARTICIPANT_SCHEMA}
    INSERT INTO common_node_id VALUES ('${name}', '${namespace}');
    INSERT INTO lapi_parameters (ledger_end, participant_id) VALUES (7, '${name}::${namespace}')`,
  );
}

async function check(participant: string) {
  const configText = `network: acme
vault: { folder: ./vault }
signing: { keyFile: key.pem }
encryption: none
nodes:
  - { name: bank, protocol: canton, components: { participant: ${participant} } }
`;
  const config = parseConfig('ledgerhold.yaml', configText);
  const none = async () => '';
  const secrets = { env: { DB: server.url('participant_1') }, readFile: none, secretsManager: none };
  const ctx = { configFile: 'ledgerhold.yaml', configText, config, path: String, secrets, childEnv: {} };
  return checkSharedServers(ctx, await prepareSetNode(ctx, requireNamedOrOnlyNode(config, 'bank')), ['participant']);
}

describeWithPostgres('`doctor` on a shared server', () => {
  beforeAll(async () => {
    server = await startThrowawayPostgres();
    await createParticipant('participant_0', 'bank');
    await createParticipant('participant_1', 'bank');
    await createParticipant('participant_2', 'globex');
    for (const name of ['rdsadmin', 'cantonnet', 'closed ALLOW_CONNECTIONS false'])
      await runSql('postgres', `CREATE DATABASE ${name}`);
    await runSql('postgres', 'CREATE TABLE invoices ()');
  });
  afterAll(() => server.stop());

  test.each([
    ['{ rds: ledger, positions: { url: { env: DB } } }', 'keeps the new name'],
    ['{ rdsCluster: ledger, positions: { url: { env: DB } } }', 'keeps the new name'],
    ['{ postgres: { url: { env: DB }, pgbackrest: { stanza: main, data: /data } } }', 'takes every database'],
  ])('names only the databases of others for %s', async (component, effect) => {
    const text = `has the databases closed, participant_2, postgres, so a recovery of bank ${effect}`;
    expect(await check(component)).toMatchObject([{ level: 'warn', text: expect.stringContaining(text) }]);
  });

  test('has no warning for dumps', async () => {
    expect(await check('{ postgres: { url: { env: DB } } }')).toEqual([]);
  });
});
