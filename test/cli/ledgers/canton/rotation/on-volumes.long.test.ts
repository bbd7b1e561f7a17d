import { chmod, mkdir, mkdtemp, readdir, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { generateSigningKeyFile } from '#local/keys/key-file-signer.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';
import { appendEvent, queryValue, startVolumeDatabases } from '#test/support/sets/volume-databases.ts';

const KEY = `1220${'5a'.repeat(32)}`;

const CONFIG = `network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
nodes:
  - name: node-1
    protocol: canton
    quiesce: { stop: 'true', start: 'true' }
    components:
      participant: { postgres: { url: { env: PARTICIPANT }, volume: { namespace: canton, claim: pg-data } } }
      sequencer: { postgres: { url: { env: SEQUENCER } } }
`;

describeWithPostgres('a key rotation of a database on a volume', () => {
  let server: ThrowawayPostgres;
  let cwd = '';
  const inCluster = (name: string) => join(cwd, 'cluster', name);
  const rotation = async (...args: string[]) => {
    const env = {
      ...process.env,
      CLUSTER: inCluster(''),
      PATH: `${cwd}:${process.env['PATH']}`,
      PARTICIPANT: server.url('participant'),
      SEQUENCER: server.url('sequencer'),
    };
    const { exit, json } = await runCli(['rotation', ...args, '--json'], { cwd, env });
    return { exit, ...json() };
  };

  beforeAll(async () => {
    server = await startVolumeDatabases();
    await appendEvent(server, 1000);
    await queryValue(
      server.url('participant'),
      `CREATE TABLE common_crypto_private_keys AS SELECT '${KEY}'::text AS key_id, NULL::text AS wrapper_key_id`,
    );
    cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-rotation-'));
    await chmod(cwd, 0o755);
    await mkdir(inCluster('claims'), { recursive: true });
    await mkdir(inCluster('snapshots'));
    await symlink(server.socketDir, inCluster('claims/pg-data'));
    await generateSigningKeyFile(join(cwd, 'signing-key.pem'));
    const kubectl = `#!/bin/sh\nexec '${process.execPath}' '${resolve('test/io/volumes/kubectl.mjs')}' "$@"\n`;
    await writeFile(join(cwd, 'kubectl'), kubectl, { mode: 0o755 });
    await writeFile(join(cwd, 'ledgerhold.yaml'), CONFIG);
    await writeFile(join(cwd, 'second.yaml'), `${CONFIG}secondVault: { folder: ./second }\n`);
  });
  afterAll(async () => {
    await server.stop();
    await rm(cwd, { recursive: true, force: true });
  });

  test('`rotation status` calls revoking a key unsafe if the backup’s volume snapshot is gone or not off-site', async () => {
    expect(await rotation('begin', '--key', KEY)).toMatchObject({ exit: 0, code: 'SAFE_TO_REVOKE' });
    expect(await rotation('status', '--config', 'second.yaml')).toMatchObject({
      exit: 4,
      missing: [{ what: expect.stringContaining('the keys of participant has no copy') }],
      proven: [expect.stringMatching(/vault$/)],
    });
    for (const name of await readdir(inCluster('snapshots'))) {
      await rm(inCluster(`snapshots/${name}`), { recursive: true });
    }
    expect(await rotation('status')).toMatchObject({
      exit: 1,
      code: 'NOT_SAFE_TO_REVOKE',
      missing: [{ what: expect.stringContaining('is gone, and with it participant') }],
    });
  });
});
