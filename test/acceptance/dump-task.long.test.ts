import { type ChildProcess, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { ECSClient } from '@aws-sdk/client-ecs';
import { KMSClient } from '@aws-sdk/client-kms';
import { afterAll, afterEach, beforeAll, describe, expect, test } from '@jest/globals';
import { createEnvelopeDecryption, createKmsEncryption, createKmsUnwrapper } from '#aws/kms/kms-envelope.ts';
import { createS3Client } from '#aws/s3/client.ts';
import { createS3Vault } from '#aws/s3/vault.ts';
import { createCaptureDispatcher } from '#aws/sets/deployed-captures.ts';
import { createDumpTaskSource } from '#aws/sets/dump-captures.ts';
import { createDumpTracker } from '#aws/sets/dump-tracker.ts';
import {
  createFinishedCaptureTracker,
  createLambdaSource,
  type LambdaSource,
  type StoreBytes,
} from '#aws/sets/lambda-captures.ts';
import { startOAuthServer } from '#cli/demo/network/oauth-server.ts';
import { startValidatorEndpoint } from '#cli/demo/network/validator-endpoint.ts';
import { type DumpSource, ORDER_VARIABLE } from '#core/aws/dump-task.ts';
import { Instant, NetworkName, NodeName } from '#core/names.ts';
import { Run } from '#core/sets/run.ts';
import { DEFAULT_LOCK } from '#core/storage/object-lock.ts';
import type { Vault } from '#core/vault.ts';
import { createBackupRuntime } from '#features/backup/runtime/backup.ts';
import { createAgeDecryption, generateAgeIdentity } from '#io/crypto/age.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { createGuardedHttp } from '#io/http/http.ts';
import { createOriginAllowlist } from '#io/http/http-guard.ts';
import { formatSourceWithoutCredentials } from '#io/postgres/connection.ts';
import { bundleTask } from '#lib/bundle-step.ts';
import { captureIdentities } from '#protocols/canton/splice/identities.ts';
import { getProtocol } from '#protocols/registry.ts';
import { getAttemptPrefix } from '#vault/layout/layout.ts';
import { SETS } from '#vault/logs/manifest-log.ts';
import { claimSlotLease, endLeaseIfHeld, type LeasePorts } from '#vault/records/leases.ts';
import { appendRestoreEntry } from '#vault/records/restores.ts';
import { readDumpResult } from '#vault/sets/dump-records.ts';
import { createDecompressor } from '#vault/transfer/compression.ts';
import { verifySetContents } from '#vault/verify/deep.ts';
import { verifyVault } from '#vault/verify/verify.ts';
import { createFakeEcs } from '../fakes/aws/ecs.ts';
import { type FaultyS3, startFaultyS3 } from '../fakes/aws/faulty-s3.ts';
import { createFakeKms } from '../fakes/aws/kms.ts';
import { OWNER } from '../fakes/aws/s3-memory.ts';
import { ServiceFault, serveAwsJson } from '../support/aws-json.ts';
import { collect } from '../support/bytes.ts';
import type { Loopback } from '../support/loopback.ts';
import { createStandbySite, toPlainUrl } from '../support/postgres/standby-site.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { pollUntilDefined } from '../support/processes.ts';
import { connectPostgres, type DemoNetwork, startPostgresDemoNetwork } from '../support/sets/demo-network.ts';
import { generateKeys } from '../support/sets/toy-sets.ts';
import { loadBuiltWorkflow } from '../support/workflows.ts';

const VAULT_LOCK = JSON.stringify(DEFAULT_LOCK);
const SECRETS = 'arn:aws:secretsmanager:eu-central-1:111111111111:secret:';
const clock = { now: () => new Date() };
const credentials = { accessKeyId: 'a', secretAccessKey: 'b' };
const region = 'eu-central-1';
const folder = mkdtempSync(join(tmpdir(), 'ledgerhold-dump-task-'));

describeWithPostgres('the program of the dump task', () => {
  let network: DemoNetwork;
  let s3: FaultyS3;
  let aws: Loopback;
  let vault: Vault;
  let ports: LeasePorts;
  let clients: { ecs: ECSClient; kms: KMSClient };
  let secrets: Record<string, string> = {};
  const running: ChildProcess[] = [];
  const ecs = createFakeEcs((environment) => launch(environment));

  /** As in the container: the one file, and nothing beside it. */
  function launch(environment: Readonly<Record<string, string>>): ChildProcess {
    const program = spawn(process.execPath, [join(folder, 'index.mjs')], {
      cwd: tmpdir(),
      env: {
        PATH: process.env['PATH'],
        AWS_REGION: region,
        AWS_ACCESS_KEY_ID: 'a',
        AWS_SECRET_ACCESS_KEY: 'b',
        AWS_ENDPOINT_URL_S3: s3.endpoint,
        AWS_ENDPOINT_URL: aws.origin,
        VAULT_BUCKET: 'vault',
        VAULT_PREFIX: 'acme',
        VAULT_ACCOUNT: OWNER,
        VAULT_LOCK,
        ENVELOPE_KEY: 'alias/envelope',
        ...environment,
      },
      stdio: ['ignore', 'pipe', 'inherit'],
    });
    running.push(program);
    return program;
  }

  beforeAll(async () => {
    bundleTask('dump', folder);
    network = await startPostgresDemoNetwork({ updatesPerSecond: 200 });
    s3 = await startFaultyS3();
    const GetSecretValue = ({ SecretId }: { SecretId: string }) => {
      const value = secrets[SecretId.slice(SECRETS.length)];
      if (value === undefined) throw new ServiceFault('ResourceNotFoundException');
      return { SecretString: value };
    };
    aws = await serveAwsJson({ ...ecs.operations, ...createFakeKms(), GetSecretValue });
    const client = createS3Client({ region, endpoint: s3.endpoint, credentials });
    vault = createS3Vault({ client, bucket: 'vault', prefix: 'acme/', account: OWNER });
    ports = { vault, clock, isHolderGone: () => false };
    const at = { region, endpoint: aws.origin, credentials };
    clients = { ecs: new ECSClient(at), kms: new KMSClient(at) };
    secrets = { app: network.appUrl, participant: network.participantUrl };
  });
  afterEach(() => {
    for (const each of running.splice(0)) each.kill('SIGKILL');
  });
  afterAll(async () => {
    await network.stop();
    await s3.stop();
    await aws[Symbol.asyncDispose]();
    rmSync(folder, { recursive: true });
  });

  const orderAt = (slot: string, changes: object = {}) => ({
    network: 'acme',
    node: 'validator-1',
    slot,
    fence: 1,
    component: 'participant',
    role: 'participant',
    protocol: 'splice',
    source: { urlSecretArn: `${SECRETS}participant` },
    heartbeatSeconds: 1,
    ...changes,
  });
  type Order = ReturnType<typeof orderAt>;
  const resultOf = (order: Order) => readDumpResult(vault, order as never);

  async function claimed(order: Order): Promise<Order> {
    await claimSlotLease(ports, SETS, 'execution-1', order);
    return order;
  }

  function start(order: Order, environment: Readonly<Record<string, string>> = {}) {
    const program = launch({ ...environment, [ORDER_VARIABLE]: JSON.stringify(order) });
    let log = '';
    program.stdout?.on('data', (text) => {
      log += text;
    });
    const ended = once(program, 'exit').then(([code, signal]) => ({ code, signal, log }));
    return { program, ended };
  }

  async function keysOf({ node, slot, fence }: Order): Promise<string[]> {
    const prefix = getAttemptPrefix(node, slot, fence);
    const keys: string[] = [];
    for await (const { key } of vault.list(prefix)) keys.push(key.slice(prefix.length));
    return keys;
  }

  async function untilBeating(order: Order, n: number): Promise<void> {
    for (;;) {
      const keys = await keysOf(order);
      if (keys.includes(`tasks/participant/${String(n).padStart(8, '0')}.json`)) return;
      await setTimeout(100);
    }
  }

  /** A dump that would take hours. */
  const slow = { source: { urlSecretArn: `${SECRETS}participant`, bytesPerSecond: 2_000 } };

  test('a Fargate task stores an encrypted database dump in the vault, and reports its ledger position', async () => {
    const order = await claimed(orderAt('whole'));
    const { code, log } = await start(order).ended;
    expect({ code, log }).toMatchObject({ code: 0 });
    expect(await resultOf(order)).toMatchObject({
      status: 'captured',
      captured: {
        artifacts: [{ content: 'pg_dump-custom', encodings: ['zstd', 'kms-envelope-v1'] }],
        reading: { status: 'known', role: 'participant' },
      },
    });
    expect(await keysOf(order)).toEqual(
      expect.arrayContaining(['participant.dump.zst.sealed', 'tasks/participant/00000001.json']),
    );
    const password = new URL(network.participantUrl).password;
    const everything = [log, ...[...s3.memory.objects.values()].map(({ body }) => body.toString('latin1'))].join();
    if (password !== '') expect(everything).not.toContain(password);
  });

  test('a dump made on Fargate can be decrypted without KMS, by each configured age key', async () => {
    const keys = [await generateAgeIdentity(), await generateAgeIdentity()];
    const order = await claimed(orderAt('recipients'));
    const ENVELOPE_RECIPIENTS = keys.map(({ recipient }) => recipient).join(' ');
    expect(await start(order, { ENVELOPE_RECIPIENTS }).ended).toMatchObject({ code: 0 });
    const name = (await keysOf(order)).find((each) => each.startsWith('participant.dump'));
    const key = `${getAttemptPrefix(order.node, order.slot, order.fence)}${name}`;
    const decompress = createDecompressor('zstd', (cause) => new Error('not zstd', { cause }));
    for (const { identity } of keys) {
      const dump = await collect(decompress(createAgeDecryption(identity)(vault.read(key))));
      expect(String(dump.subarray(0, 5))).toBe('PGDMP');
    }
  });

  test('a Fargate task that starts during a migration dumps again, and stores the rewritten rows', async () => {
    const { identity, recipient } = await generateAgeIdentity();
    const order = await claimed(orderAt('migration'));
    const node = await connectPostgres(network.participantUrl);
    await node.query("CREATE TABLE migrated AS SELECT 1 AS id, 'a rewritten row' AS body");
    await node.query('BEGIN; ALTER TABLE migrated ALTER id TYPE bigint');

    const { ended } = start(order, { ENVELOPE_RECIPIENTS: recipient });
    const waiters = "SELECT pid FROM pg_locks WHERE NOT granted AND relation = 'migrated'::regclass";
    await pollUntilDefined(async () => (await node.query(waiters)).rows[0], 'the waiting dump');
    await node.query('COMMIT');
    await node.end();

    expect(await ended).toMatchObject({ code: 0, log: expect.stringMatching(/starting again.*migrated/) });
    const name = (await keysOf(order)).find((each) => each.startsWith('participant.dump'));
    const stored = vault.read(`${getAttemptPrefix(order.node, order.slot, order.fence)}${name}`);
    const decompress = createDecompressor('zstd', (cause) => new Error('not zstd', { cause }));
    const dump = await collect(decompress(createAgeDecryption(identity)(stored)));
    expect(dump.includes('a rewritten row')).toBe(true);
  });

  test('a Fargate task dumps the standby in a secret, and the primary if that secret is missing', async () => {
    await using site = await createStandbySite();
    const standby = await site.addStandby();
    Object.assign(secrets, { primary: site.primary.url('participant'), standby: toPlainUrl(standby) });

    const dump = async (slot: string, secret: string, more: object = {}) => {
      const source = { urlSecretArn: `${SECRETS}primary`, standby: { urlSecretArn: `${SECRETS}${secret}`, ...more } };
      const order = await claimed(orderAt(slot, { protocol: 'canton', source }));
      await start(order).ended;
      return resultOf(order);
    };

    expect(await dump('standby', 'standby')).toMatchObject({
      captured: { notes: { dumpedFrom: `127.0.0.1:${standby.port}` } },
    });
    expect(await dump('fallback', 'missing')).toMatchObject({
      captured: { notes: { standbyUnused: expect.any(String) } },
    });
    expect(await dump('required', 'missing', { required: true })).toMatchObject({
      status: 'failed',
      name: 'StandbyUnusable',
    });
  });

  test('a second Fargate task started for the same dump fails, and the first keeps running', async () => {
    const order = await claimed(orderAt('twice'));
    const first = start({ ...order, ...slow });
    await untilBeating(order, 1);
    const { code, log } = await start(order).ended;
    expect({ code, log }).toMatchObject({ code: 5, log: expect.stringContaining('DumpTaskRivalled') });
    expect(await resultOf(order)).toBeUndefined();
    expect(first.program.exitCode).toBeNull();
  });

  test('a Fargate dump task stops once its backup has failed, and leaves no dump or result', async () => {
    const order = await claimed(orderAt('stale', slow));
    const { ended } = start(order);
    await untilBeating(order, 2);
    await endLeaseIfHeld(ports, order, 'failed', { name: 'CaptureFailed', message: 'another capture failed' });
    const { code, log } = await ended;
    expect({ code, log }).toMatchObject({ code: 5, log: expect.stringContaining('StaleFence') });
    expect((await keysOf(order)).filter((key) => !key.startsWith('tasks/participant/0'))).toEqual([]);
  });

  test('a Fargate dump task fails and writes nothing if the backup that it belongs to is not running', async () => {
    const order = orderAt('nobody');
    expect(await start(order).ended).toMatchObject({ code: 5 });
    expect(await keysOf(order)).toEqual([]);
  });

  test('on SIGTERM, a Fargate dump task exits with 143, records the interruption, and leaves no dump', async () => {
    const order = await claimed(orderAt('asked', slow));
    const { program, ended } = start(order);
    await untilBeating(order, 2);
    program.kill('SIGTERM');
    expect(await ended).toMatchObject({ code: 143, signal: null });
    expect(await resultOf(order)).toMatchObject({ status: 'failed', name: 'Interrupted' });
    expect(await keysOf(order)).not.toContain('participant.dump.zst.sealed');
  });

  test('a killed dump task leaves nothing that looks like a dump', async () => {
    const order = await claimed(orderAt('killed', slow));
    const { program, ended } = start(order);
    await untilBeating(order, 2);
    program.kill('SIGKILL');
    expect(await ended).toMatchObject({ signal: 'SIGKILL' });
    expect((await keysOf(order)).filter((key) => !key.startsWith('tasks/participant/0'))).toEqual([]);
  });

  test.each([
    ['a secret that is not there', { source: { urlSecretArn: `${SECRETS}none` } }, 'SecretUnavailable', 4],
    ['a database that is not there', { source: { url: 'postgres://u@127.0.0.1:9/none' } }, 'DatabaseUnavailable', 4],
    ['a database of another role', { source: { urlSecretArn: `${SECRETS}app` } }, 'WrongDatabase', 1],
  ])('a Fargate dump task given %s fails with a named error and its exit code', async (what, changes, name, exit) => {
    const order = await claimed(orderAt(what.replaceAll(' ', '-'), changes));
    const { code, log } = await start(order).ended;
    expect({ code, log }).toMatchObject({ code: exit });
    expect(await resultOf(order)).toMatchObject({ status: 'failed', name, remedy: expect.stringMatching(/\w/) });
  });

  test('a Fargate dump task refuses to dump the old primary database after a failover', async () => {
    const order = await claimed(orderAt('replaced', { node: 'moved-1' }));
    const replaces = [formatSourceWithoutCredentials({ url: network.participantUrl })];
    await appendRestoreEntry(vault, generateKeys().signer, {
      network: NetworkName.parse('acme'),
      node: NodeName.parse('moved-1'),
      act: 'moved',
      plan: sha256(Buffer.from('a failover')),
      at: Instant.parse(clock.now().toISOString()),
      user: 'a test',
      by: 'a test',
      sources: [{ component: 'participant', at: 'postgres://standby:5432/participant', replaces }],
    });
    expect(await start(order).ended).toMatchObject({ code: 5 });
    expect(await resultOf(order)).toMatchObject({ status: 'failed', name: 'SourceReplaced' });
    // Another test verifies this vault, with its own key.
    for (const key of s3.memory.objects.keys())
      if (/\/(restores|leases)\/moved-1\//.test(key)) s3.memory.objects.delete(key);
  });

  test('the dump task refuses invalid environment variables', async () => {
    const { code, log } = await start({ ...orderAt('bad'), fence: 0 }).ended;
    expect({ code, log }).toMatchObject({ code: 2, log: expect.stringContaining('DumpOrderUnusable') });
  });

  describe('dump tasks in the real backup workflow', () => {
    const keys = generateKeys();
    const components = ['identities', 'validator-app', 'participant'].map((component) => ({
      component,
      role: component,
    }));
    const run = (slot: string) =>
      Run.parse({
        network: 'acme',
        node: 'validator-1',
        protocol: 'splice',
        slot,
        reason: 'manual',
        components,
        pollSeconds: 0,
        maxSpreadSeconds: 3600,
      });
    let identities: LambdaSource;
    let stop: (() => Promise<void>)[] = [];

    beforeAll(async () => {
      const clientSecret = randomUUID();
      const client = { clientId: 'backup', clientSecret, audience: 'validator' };
      const oauth = await startOAuthServer({ ...client, now: clock.now });
      const validator = await startValidatorEndpoint({ participant: network.who, accepts: oauth.accepts });
      stop = [() => validator.stop(), () => oauth.stop()];
      const { url } = validator;
      const auth = { ...client, tokenUrl: oauth.tokenUrl, clientSecret: async () => clientSecret };
      const http = createGuardedHttp(createOriginAllowlist([url, oauth.tokenUrl]));
      const take = (store: StoreBytes) => captureIdentities({ url, auth }, { http, now: clock.now }, store);
      identities = { kind: 'identities', at: url, take };
    });
    afterAll(async () => {
      for (const each of stop) await each();
    });

    const databases: Readonly<Record<string, string>> = { 'validator-app': 'app', participant: 'participant' };

    function backup(
      slot: string,
      { standby, usesPrimary }: Pick<DumpSource, 'standby'> & Pick<Run, 'usesPrimary'> = {},
    ) {
      const encryption = createKmsEncryption(clients.kms, 'alias/envelope');
      const place = { cluster: 'dumps', taskDefinition: 'dump:1', subnets: ['subnet-1'], securityGroups: ['sg-1'] };
      const captures = createCaptureDispatcher({
        trackers: {
          identities: createFinishedCaptureTracker(),
          dump: createDumpTracker({ vault, ecs: clients.ecs, clock }),
        },
        findSource: (_node, component) => {
          const secret = databases[component];
          if (secret === undefined) return createLambdaSource(identities, { vault, encryption });
          const database = { urlSecretArn: `${SECRETS}${secret}`, ...(standby && { standby }) };
          return createDumpTaskSource(
            { at: secret, database, placement: place },
            { ecs: clients.ecs, clock, heartbeatSeconds: 1 },
          );
        },
      });
      const everything = {
        ...ports,
        signer: keys.signer,
        lookupProtocol: getProtocol,
        captures: { ...captures, stop: async () => {} },
      };
      return createBackupRuntime(loadBuiltWorkflow('backup'), everything).backup(
        { ...run(slot), ...(usesPrimary && { usesPrimary }) },
        {
          executionId: `execution-${slot}`,
        },
      );
    }

    test('two Fargate database dumps and a validator’s identity keys form a backup that verifies', async () => {
      const before = ecs.tasks().length;
      const state = await backup('set');
      expect(state).toMatchObject({ sealManifest: { verdict: 'proven' } });
      const decrypt = createEnvelopeDecryption(createKmsUnwrapper(clients.kms));
      const { sets } = await verifyVault({
        vault,
        publicKeys: [keys.publicKey],
        lookupProtocol: getProtocol,
        depth: 'bytes' as const,
        deep: (proof, manifest) => verifySetContents(proof, manifest, { vault, decrypt }),
      });
      expect(sets).toMatchObject([{ status: 'proven', findings: [] }]);
      expect(sets[0]?.comparisons.length).toBeGreaterThan(0);
      expect(ecs.tasks()).toHaveLength(before + 2);
    });

    test('the tasks of a recovery’s closing backup ignore a required standby', async () => {
      const standby = { urlSecretArn: `${SECRETS}missing`, required: true } as const;
      expect(await backup('closing', { standby, usesPrimary: true })).toMatchObject({
        sealManifest: { verdict: 'proven' },
      });
    });

    test('killing a Fargate dump task fails the backup with DumpTaskStopped', async () => {
      const ended = backup('killed-in-run').then(
        () => undefined,
        (error: unknown) => error,
      );
      while (running.length === 0) await setTimeout(20);
      running[0]?.kill('SIGKILL');
      expect(await ended).toMatchObject({ name: 'DumpTaskStopped', message: expect.stringContaining('exit code 137') });
    });
  });
});
