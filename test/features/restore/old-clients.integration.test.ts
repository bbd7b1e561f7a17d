import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { isSetNode } from '#config/order.ts';
import { parseConfig } from '#config/parse.ts';
import {
  assertNoWriters,
  describeFailedClientQueries,
  hasWriters,
  queryClientsOfReplacedInstances,
} from '#features/restore/kinds/rds/old-clients.ts';
import { startThrowawayPostgres, type ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { describeWithPostgres } from '../../support/postgres.ts';
import { mockSource } from '../../support/restore/replace-exports.ts';
import { connectPostgres } from '../../support/sets/demo-network.ts';

mockSource('aws/snapshots/open', { openSnapshotRestorer: () => ({ listProxies: async () => [] }) });

/** Asks the instance `main`, which was replaced by `new`. */
async function clientsAt(url: string, participant = '{ rds: old, positions: { url: { env: DB } } }') {
  const text = `network: acme
vault: { folder: ./vault }
signing: { keyFile: key.pem }
encryption: none
nodes:
  - { name: bank, protocol: canton, components: { participant: ${participant} } }
`;
  const config = parseConfig('ledgerhold.yaml', text);
  const [node] = config.nodes.filter(isSetNode);
  if (node === undefined) throw new Error('the config has no node');
  const none = async () => '';
  const secrets = { env: { DB: url }, readFile: none, secretsManager: none };
  const loaded = { configFile: 'ledgerhold.yaml', configText: text, config, path: (path: string) => path, secrets };
  return queryClientsOfReplacedInstances({ ...loaded, childEnv: {} }, { node }, [
    ['participant', { snapshot: { source: 'main', kind: 'instance' }, beside: 'new' }],
  ]);
}

describeWithPostgres('the clients of an old instance in RDS', () => {
  let server: ThrowawayPostgres;
  beforeAll(async () => {
    server = await startThrowawayPostgres();
  });
  afterAll(() => server.stop());

  test('a restore is refused while a client that can write, not just read, is on the old RDS instance', async () => {
    const url = server.url('postgres');
    expect(await clientsAt(url)).toMatchObject([{ instance: 'main', clients: [] }]);
    const admin = await connectPostgres(`${url}?application_name=canton`);
    await admin.query(`CREATE ROLE monitor LOGIN PASSWORD '${server.password}'`);
    const monitor = await connectPostgres(server.url('postgres', 'monitor'));
    const both = await clientsAt(url);
    expect(both).toMatchObject([{ clients: [{ mayWrite: true }, { mayWrite: false }] }]);
    expect(() => assertNoWriters(both)).toThrow(
      /^database postgres of the old main is in use by canton \([^,]+, [^,]+, [^,]+\)$/,
    );
    await admin.end();
    const one = await clientsAt(url);
    expect([hasWriters(one), describeFailedClientQueries(one)]).toEqual([false, []]);
    await monitor.end();
  });

  test('a restore says that it cannot tell who still uses the old RDS database if it cannot log in to it', async () => {
    const gone = new URL(server.url('postgres'));
    gone.username = 'nobody';
    for (const found of [await clientsAt(gone.href), await clientsAt('', '{ rds: old }')]) {
      expect(hasWriters(found)).toBe(false);
      expect(describeFailedClientQueries(found)).toEqual([
        expect.stringMatching(/^it is not known who is connected to the old main: \w/),
      ]);
    }
  });
});
