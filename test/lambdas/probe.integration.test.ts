import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { LambdaClient } from '@aws-sdk/client-lambda';
import { afterAll, beforeAll, describe, expect, jest, test } from '@jest/globals';
import { openProbe } from '#aws/deployment/probe.ts';
import { createCaptureDispatcher } from '#aws/sets/deployed-captures.ts';
import { createRdsSource, createRdsTracker } from '#aws/snapshots/captures.ts';
import { createSnapshotRestorer } from '#aws/snapshots/restores.ts';
import { createAdviceRenderer } from '#cli/render/advice.ts';
import { formatSetBackup } from '#cli/render/sets/backup.ts';
import { ANSWERS, getProbeName, type ProbedDatabase, ProbeUnavailable } from '#core/aws/probe.ts';
import { ComponentName } from '#core/names.ts';
import type { CaptureOrder } from '#core/ports.ts';
import { RESTORED_COMPONENT_TAG, RESTORED_NODE_TAG } from '#core/restore/rds.ts';
import { buildOldName } from '#core/restore/rds-names.ts';
import type { Facts } from '#core/sets/facts.ts';
import type { Run } from '#core/sets/run.ts';
import { parseStepInput } from '#core/step.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { parseConnection } from '#io/postgres/connection.ts';
import { DatabaseNotReadable, NoSuchDatabase } from '#io/postgres/errors.ts';
import { openSession } from '#io/postgres/sessions/session.ts';
import { probe } from '#lambdas/probe/contract.ts';
import { type ProbePorts, run } from '#lambdas/probe/run.ts';
import { inspectDatabase } from '#lambdas/start-capture/inspect.ts';
import { createCaptureHttp } from '#lambdas/start-capture/outbound.ts';
import { AppStatus } from '#protocols/canton/splice/app-status.ts';
import { createDirectReader } from '#protocols/readers/database-reader.ts';
import { getProtocol } from '#protocols/step-protocols.ts';
import { createInspector } from '#vault/checks/inspect.ts';
import { restorableCheck } from '#vault/checks/node-checks.ts';
import { probeFailureCheck } from '#vault/checks/probe.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';
import { readOpenRollbacks } from '#vault/sets/rollbacks.ts';
import { MemoryVault } from '../fakes/memory-vault.ts';
import { createFakeRds } from '../fakes/snapshots/rds.ts';
import { holdStatus } from '../fakes/snapshots/state.ts';
import { createLoopbackCertificate } from '../support/certificate.ts';
import { serve } from '../support/loopback.ts';
import { describeWithPostgres } from '../support/postgres.ts';
import { pollUntilDefined } from '../support/processes.ts';
import {
  buildAppFacts,
  buildLedgerFacts,
  buildRows,
  formatStoreOffset,
  VALIDATOR_ID,
} from '../support/sets/canton-facts.ts';
import { buildToyRun, createToySteps, generateKeys } from '../support/sets/toy-sets.ts';
import { openProbeInProcess, startProbedServer } from '../support/snapshots/probe.ts';

const START = Date.parse('2026-11-01T00:00:00Z');
const HOUR = 3_600_000;
const splice = getProtocol('splice');

describeWithPostgres('the database probe', () => {
  let server: Awaited<ReturnType<typeof startProbedServer>>;
  const rds = createFakeRds({ now: () => new Date(START) });
  const addInstance = (id: string, tags: Record<string, string> = {}) =>
    rds.addInstance(id, {
      Endpoint: { Address: '127.0.0.1', Port: server.port },
      TagList: Object.entries(tags).map(([Key, Value]) => ({ Key, Value })),
    });
  beforeAll(async () => {
    server = await startProbedServer();
    addInstance('ledger');
  });
  afterAll(() => server.stop());

  function createPorts(changes: Partial<ProbePorts> = {}, database: Partial<ProbedDatabase> = {}): ProbePorts {
    const common = { kind: 'instance', login: 'arn:login', databaseName: 'postgres' } as const;
    const databases = [
      { ...common, component: 'participant', id: 'ledger', ...database },
      { ...common, component: 'app', id: 'ledger' },
      { ...common, component: 'mediator', id: 'mediator' },
    ];
    return {
      deployed: { network: 'acme', node: 'one', protocol: 'splice', databases },
      caFile: server.caFile,
      rds: createSnapshotRestorer(rds.client()),
      readSecret: async () =>
        JSON.stringify({ username: 'postgres', password: server.password, host: '127.0.0.1', port: 1 }),
      signToken: async () => server.password,
      http: (urls, settings) => createCaptureHttp({}, urls, true, settings),
      ...changes,
    };
  }
  const open = (id: string, ports = createPorts()) => openProbeInProcess(ports).openDatabase('participant', id);
  const readOffset = async (...args: Parameters<typeof open>) => {
    const reading = splice.positions.read('participant', await open(...args).readPositions());
    return reading.status === 'known' ? reading.counters[0]?.value : reading;
  };
  const tagCopy = (node: string, component: string) => ({
    [RESTORED_NODE_TAG]: node,
    [RESTORED_COMPONENT_TAG]: component,
  });
  const request = { node: 'one', component: 'participant', identifier: 'ledger', question: 'positions' };

  test('the probe gives the same answers as a direct connection', async () => {
    const direct = createDirectReader({ url: server.url('postgres') }, splice, {});
    const probed = open('ledger');
    for (const method of [
      'readPositions',
      'readInventory',
      'readSynchronizers',
      'readNotes',
      'readIngestion',
      'readCommitments',
      'listServerDatabases',
      'listUnprotectStatements',
    ] as const)
      expect(await probed[method]()).toEqual(await direct[method]());
    expect(await probed.readWaitProgress('later-timestamp')).toHaveProperty('common_sequenced_events');
    expect((await probed.listClients())[0]).toMatchObject({ text: expect.stringMatching(/^canton /), mayWrite: true });
  });

  test('it reads a record time only from the deployed column, in each form that an application may have', async () => {
    await server.admin.query(`CREATE SCHEMA "My app"; CREATE TABLE "My app"."in""box" AS
      SELECT *, iso::timestamptz AS zoned, iso::timestamp AS plain, micros / 1000 AS millis
      FROM (VALUES ('2026-11-01T00:00:00Z', 1793491200000000), ('2026-11-01T00:00:00.000123Z', 1793491200000123)) v (iso, micros)`);
    const read = (column: string) =>
      open('ledger', createPorts({}, { recordTime: { table: 'My app.in"box', column } })).readRecordTimes({
        table: 'common_crypto_private_keys',
        column: 'purpose',
      });

    for (const column of ['iso', 'micros', 'zoned', 'plain'])
      expect([column, await read(column)]).toEqual([column, [{ recordTime: '1793491200000123' }]]);
    await expect(read('millis')).rejects.toThrow('is no record time');
    await expect(read("none'; --")).rejects.toThrow(DatabaseNotReadable);
    await expect(open('ledger').readRecordTimes({ table: 't', column: 'c' })).rejects.toThrow('does not know where');
  });

  test('the count of changed rows shows a client that has written and left', async () => {
    const before = await open('ledger').countChangedRows();
    {
      await using session = await openSession(parseConnection({ url: server.url('postgres') }), { environment: {} });
      await session.run('CREATE TABLE written AS SELECT 1');
    }
    const findLater = async () => ((await open('ledger').countChangedRows()) > before ? true : undefined);
    expect(await pollUntilDefined(findLater, 'the statistics')).toBe(true);
  });

  test('the probe names the users of a participant, and those of the wallets', async () => {
    await server.admin.query(`CREATE TABLE lapi_users (user_id, primary_party) AS VALUES ('alice', 'a::1'), ('app', NULL);
      CREATE TABLE validator_acs_store (user_name, user_party) AS VALUES (NULL, 'external::2'), ('bob', 'b::1')`);
    expect(await open('ledger').readUsers()).toEqual({
      ledger: ['alice', 'app'],
      wallets: ['bob'],
      primaryParties: [{ user: 'alice', party: 'a::1' }],
      walletParties: [{ user: 'bob', party: 'b::1' }],
    });
  });

  test('the answers have key fingerprints, but no private key and no password', async () => {
    const ask = (question: string) => run(parseStepInput(probe, { ...request, question }), createPorts());
    // These two need an application with its own records, and answer with times and offsets alone.
    const questions = Object.keys(ANSWERS).filter((name) => !['recordTimes', 'updatesAround'].includes(name));
    const answers = JSON.stringify(await Promise.all(questions.map(ask)));
    expect(answers).toContain('1220aa');
    for (const text of [server.privateKey, server.password, 'failure']) expect(answers).not.toContain(text);
  });

  test.each([{ host: '127.0.0.1' }, { queries: [] }, { question: 'SELECT 1' }, { identifier: '127.0.0.1' }])(
    'a request with %j is refused',
    (more) => expect(() => parseStepInput(probe, { ...request, ...more })).toThrow(/cannot use this input/),
  );

  test.each([
    ['its restored copy', 'copy-1', tagCopy('acme/one', 'participant')],
    ['the copy of a shared instance', 'copy-2', tagCopy('acme/one', 'app')],
    ['the replaced instance', 'ledger-old-0a1b2c', {}],
  ])('the probe reads a component in %s', async (_, id, tags) => {
    addInstance(id, tags);
    expect(await readOffset(id)).toBe('7');
  });

  test('the probe reads an Aurora cluster, also after a recovery has shortened its name', async () => {
    const id = 'a'.repeat(63);
    const old = buildOldName(
      { source: id, kind: 'cluster', engine: 'aurora-postgresql' },
      { network: 'acme', id: '0a1b2c' },
      sha256,
    );
    for (const name of [id, old]) {
      rds.addCluster(name, { Endpoint: '127.0.0.1', Port: server.port });
      expect(await readOffset(name, createPorts({}, { kind: 'cluster', id }))).toBe('7');
    }
  });

  test.each([
    ['another component’s instance', 'mediator', {}],
    ['another component’s replaced instance', 'mediator-old-0a1b2c', {}],
    ['another component’s copy', 'copy-3', tagCopy('acme/one', 'mediator')],
    ['another network’s copy', 'copy-4', tagCopy('other/one', 'participant')],
  ])('the probe does not read the password for %s', async (_, id, tags) => {
    addInstance(id, tags);
    const readSecret = jest.fn<ProbePorts['readSecret']>();
    await expect(readOffset(id, createPorts({ readSecret }))).rejects.toMatchObject({ name: 'ProbeRefused' });
    expect(readSecret).not.toHaveBeenCalled();
  });

  test('the host and sslmode of a secret are ignored, and the server’s certificate is verified', async () => {
    const readSecret = async () =>
      `postgres://postgres:${server.password}@127.0.0.1:1/postgres?sslmode=disable&host=${server.folder}`;
    expect(await readOffset('ledger', createPorts({ readSecret }))).toBe('7');
    const caFile = join(server.folder, 'other.crt');
    await writeFile(caFile, (await createLoopbackCertificate()).cert);
    await expect(readOffset('ledger', createPorts({ readSecret, caFile }))).rejects.toMatchObject({
      name: 'ServerNotVerified',
    });
  });

  test('a password secret may be the JSON of RDS, whose user then counts', async () => {
    const login = { login: 'postgres://other@127.0.0.1:1/postgres', passwordSecret: 'arn:password' };
    expect(await readOffset('ledger', createPorts({}, login))).toBe('7');
  });

  test('with `rdsIam`, the probe logs in with a token for the endpoint that RDS names', async () => {
    const signToken = jest.fn<ProbePorts['signToken']>(async () => server.password);
    const login = { login: 'postgres://postgres@unknown.invalid/postgres', rdsIam: true } as const;
    expect(await readOffset('ledger', createPorts({ signToken }, login))).toBe('7');
    expect(signToken.mock.calls).toMatchObject([[{ user: 'postgres', port: server.port }]]);
  });

  test('a denied permission is not an empty database', async () => {
    await server.admin.query(`CREATE ROLE master LOGIN CREATEROLE PASSWORD '${server.password}:/@'`);
    const login = { login: 'postgres://master@127.0.0.1:1/postgres', passwordSecret: 'arn:password' };
    const ports = createPorts({ readSecret: async () => `${server.password}:/@` }, login);
    await expect(readOffset('ledger', ports)).rejects.toBeInstanceOf(DatabaseNotReadable);
  });

  test.each([
    ['ledger', 'dropped', 'NoSuchDatabase'],
    ['ledger', undefined, 'DatabaseNotReadable'],
    ['deleted', 'postgres', 'ProbeUnavailable'],
  ])('the instance %s with the database %s fails with %s', async (id, databaseName, name) => {
    await expect(readOffset(id, createPorts({}, { databaseName }))).rejects.toMatchObject({ name });
  });

  describe('without the name of a database', () => {
    const search = { databaseName: undefined, role: 'participant' };
    const readSecret = async () => JSON.stringify({ username: 'postgres', password: server.password, dbname: 'other' });

    test('the probe finds it by its tables', async () => {
      expect(await readOffset('ledger', createPorts({}, search))).toBe('7');
    });

    test('the name in the secret counts, unless the config has `findDatabase`', async () => {
      await expect(readOffset('ledger', createPorts({ readSecret }, search))).rejects.toBeInstanceOf(NoSuchDatabase);
      expect(await readOffset('ledger', createPorts({ readSecret }, { ...search, findDatabase: true }))).toBe('7');
    });
  });

  test('the probe asks the configured app for its readiness and version', async () => {
    await using app = await serve((_, response) => response.end('{"version":"0.7.3"}'));
    const ports = createPorts({ deployed: { ...createPorts().deployed, appUrl: `${app.origin}/api/validator` } });
    expect(await openProbeInProcess(ports).readApp(AppStatus)).toEqual({ readiness: 'ready', version: '0.7.3' });
  });
});

const refuseWith = (name: string) => () => Promise.reject(Object.assign(new Error('refused'), { name }));

test.each([
  ['may not be invoked', 600, refuseWith('AccessDeniedException'), /grantRead/],
  ['is not deployed', 600, refuseWith('ResourceNotFoundException'), /Deploy/],
  ['stays inactive', 0.01, refuseWith('ResourceNotReadyException'), /its log/],
  ['crashes', 600, async () => ({ Payload: Buffer.from('{"errorMessage":"Task timed out"}') }), /its log/],
  ['gives another answer', 600, async () => ({ Payload: Buffer.from('{"answer":1}') }), /version/],
])('a probe that %s is unavailable', async (_, timeoutSeconds, send, remedy) => {
  const client = openProbe({ network: 'acme', node: 'one', timeoutSeconds }, { send } as unknown as LambdaClient);
  await expect(client.openDatabase('participant', 'ledger').listClients()).rejects.toMatchObject({
    name: 'ProbeUnavailable',
    remedy: expect.stringMatching(remedy),
  });
});

test('probes with the longest names differ, and fit Lambda’s limit', () => {
  const names = ['a', 'b'].map((end) => getProbeName('n'.repeat(40), end.padStart(24, 'x'), sha256));
  expect([...new Set(names)].map(({ length }) => length)).toEqual([64, 64]);
});

/** A validator without an identities component, whose backup steps run on a fake RDS. */
function createValidator({ isShared = false, identity = undefined as string | undefined, isAutomatic = false } = {}) {
  let time = START;
  const now = () => new Date(time);
  const { identities: _, ...roles } = splice.roles;
  const protocol = { ...splice, roles };
  const vault = new MemoryVault();
  const keys = generateKeys();
  const rds = createFakeRds({ now });
  const components = ['validator-app', 'participant'].map((role) => ({ component: ComponentName.parse(role), role }));
  for (const { role } of components) rds.addInstance(role, { DbiResourceId: `db-${role}` });
  rds.state.course = () => holdStatus('available');
  const deps = { rds: rds.client(), vault, clock: { now } };
  const captures = createCaptureDispatcher({
    trackers: { rds: createRdsTracker(deps) },
    findSource: (_node, id) => createRdsSource({ kind: 'instance', id: isShared ? 'participant' : id }, deps),
  });
  /** Backs up four hours after the last time. The probe answers with the facts, or fails with the error. */
  const backUp = async (
    participant: Facts | Error,
    app: Facts = buildAppFacts(['0', formatStoreOffset(5n)]),
    more: Partial<Run> = {},
  ) => {
    time += 4 * HOUR;
    const steps = createToySteps(
      { vault, keys, protocol, now },
      buildToyRun(`at-${time}`, { protocol: 'splice', components, ...more }),
    );
    const inspect = (order: CaptureOrder) => {
      const answer = order.role === 'participant' ? participant : app;
      const readPositions = async () => (answer instanceof Error ? Promise.reject(answer) : answer);
      const readCommitments = async () => ({ counterparties: [] });
      const reader = {
        readPositions,
        readCommitments,
        readNotes: async () => ({ packages: 'none', 'schema.version': '7.0' }),
      };
      const readResourceId = async () => rds.state.instances.get(order.role)?.shape.DbiResourceId;
      return inspectDatabase(order, { ...deps, protocol, identity, isAutomatic, reader, readResourceId });
    };
    Object.assign(steps.ports, { captures, inspect });
    await steps.claim();
    await steps.capture();
    await steps.seal();
    return findNewestManifest(vault, 'toy-1');
  };
  const check = async () => {
    const schedule = { enabled: true, everySeconds: 4 * 3600, timeZone: 'UTC', isOnAws: true };
    const node = { name: 'toy-1', kind: 'sets', schedule } as const;
    const inspector = createInspector([node], {
      vault,
      network: 'toy-net',
      now: now(),
      readTrust: async () => resolveTrustedKeys(vault, [await keys.signer.publicKeyPem()]),
      lookupProtocol: () => protocol,
      verifySnapshots: async () => [],
      inspectSecret: async () => ({}),
    });
    return [...(await restorableCheck.run(node, inspector)), ...(await probeFailureCheck.run(node, inspector))];
  };
  return { rds, backUp, check, readRollbacks: () => readOpenRollbacks(vault, 'toy-1') };
}

describe('a snapshot backup with a probe', () => {
  const healthy = buildLedgerFacts('7');
  const stranger: Facts = JSON.parse(JSON.stringify(healthy).replaceAll('validator', 'stranger'));
  const down = new ProbeUnavailable('it is down', 'Start it.');
  const dropped = new NoSuchDatabase('it does not exist', 'Restore it.');

  test('the order of capture proves a backup, not the positions that were read beside it', async () => {
    const { backUp, check } = createValidator();
    expect(await backUp(healthy)).toMatchObject({
      verdict: { status: 'proven', comparisons: [] },
      facts: { 'participant.identity': VALIDATOR_ID, 'participant.packages': 'none' },
    });
    expect(await check()).toMatchObject([{ level: 'ok' }]);
  });

  test.each([
    ['has no tables', {}, 'WrongDatabase'],
    ['has no rows', buildLedgerFacts('7', { lapi_parameters: buildRows() }), 'WrongDatabase'],
    ['was dropped', dropped, 'NoSuchDatabase'],
    ['is another node’s', stranger, 'IdentityChanged'],
  ])('no backup is stored if the database %s, also after an unchecked backup', async (_, answer, name) => {
    const { backUp } = createValidator();
    await backUp(healthy);
    await backUp(down);
    await expect(backUp(answer)).rejects.toMatchObject({ name });
  });

  test.each([{}, dropped])(
    'an empty replacement of the instance is recorded, and is no restore point',
    async (answer) => {
      const { rds, backUp, readRollbacks } = createValidator();
      await backUp(healthy);
      rds.addInstance('participant', { DbiResourceId: 'db-new' });
      expect((await backUp(answer))?.verdict.status).toBe('unknown');
      expect(await readRollbacks()).toMatchObject([{ seq: 1, drops: [{ from: 'db-participant', to: 'db-new' }] }]);
    },
  );

  test.each([
    ['an empty database', {}, undefined],
    ['a database that is missing', dropped, undefined],
    ['another participant', stranger, undefined],
    ['an app without a position', healthy, buildAppFacts()],
  ])('a default probe that has only ever seen %s notifies, and the backups stay restorable', async (_, answer, app) => {
    const { backUp, check } = createValidator({ isAutomatic: true, identity: VALIDATOR_ID });
    for (let n = 0; n < 4; n++) expect((await backUp(answer, app))?.verdict.status).toBe('proven');
    expect(await check()).toMatchObject([
      { level: 'ok', text: expect.stringContaining('toy-1/4') },
      { level: 'warn', problem: 'PROBE_FAILED', alarm: 'SET_UNPROVEN' },
    ]);
  });

  test('a default probe that has once read the positions notices an emptied database', async () => {
    const { backUp } = createValidator({ isAutomatic: true });
    for (const answer of [{}, healthy, down]) await backUp(answer);
    await expect(backUp({})).rejects.toMatchObject({ name: 'WrongDatabase' });
    for (let n = 0; n < 2; n++) expect((await backUp(healthy, buildAppFacts()))?.verdict.status).toBe('unknown');
  });

  test('the first backup is refused if its participant is not the registered one', async () => {
    await expect(createValidator({ identity: VALIDATOR_ID }).backUp(stranger)).rejects.toMatchObject({
      name: 'ForeignDatabase',
    });
  });

  test('a backup is refused if the running app is ahead of its participant', async () => {
    await expect(createValidator().backUp(buildLedgerFacts('1'))).rejects.toMatchObject({ name: 'OrderViolated' });
  });

  test('a backup is refused if the app belongs to another participant', async () => {
    const app = {
      ...buildAppFacts(['0', formatStoreOffset(5n)]),
      update_history_descriptors: buildRows({ participant_id: VALIDATOR_ID }),
    };
    await expect(createValidator().backUp(stranger, app)).rejects.toThrow(/validator-app belongs to/);
  });

  test('a backup of an emptied app database is not a restore point', async () => {
    const { backUp, check } = createValidator();
    await backUp(healthy);
    expect((await backUp(healthy, buildAppFacts()))?.verdict.status).toBe('unknown');
    expect((await check())[0]?.text).toContain('a restore from toy-1/1');
  });

  test('the backups of a stalled node age from its newest event', async () => {
    const { backUp, check } = createValidator();
    const record_time = String((START - 24 * HOUR) * 1000);
    await backUp(buildLedgerFacts('7', { lapi_ledger_end_synchronizer_index: buildRows({ record_time }) }));
    expect(await check()).toMatchObject([{ level: 'fail', remedy: expect.stringMatching(/that the node runs/) }]);
  });

  test('the baseline survives more than 50 unchecked backups', async () => {
    const { backUp, readRollbacks } = createValidator({ isShared: true });
    await backUp(healthy);
    for (let n = 0; n < 51; n++) await backUp(down);
    await expect(backUp(stranger)).rejects.toMatchObject({ name: 'IdentityChanged' });
    await backUp(buildLedgerFacts('6'));
    expect(await readRollbacks()).toMatchObject([{ seq: 1, drops: [{ from: '7', to: '6' }] }]);
  });

  test.each([
    ['is no rollback if the config still named the old database', '7', 0],
    ['is a rollback if the new database was read before', '3', 1],
  ])('after a migration, a lower position %s', async (_, offset, rollbacks) => {
    const { backUp, readRollbacks } = createValidator();
    const migrated = buildAppFacts(['1', formatStoreOffset(1n)]);
    await backUp(healthy);
    await backUp(buildLedgerFacts(offset), migrated);
    await backUp(buildLedgerFacts('2'), migrated);
    expect(await readRollbacks()).toHaveLength(rollbacks);
  });

  test('a shared snapshot is not credited with packages that were read after it', async () => {
    const { facts = {} } = (await createValidator({ isShared: true }).backUp(healthy)) ?? {};
    expect([facts['participant.identity'], facts['participant.packages']]).toEqual([VALIDATOR_ID, undefined]);
    expect(facts['participant.schema.version']).toBe('7.0');
  });

  test.each([down, dropped, new DatabaseNotReadable('permission denied', 'Grant it.'), new TypeError('a bug')])(
    'a first backup whose probe fails with $name is restorable, and says that it was not checked',
    async (error) => {
      const { backUp, check } = createValidator();
      const backup = { status: 'SEALED', manifest: { value: await backUp(error) } };
      expect(formatSetBackup(backup as never, createAdviceRenderer()).join('\n')).toMatch(
        `not checked  participant: ${error.message}`,
      );
      expect(await check()).toMatchObject([{ level: 'ok' }, { level: 'warn', problem: 'PROBE_FAILED' }]);
    },
  );

  test('a failing probe does not prevent an extra backup', async () => {
    const { backUp } = createValidator();
    await backUp(healthy);
    expect(await backUp(down, undefined, { extra: 'standstill' })).toMatchObject({ seq: 2 });
  });

  test('a probe that has failed for the loss limit notifies until it works again', async () => {
    const { backUp, check } = createValidator();
    const alarms: unknown[] = [];
    for (const answer of [healthy, down, down, down, healthy]) {
      await backUp(answer);
      alarms.push((await check()).flatMap(({ alarm }) => alarm ?? []));
    }
    expect(alarms).toEqual([[], [], [], ['SET_UNPROVEN'], []]);
  });
});
