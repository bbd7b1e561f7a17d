import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { reserveFreePorts } from '#io/process/supervised-program.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { runCli } from '../support/cli/cli.ts';
import { startTestPostgres } from '../support/postgres/test-server.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { SCHEMA } from '../support/restore/toy-synchronizer.ts';
import { connectPostgres } from '../support/sets/demo-network.ts';

const DATABASES = {
  shop: `${SCHEMA.app} UPDATE store_last_ingested_offsets SET last_ingested_offset = lpad(to_hex(90), 18, '0')`,
  busy: `${SCHEMA.participant} UPDATE lapi_parameters SET ledger_end = 100`,
  quiet: SCHEMA.participant,
};

describeWithPostgres('a node has two participants, and an app that reads from the busy one', () => {
  let server: ThrowawayPostgres;
  let folder = '';
  /** The port of the old server. */
  let gone: number | undefined;
  let env: Record<string, string | undefined>;

  beforeAll(async () => {
    server = await startTestPostgres();
    const tell = async (database: string, command: string) => {
      const client = await connectPostgres(server.url(database));
      await client.query(command);
      await client.end();
    };
    for (const [database, schema] of Object.entries(DATABASES)) {
      await tell('postgres', `CREATE DATABASE ${database}`);
      await tell(database, schema);
    }
    folder = await mkdtemp(join(tmpdir(), 'ledgerhold-reads-'));
    await generateSigningKeyFile(join(folder, 'signing-key.pem'));
    [gone] = await reserveFreePorts(1);
    const urls = Object.keys(DATABASES).map((database) => [database.toUpperCase(), server.url(database)]);
    env = { ...process.env, ...Object.fromEntries(urls) };
  });
  afterAll(async () => {
    await server.stop();
    await rm(folder, { recursive: true });
  });

  test.each([[['busy', 'quiet']], [['shop', 'busy', 'quiet']]])(
    'a failover of the Canton databases %j checks an app only against the participant that it uses',
    async (lost) => {
      const place = (name: string) => {
        const url = `{ url: { env: ${name.toUpperCase()} } }`;
        if (!lost.includes(name)) return `postgres: ${url}`;
        return `postgres: { url: 'postgres://canton@127.0.0.1:${gone}/${name}' }, replication: { standby: ${url} }`;
      };
      const yaml = `network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes:
  - name: bank
    protocol: canton
    components:
      shop: { role: app, reads: busy, ${place('shop')} }
      busy: { role: participant, ${place('busy')} }
      quiet: { role: participant, ${place('quiet')} }
`;
      await writeFile(join(folder, 'ledgerhold.yaml'), yaml);
      const cli = async (...args: string[]) => (await runCli([...args, '--json'], { cwd: folder, env })).json();
      const file = `${lost.length}.json`;
      expect(await cli('restore', 'failover', '--out', file)).toMatchObject({ code: 'PLANNED', compared: 1 });
      expect(await cli('restore', 'check', file)).toMatchObject({ code: 'FITS', compared: 1 });
    },
  );
});
