import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from '@jest/globals';
import { parse } from 'yaml';
import { sha256 } from '#io/crypto/digest.ts';
import { RecoverJson } from '#protocols/canton/splice/disaster/json.ts';
import { parseIdentitiesFacts } from '#protocols/canton/splice/identities-schema.ts';
import { splice } from '#protocols/canton/splice/splice.ts';
import { createDirectReader } from '#protocols/readers/database-reader.ts';
import { createTempFolder } from '../../support/chain/geth.ts';
import { serve } from '../../support/loopback.ts';
import { describeWithPostgres } from '../../support/postgres.ts';
import { createOperator, KEY, type SpliceOperator } from './operator.ts';
import { findPartiesToMigrate, PARTY_HINT, startStandIn } from './stand-in-driver.ts';
import { defineStories } from './stories.ts';

const run = promisify(execFile);
const fixtures = process.env['LEDGERHOLD_FIXTURES'];
const testRecorded = fixtures === undefined ? test.skip : test;
const getRecording = (name: string) => join(fixtures ?? '', 'splice', name);

describeWithPostgres('Splice, on the fake node', () =>
  defineStories(async (stack) => (await startStandIn(stack)).driver),
);

describeWithPostgres('a Splice validator whose app does not get ready', () => {
  const stack = new AsyncDisposableStack();
  const usual = { partyHint: PARTY_HINT, nodeIdentifier: PARTY_HINT };
  let standIn: Awaited<ReturnType<typeof startStandIn>>;
  let operator: SpliceOperator;

  beforeAll(async () => {
    standIn = await startStandIn(stack);
    operator = await createOperator(standIn.driver, stack.use(await createTempFolder()).path);
    await operator.call('alice', 'v0/register', {});
  });
  afterAll(() => stack.disposeAsync());

  const runJson = async (...args: string[]) => (await operator.ledgerhold([...args, '--json'])).json();
  const restore = (...args: string[]) =>
    runJson('restore', 'run', ...args, ...KEY, '--fenced', '--done', 'additions-validator-1');
  const becomesReady = () => Array.from({ length: 10 }, () => standIn.node.pollReadiness()).at(-1);
  const withoutKeys = (url?: string) => ({ keptElsewhere: 'in the safe', url });

  test.each(['examples/splice-validator/ledgerhold.yaml', 'deploy/compose/ledgerhold.yaml'])(
    'the login in %s may fetch the identities, unlike the operator’s wallet user',
    async (file) => {
      const { user, audience } = parse(await readFile(file, 'utf8')).nodes[0].identities.auth.unsafe;
      const { call } = await createOperator({ ...standIn.driver, audience }, stack.use(await createTempFolder()).path);
      expect(await call(user, 'v0/admin/participant/identities')).toMatchObject({ status: 200 });
      expect(await call('administrator', 'v0/admin/participant/identities')).toMatchObject({ status: 403 });
    },
  );

  testRecorded('the fake answers as the real app did (needs LEDGERHOLD_FIXTURES)', async () => {
    const replies = await readFile(getRecording('replies.txt'), 'utf8');
    const expectRecorded = async (title: string, user: string, path: string) => {
      const recorded = new RegExp(`^## ${title} ${path}\\n[^#]* \\[(\\d+)\\]$`, 'm').exec(replies)?.[1];
      expect([path, String((await operator.call(user, path)).status)]).toEqual([path, recorded]);
    };
    await expectRecorded('validator, as alice', 'alice', 'v0/admin/participant/identities');
    await expectRecorded('validator, as administrator', 'administrator', 'v0/wallet/balance');
    await expectRecorded('after a restore, as bob .*:', 'bob', 'v0/wallet/balance');
    await standIn.node.start(usual);
    for (const path of ['readyz', 'livez', 'version', 'v0/admin/participant/identities'])
      await expectRecorded('validator that has not finished its start:', 'administrator', path);
    await standIn.node.start({ ...usual, partyHint: 'acme-validator-2' });
    await standIn.node.start({ ...usual, migratesParties: true });
    const errors = await readFile(getRecording('start-errors.txt'), 'utf8');
    expect(standIn.node.log.map((line) => errors.includes(line))).toEqual([true, true]);
  });

  test('its databases are backed up with its version, and no advice stops the backup of its keys', async () => {
    await standIn.node.start({ ...usual, partyHint: 'acme-validator-2' });
    const { stdout, stderr, json } = await operator.ledgerhold(['backup', '--json']);
    expect(json()).toMatchObject({ code: 'SEALED_WITHOUT_IDENTITIES', error: { name: 'AppNotReady' } });
    expect(stdout + stderr).toContain('the app of validator-1 is not ready');
    expect(stdout + stderr).not.toContain('keptElsewhere');
    await operator.ledgerhold(['init', '--page']);
    expect(await readFile(join(operator.cwd, 'ledgerhold-recovery.txt'), 'utf8')).toMatch(
      /hint +acme-validator-1 .*\n.*identifier +acme-validator-1 .*\n.*id +3 .*\n.*version +0\.7\.3 /,
    );
  });

  test('it is not called recovered, by its readiness or by Compose’s health, but its backups resume', async () => {
    const { compose, url } = standIn.driver;
    const deployment = { compose: { ...compose, start: `${compose.start} -p acme-validator-2` } };
    await operator.configure({ deployment, identities: withoutKeys(url) });
    const waitFor = async (detail: string) => {
      let result = await restore('--timeout', '1s');
      // On a slow machine, the time limit ends an earlier wait.
      while (Object(result['step']).by === 'wait' && Object(result['step']).id !== 'ready-validator-1')
        result = await restore('--timeout', '1s');
      expect(result['step']).toMatchObject({ id: 'ready-validator-1', detail: expect.stringContaining(detail) });
      return String(result['plan']);
    };
    await waitFor('readyz answered 503');
    await operator.configure({ deployment, identities: withoutKeys() });
    const plan = await waitFor('the service validator does not pass its health check');
    expect(await runJson('backup', '--slot', 'meanwhile')).toMatchObject({ code: 'SEALED' });
    await standIn.node.start(usual);
    expect(await restore(plan)).toMatchObject({
      code: 'RECOVERED',
      after: expect.not.arrayContaining([expect.stringContaining('not checked')]),
    });
  });

  test('if this machine cannot reach the app, the recovery finishes and says so', async () => {
    const { compose, audience } = standIn.driver;
    await using closed = await serve((request) => request.socket.destroy());
    await operator.configure({
      deployment: { commands: { dir: compose.dir, start: compose.start, stop: './stop.sh' } },
      identities: { url: closed.origin, auth: { unsafe: { user: 'ledger-api-user', audience } } },
    });
    expect(await restore()).toMatchObject({
      code: 'RECOVERED',
      after: expect.arrayContaining([expect.stringContaining('readiness of the app of validator-1 was not checked')]),
    });
  });

  test('an app that listens long after it has connected to its database is still checked', async () => {
    const { compose } = standIn.driver;
    let askedAt: number | undefined;
    await using late = await serve((request, response) => {
      askedAt ??= performance.now();
      if (performance.now() - askedAt > 15_000) response.end();
      else request.socket.destroy();
    });
    await operator.configure({
      deployment: { commands: { dir: compose.dir, start: compose.start, stop: './stop.sh' } },
      identities: withoutKeys(late.origin),
    });
    expect(await restore()).toMatchObject({
      code: 'RECOVERED',
      after: expect.not.arrayContaining([expect.stringContaining('readiness of the app of validator-1 was not')]),
    });
  });

  test('the Helm values of `splice recover` move the parties on both attempts, and the app starts without them', async () => {
    await operator.configure({
      deployment: { kubernetes: { namespace: 'validator', deployments: ['validator-app'] } },
    });
    expect(becomesReady()).toBe(true);
    await runJson('backup', '--slot', 'with-keys');
    for (const attempt of ['first', 'second']) {
      await standIn.node.stop();
      await operator.emptyDatabases();
      const { file, valuesFile } = RecoverJson.parse(await runJson('splice', 'recover', ...KEY, '--new-id', attempt));
      const values = parse(await readFile(valuesFile ?? '', 'utf8'));
      const permanent = { ...usual, nodeIdentifier: values.participantIdentitiesDumpImport.newParticipantIdentifier };
      await standIn.node.start({
        ...permanent,
        identities: await readFile(file, 'utf8'),
        migratesParties: values.migrateValidatorParty,
        partiesToMigrate: findPartiesToMigrate(values.additionalConfig),
      });
      await standIn.node.start(permanent);
      expect(becomesReady()).toBe(true);
      await operator.call('alice', 'v0/register', {});
      expect(await operator.call('alice', 'v0/wallet/balance')).toMatchObject({ status: 200 });
    }
  });

  testRecorded(
    'positions, parties, users and identities are read from real dumps (needs LEDGERHOLD_FIXTURES)',
    async () => {
      const load = async (name: string, dump: string) => {
        await run('psql', [standIn.server.url('postgres'), '-c', `CREATE DATABASE ${name}`]);
        const url = standIn.server.url(name);
        await run('pg_restore', [
          '--no-owner',
          '--no-privileges',
          '--exit-on-error',
          `--dbname=${url}`,
          getRecording(dump),
        ]);
        return { url, ...createDirectReader({ url }, splice, process.env) };
      };
      const app = await load('recorded_app', 'validator.dump');
      const participant = await load('recorded_participant', 'participant-without-dars.dump');
      const fail = (why: string): never => expect(why).toBeUndefined() as never;
      const { id } = parseIdentitiesFacts(await readFile(getRecording('identities.json')), sha256, fail);
      expect(splice.positions.read('validator-app', await app.readPositions())).toMatchObject({
        counters: [{ value: '40' }],
        readsFrom: [id],
      });
      expect(splice.positions.read('participant', await participant.readPositions())).toMatchObject({
        counters: [{ value: '42' }],
        identity: id,
      });
      expect(await app.readNotes()).toEqual({ partyHint: PARTY_HINT, nodeIdentifier: PARTY_HINT, migrationId: '0' });
      // The app has read every transaction, although it is behind the ledger end.
      expect(await participant.readIngestion()).toEqual({ newestTransaction: '40', schedule: null });
      expect(await app.readIngestion()).toEqual({ storeOffsets: ['40'] });
      expect((await app.readUsers()).wallets).toEqual(['administrator', 'alice']);
      expect((await participant.readUsers()).ledger).toEqual(expect.arrayContaining(['administrator', 'alice']));

      const driver = { ...standIn.driver, appDatabase: app.url, participantDatabase: participant.url };
      const { ledgerhold, cwd, configure } = await createOperator(driver, stack.use(await createTempFolder()).path);
      await configure({ identities: withoutKeys() });
      expect((await ledgerhold(['backup', '--json'])).json()).toMatchObject({ code: 'SEALED' });
      expect(await ledgerhold(['verify'])).toMatchObject({ exit: 0 });
      await ledgerhold(['splice', 'derive-identities', ...KEY, '--to', 'derived.json']);
      const derived = join(cwd, 'derived.json');
      const recorded = getRecording('identities-derived.json');
      expect(JSON.parse(await readFile(derived, 'utf8'))).toEqual(JSON.parse(await readFile(recorded, 'utf8')));
      const recover = async () => (await ledgerhold(['splice', 'recover', ...KEY, '--from', derived, '--json'])).json();
      const namespace = id.split('::').at(-1);
      const alice = { user: 'alice', party: `alice::${namespace}` };
      expect((await app.readUsers()).walletParties).toContainEqual(alice);
      expect(await recover()).toMatchObject({
        from: id,
        partyHint: PARTY_HINT,
        walletUsers: ['alice'],
        wallets: [{ ...alice, mayRegister: true }],
      });
      expect((await recover())['partiesToMigrate']).toEqual([`${PARTY_HINT}::${namespace}`, `alice::${namespace}`]);
    },
  );
});
