import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { openS3Vault } from '#aws/open.ts';
import { createCaptureDispatcher } from '#aws/sets/deployed-captures.ts';
import { createRdsSource, createRdsTracker } from '#aws/snapshots/captures.ts';
import { getBackupMachineName } from '#core/aws/deployed-names.ts';
import { buildStateMachineArn } from '#core/aws/executions.ts';
import type { ThrowawayPostgres } from '#io/postgres/servers/server.ts';
import { createFolderVault } from '#local/folder/folder-vault.ts';
import { canton } from '#protocols/canton/canton.ts';
import { startFaultyS3 } from '#test/fakes/aws/faulty-s3.ts';
import { type FakeExecution, type FakeStepFunctions, startFakeStepFunctions } from '#test/fakes/aws/step-functions.ts';
import { databaseCalls } from '#test/fakes/snapshots/databases.ts';
import { createFakeRds, type FakeRds } from '#test/fakes/snapshots/rds.ts';
import { holdStatus } from '#test/fakes/snapshots/state.ts';
import { runCli } from '#test/support/cli/cli.ts';
import { startTestPostgres } from '#test/support/postgres/test-server.ts';
import { describeWithPostgres } from '#test/support/postgres.ts';
import { connectPostgres } from '#test/support/sets/demo-network.ts';
import { createToySteps, generateKeys } from '#test/support/sets/toy-sets.ts';
import { copyMissingVaultObjects } from '#vault/copies/copy-vault.ts';

const DEPLOYMENT = { account: '111111111111', region: 'eu-central-1' };
const [FIRST, SECOND, THIRD] = ['5a', '6b', '7c'].map((pair) => `1220${pair.repeat(32)}`) as [string, string, string];

const configWith = (positions: string, participant = 'ledger-db'): string => `network: acme
vault: { folder: ./vault }
encryption: none
signing: { keyFile: ./signing-key.pem }
aws: { account: '111111111111', region: eu-central-1 }
nodes:
  - name: bank
    protocol: canton
    components:
      app: { rds: app-db }
      participant: { rds: ${participant}${positions} }
`;

describeWithPostgres('a key rotation of a node whose databases are in RDS', () => {
  const before = { ...process.env };
  const keys = generateKeys();
  let server: ThrowawayPostgres;
  let sfn: FakeStepFunctions;
  let rds: FakeRds;
  let served: Awaited<ReturnType<FakeRds['serve']>>;
  let cwd = '';

  /** Each command begins some seconds after the one before, or two rotations would share a slot. */
  let ahead = 0;
  const now = () => new Date(Date.now() + ahead);
  const json = async (...args: string[]): Promise<Record<string, unknown>> => {
    ahead += 5_000;
    const { exit, json: result } = await runCli([...args, '--json'], { cwd, now });
    return { exit, ...result() };
  };
  const inDatabase = async (sql: string): Promise<void> => {
    const client = await connectPostgres(server.url('ledger'));
    try {
      await client.query(sql);
    } finally {
      await client.end();
    }
  };
  const addKey = (key: string) => inDatabase(`INSERT INTO common_crypto_private_keys VALUES ('${key}', NULL)`);
  const configure = (positions = ', positions: { url: { env: LEDGER_URL } }', participant?: string) =>
    writeFile(join(cwd, 'ledgerhold.yaml'), configWith(positions, participant));

  /** The deployed steps, which take real snapshots of the fake's databases. */
  const backUp = async (execution: FakeExecution): Promise<void> => {
    const vault = createFolderVault(join(cwd, 'vault'));
    const steps = createToySteps({ vault, keys, protocol: canton, now }, JSON.parse(execution.input).run);
    const reach = { rds: served.client, vault, clock: { now } };
    const ids: Readonly<Record<string, string>> = { app: 'app-db', participant: 'ledger-db' };
    steps.ports.captures = createCaptureDispatcher({
      trackers: { rds: createRdsTracker(reach) },
      findSource: (_, component) => createRdsSource({ kind: 'instance', id: ids[component] ?? '' }, reach),
    });
    const claimSlot = await steps.claim(execution.arn);
    await steps.capture(claimSlot.fence);
    execution.succeed({ claimSlot, sealManifest: await steps.seal(claimSlot.fence) });
  };

  beforeAll(async () => {
    server = await startTestPostgres();
    const admin = await connectPostgres(server.url('postgres'));
    await admin.query('CREATE DATABASE ledger');
    await admin.end();
    await inDatabase('CREATE TABLE common_crypto_private_keys (key_id text, wrapper_key_id text)');
    await addKey(FIRST);
    cwd = await mkdtemp(join(tmpdir(), 'ledgerhold-rotation-rds-'));
    await writeFile(join(cwd, 'signing-key.pem'), keys.privateKey, { mode: 0o600 });
    const { hostname, port } = new URL(server.url('ledger'));
    rds = createFakeRds({
      now,
      calls: {
        DescribeDBInstances: (params, fixture) => {
          for (const { shape } of fixture.instances.values())
            Object.assign(shape, { Endpoint: { Address: hostname, Port: Number(port) } });
          return databaseCalls['DescribeDBInstances']?.(params, fixture) ?? {};
        },
      },
    });
    rds.state.course = () => holdStatus('available', 100);
    for (const id of ['app-db', 'ledger-db', 'restored-db']) rds.addInstance(id);
    served = await rds.serve();
    sfn = await startFakeStepFunctions(buildStateMachineArn(DEPLOYMENT, getBackupMachineName('acme')));
    sfn.onStart = backUp;
    Object.assign(process.env, {
      // All other services too: no test calls AWS itself.
      AWS_ENDPOINT_URL: served.origin,
      AWS_ENDPOINT_URL_RDS: served.origin,
      AWS_ENDPOINT_URL_SFN: sfn.endpoint,
      AWS_REGION: DEPLOYMENT.region,
      AWS_ACCESS_KEY_ID: 'key',
      AWS_SECRET_ACCESS_KEY: 'secret',
      AWS_EC2_METADATA_DISABLED: 'true',
      LEDGER_URL: server.url('ledger'),
    });
  });
  afterAll(async () => {
    process.env = before;
    await sfn?.[Symbol.asyncDispose]();
    await served?.[Symbol.asyncDispose]();
    await server?.stop();
    await rm(cwd, { recursive: true, force: true });
  });

  test('a Canton node’s old key is reported safe to revoke only while an RDS snapshot has its new keys', async () => {
    await configure();
    expect(await json('rotation', 'begin', '--key', SECOND)).toMatchObject({ exit: 2, code: 'KEY_NOT_FOUND' });
    await addKey(SECOND);
    const begun = await json('rotation', 'begin', '--key', SECOND.slice(0, 16));
    expect(begun).toMatchObject({ exit: 0, code: 'SAFE_TO_REVOKE', key: SECOND, missing: [] });
    expect(await json('rotation', 'status')).toMatchObject({ exit: 0, manifest: begun['manifest'] });
    await addKey(THIRD);
    expect(await json('rotation', 'status')).toMatchObject({
      exit: 1,
      code: 'NOT_SAFE_TO_REVOKE',
      missing: [{ what: expect.stringContaining(` does not have the key ${THIRD} of participant`) }],
    });
    await inDatabase(`DELETE FROM common_crypto_private_keys WHERE key_id = '${THIRD}'`);
    rds.state.snapshots.clear();
    expect(await json('rotation', 'status')).toMatchObject({
      exit: 1,
      missing: [{ what: expect.stringContaining('app') }, { what: expect.stringContaining('is gone') }],
    });
  });

  test('key rotation reports the old key unsafe to revoke if AWS backed up the wrong RDS instance', async () => {
    await configure(undefined, 'restored-db');
    expect(await json('rotation', 'begin', '--key', FIRST)).toMatchObject({
      exit: 1,
      missing: [{ what: expect.stringContaining('is of ledger-db, but the config names restored-db') }],
    });
  });

  const withSecond = async (location: string): Promise<void> => {
    await configure();
    const config = join(cwd, 'ledgerhold.yaml');
    await writeFile(config, `${await readFile(config, 'utf8')}secondVault: ${location}\n`);
  };
  const missing = (what: string, remedy: string) => ({
    what: expect.stringContaining(what),
    remedy: expect.stringContaining(remedy),
  });

  test('revoking a node’s old key is unsafe until the backup and its snapshots are copied off-site', async () => {
    const s3 = await startFaultyS3();
    s3.memory.owners.set('second', '222222222222');
    process.env['AWS_ENDPOINT_URL_S3'] = s3.endpoint;
    try {
      await withSecond("{ s3: { bucket: second, region: eu-west-1, account: '222222222222' } }");
      const begun = await json('rotation', 'begin', '--key', FIRST);
      expect(begun).toMatchObject({
        exit: 4,
        proven: [expect.stringMatching(/vault$/)],
        missing: [missing('s3://second/ does not have bank', 'within an hour')],
      });
      const to = openS3Vault({ bucket: 'second', region: 'eu-west-1' });
      await copyMissingVaultObjects(createFolderVault(join(cwd, 'vault')), to, {
        signal: new AbortController().signal,
      });
      const uncopied = (component: string) => missing(`the snapshot of ${component} is not copied yet`, 'take hours');
      expect(await json('rotation', 'status')).toMatchObject({
        exit: 4,
        set: begun['set'],
        missing: [uncopied('app'), uncopied('participant')],
      });
    } finally {
      await s3.stop();
    }
  });

  test('key rotation reports revoking the old key as unsafe while the RDS snapshots have no off-site copy', async () => {
    await withSecond('{ folder: ./second }');
    const uncopied = (component: string) => missing(`the snapshot of ${component} has no copy`, 'remove `secondVault`');
    expect(await json('rotation', 'begin', '--key', FIRST)).toMatchObject({
      exit: 4,
      missing: [uncopied('app'), uncopied('participant')],
    });
    await configure();
    expect(await json('rotation', 'status')).toMatchObject({ exit: 0, code: 'SAFE_TO_REVOKE' });
  });

  test('starting a key rotation warns if the new key was already used in an earlier rotation', async () => {
    await configure();
    expect(await json('rotation', 'begin', '--key', FIRST)).toMatchObject({ exit: 0 });
    ahead += 5_000;
    const { stderr } = await runCli(['rotation', 'begin', '--key', FIRST], { cwd, now });
    expect(stderr).toContain(`warning: ${FIRST} is not new: bank had it at`);
  });

  test('a key rotation says what to fix if the RDS instance name is misspelled', async () => {
    await configure(undefined, 'misspelt-db');
    expect(await json('rotation', 'status')).toMatchObject({
      exit: 1,
      missing: expect.arrayContaining([missing('misspelt-db has no address in RDS', 'Correct the name')]),
    });
  });

  test('`rotation` calls revoking a key unsafe if it cannot read which keys the node’s database has', async () => {
    await configure('');
    expect(await json('rotation', 'begin', '--key', FIRST)).toMatchObject({
      exit: 3,
      code: 'NOT_SAFE_TO_REVOKE',
      missing: [{ what: expect.stringContaining('participant'), remedy: expect.stringContaining('positions') }],
    });
    await configure();
    expect(await json('rotation', 'status')).toMatchObject({
      exit: 3,
      missing: [{ what: expect.stringContaining('does not say which keys participant has') }],
    });
  });
});
