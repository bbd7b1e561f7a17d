import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { templateLedger } from '#protocols/_template/ledger.ts';
import { loadCliWithLedger } from '../../support/cli/with-ledger.ts';
import { type Loopback, serve } from '../../support/loopback.ts';
import { startTestPostgres } from '../../support/postgres/test-server.ts';
import { describeWithPostgres } from '../../support/postgres.ts';
import { connectPostgres } from '../../support/sets/demo-network.ts';

const KEYS = { result: { node: 'node-1', keys: ['one', 'two'] } };

describeWithPostgres('a ledger that is defined only in its own folder', () => {
  let cwd = '';
  let postgres: ThrowawayPostgres;
  let rpc: Loopback;
  let run: Awaited<ReturnType<typeof loadCliWithLedger>>;
  const cli = async (...args: string[]) => (await run([...args, '--json'], { cwd })).json();
  const sql = async (database: string, ...statements: string[]) => {
    const client = await connectPostgres(postgres.url(database));
    for (const statement of statements) await client.query(statement);
    await client.end();
  };

  beforeAll(async () => {
    run = await loadCliWithLedger(templateLedger);
    rpc = await serve((_, response) => void response.end(JSON.stringify(KEYS)));
    postgres = await startTestPostgres();
    await sql('postgres', 'CREATE DATABASE node', 'CREATE DATABASE indexer');
    await sql('node', 'CREATE TABLE blocks (number bigint)', 'INSERT INTO blocks VALUES (11), (12)');
    await sql('indexer', 'CREATE TABLE indexer_cursor (block bigint)', 'INSERT INTO indexer_cursor VALUES (11)');
    cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-template-'));
    await writeFile(join(cwd, 'public-key.pem'), await generateSigningKeyFile(join(cwd, 'signing-key.pem')));
    for (const name of ['node', 'indexer']) await writeFile(join(cwd, name), postgres.url(name));
    const yaml = `network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes:
  - name: node-1
    protocol: template
    rpc: ${rpc.origin}
    components:
      node: { postgres: { url: { file: ./node } } }
      indexer: { postgres: { url: { file: ./indexer } } }
`;
    await writeFile(join(cwd, 'ledgerhold.yaml'), yaml);
  });
  afterAll(async () => {
    await postgres.stop();
    await rpc[Symbol.asyncDispose]();
    await rm(cwd, { recursive: true, force: true });
  });

  test('a newly added ledger type works with doctor, backup, verify and status', async () => {
    expect(await cli('doctor')).toMatchObject({ code: 'HEALTHY' });
    expect(await cli('backup')).toMatchObject({ ok: true, code: 'SEALED', set: 'node-1/1', verdict: 'proven' });
    expect(await cli('verify', '--deep')).toMatchObject({ ok: true, code: 'PROVEN_DEEP' });
    expect(await cli('status')).toMatchObject({
      code: 'ON_TIME',
      nodes: [{ node: 'node-1', last: { set: 'node-1/1' } }],
    });
  });

  test('a newly added ledger type passes a restore test, and its keys and databases restore', async () => {
    expect(await cli('drill')).toMatchObject({ code: 'DRILL_PASSED' });
    expect(await cli('restore', '--only', 'keys', '--to', 'keys.json')).toMatchObject({ code: 'WRITTEN' });
    expect(JSON.parse(await readFile(join(cwd, 'keys.json'), 'utf8'))).toEqual(KEYS);
    await sql('node', 'DELETE FROM blocks');
    expect(await cli('restore', 'plan', '--out', 'plan.json')).toMatchObject({ code: 'PLANNED' });
    expect(await cli('restore', 'apply', 'plan.json', '--fenced')).toMatchObject({ code: 'RESTORED' });
    const client = await connectPostgres(postgres.url('node'));
    const { rows } = await client.query('SELECT max(number) FROM blocks');
    await client.end();
    expect(rows).toEqual([{ max: '12' }]);
  });
});
