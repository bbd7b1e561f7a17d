import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from '@jest/globals';
import { isSetNode } from '#config/order.ts';
import { resolveRdsSourceOrReason, toRdsComponent } from '#features/shared/databases/rds-database.ts';
import { loadTestContext } from '#test/support/context.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';
import { startProbedServer } from '#test/support/snapshots/probe.ts';

const CONFIG = `network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./key.pem }
nodes:
  - name: bank
    protocol: canton
    probe: { subnets: [subnet-0a1b2c3d], securityGroups: [sg-0a1b2c3d] }
    components: { participant: { rds: ledger, positions: { url: { env: LOGIN }, findDatabase: true } } }
`;

describeWithPostgres('a direct connection that stands in for the probe', () => {
  test('finds the database by its tables, and not by the name in the secret', async () => {
    const server = await startProbedServer();
    await using _stop = { [Symbol.asyncDispose]: server.stop };
    await writeFile(join(server.folder, 'ledgerhold.yaml'), CONFIG);
    const LOGIN = JSON.stringify({ username: 'postgres', password: server.password, dbname: 'other' });
    const ctx = await loadTestContext({ cwd: server.folder, env: { LOGIN } });

    const sources = ctx.config.nodes.filter(isSetNode).map((node) => {
      const part = toRdsComponent(node, 'participant');
      const { positions: login = { url: '' } } = node.components[part.component] ?? {};
      const endpoint = { host: '127.0.0.1', port: server.port };
      return resolveRdsSourceOrReason(ctx, part, { identifier: 'ledger', region: undefined, endpoint, login });
    });
    expect(await Promise.all(sources)).toMatchObject([{ url: expect.stringMatching(/\/postgres$/) }]);
  });
});
