import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterEach, beforeEach, describe, expect, jest, test } from '@jest/globals';
import { toCanonicalBytes } from '#core/canonical.ts';
import { NodeName } from '#core/names.ts';
import { createNotes, openNotes } from '#core/restore/notes/notes.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import { STACK_TAG } from '#core/restore/rds.ts';
import type { RunRecord } from '#core/restore/run-record.ts';
import type { Manifest } from '#core/sets/manifest.ts';
import type { Step } from '#features/restore/contracts/recovery.ts';
import type { RunRequest } from '#features/restore/run/run.ts';
import { createDatabaseAccess } from '#features/shared/logins/database-access.ts';
import { DatabaseUnavailable } from '#io/postgres/errors.ts';
import { loadCantonWorld } from '#test/support/restore/canton-fakes.ts';
import type { CantonSetup, CantonWorld } from '#test/support/restore/canton-world.ts';
import { after, listMissingGuards, readGuard } from '#test/support/restore/guards.ts';
import { getManifestKey } from '#vault/layout/layout.ts';

const listDeletableResources = jest.fn<() => Promise<string[]>>();
const readStackConfig = jest.fn<() => Promise<object>>();
jest.unstable_mockModule('#aws/deployment/stack-config.ts', () => ({
  listDeletableResources,
  readStackConfig,
}));
const World = await loadCantonWorld();
const { RdsWorld } = await import('#test/support/restore/rds-world.ts');
const { FailoverWorld } = await import('#test/support/restore/failover-world.ts');
const { buildBackupGuardFromRestoreLog } = await import('#vault/sets/backup-guard.ts');
const { NetworkWorld } = await import('#test/support/restore/network-world.ts');
const { VolumeWorld } = await import('#test/support/restore/volume-world.ts');
const { generateKeys } = await import('#test/support/sets/toy-sets.ts');
const { DeploymentUnreadable } = await import('#features/restore/deployment/deployment.ts');
const { findChangesSinceBackup } = await import('#features/restore/survey/changes.ts');
const { listLastRuns, openJournal } = await import('#features/restore/records/journal.ts');

const HOUR = 3_600_000;

/** The home folder of whoever reads a condition. */
let runner: string | undefined;
let world: CantonWorld;
afterEach(() => world[Symbol.asyncDispose]());

const killAfter = (id: string, request: Partial<RunRequest> = {}) =>
  expect(world.run({ ...request, ...after(id, () => Promise.reject(new Error('killed'))) })).rejects.toThrow('killed');

const readPlan = (file: string): RestorePlan => JSON.parse(readFileSync(file, 'utf8'));

/** The world's backups have no inventory. This one has no package. */
function readWithInventory(seq: number, facts = {}): Manifest {
  const manifest: Manifest = JSON.parse(
    Buffer.from(world.vault.objects.get(getManifestKey('bank', seq)) ?? []).toString(),
  );
  return { ...manifest, facts: { ...manifest.facts, 'participant.packages': 'none', ...facts } };
}

async function changeRecord(change: Partial<RunRecord>): Promise<void> {
  for (const entry of await listLastRuns(world.ctx)) await openJournal(world.ctx, entry).save(change);
}

describe('a run', () => {
  let planFile: string;
  beforeEach(async () => {
    world = await World.create();
    planFile = await world.writePlan();
  });

  const editPlan = (change: object) => writeFileSync(planFile, JSON.stringify({ ...readPlan(planFile), ...change }));

  async function expectRefused(request: Partial<RunRequest>, text: string): Promise<void> {
    const before = [[...world.acts], world.vault.objects.size];
    await expect(world.run(request)).rejects.toThrow(text);
    expect([world.acts, world.vault.objects.size]).toEqual(before);
  }

  test.each<[string, Partial<RunRequest>, string]>([
    ['nobody confirms it', { confirm: () => Promise.reject(new Error('not fenced')) }, 'not fenced'],
    ['the comparison is to be skipped', { skip: ['compare'] }, 'cannot be skipped'],
    ['a time is named beside its plan', { choice: { at: 'latest' } }, '--at does not change'],
    ['another node is named beside its plan', { choice: { node: 'sync' } }, '--node does not change'],
    ['a node is named as its plan', { planFile: 'bank' }, 'is a node'],
  ])('changes nothing if %s', (_, request, text) => expectRefused({ planFile, ...request }, text));

  test.each([
    [{ network: 'other-net' }, 'is for network other-net'],
    [{ partOf: 'network.json' }, 'part of a network’s plan'],
  ])('refuses a plan with %j', async (change, text) => {
    editPlan(change);
    await expectRefused({ planFile }, text);
  });

  test('does not carry out a plan twice', async () => {
    await world.run({ planFile });
    await expectRefused({ planFile }, 'carried out already');
    await expect(world.commands.abandon()).rejects.toThrow('no recovery is unfinished');
  });

  test('stops no node without the approval that the config asks for', async () => {
    Object.assign(world.ctx.config, { restore: { people: 2 } });
    expect((await world.run({ done: ['approve'] })).pending?.step.id).toBe('approve');
    expect(world.acts).toEqual([]);
  });

  test('replaces no database that has got a DAR since the plan', async () => {
    const addDar = () => world.vault.objects.set(getManifestKey('bank', 2), toCanonicalBytes(readWithInventory(2)));
    await expect(world.run(after('pause-backups', addDar))).rejects.toMatchObject({
      name: 'RecoveryConflict',
      message: expect.stringContaining('since the plan was made'),
    });
    expect(world.acts).not.toContain('restore');
  });

  test('that another machine takes over neither acts nor records any more', async () => {
    let size = 0;
    const takeOver = () => changeRecord({}).then(() => (size = world.vault.objects.size));
    await expect(world.run(after('pause-backups', takeOver))).rejects.toMatchObject({ name: 'RecoveryRunning' });
    expect([world.acts, world.vault.objects.size]).toEqual([[], size]);
  });

  describe('that is open', () => {
    beforeEach(() => killAfter('pause-backups', { planFile }));

    test.each<[string, () => unknown]>([
      ['is over a day old', () => (world.now += 25 * HOUR)],
      [
        'was backed up since',
        () =>
          world.vault.objects.set(
            getManifestKey('bank', 2),
            toCanonicalBytes({ ...readWithInventory(2), sealedAt: '2026-11-01T01:00:00Z' }),
          ),
      ],
      ['was edited', () => editPlan({ loses: [] })],
    ])('is not continued if it %s', async (text, happen) => {
      happen();
      await expectRefused({}, text);
    });

    test('is not continued with options that it would ignore', async () => {
      await expectRefused({ choice: { set: '1' } }, 'has other options');
      await expectRefused({ choice: { compare: ['copy'] } }, 'only for a new plan');
    });

    test('is not continued from a record that an unknown key has signed', async () => {
      Object.assign(world.ctx, { readTrustedKeys: async () => [generateKeys().publicKey] });
      await expectRefused({ planFile }, 'does not trust');
      world.now += 25 * HOUR;
      await expectRefused({}, 'does not trust');
    });

    test('is not taken from its process by naming its plan, or another backup', async () => {
      await changeRecord({ state: 'running' });
      for (const request of [{ planFile }, { choice: { set: '1' } }])
        await expectRefused(request, 'is recovering bank');
    });

    test('is not chosen at random from two', async () => {
      const node = NodeName.parse('sync');
      for (const entry of await listLastRuns(world.ctx))
        await openJournal(world.ctx, { ...entry, node }).save({ nodes: [node] });
      await expectRefused({ choice: {} }, 'bank and sync are unfinished');
    });

    test.each([false, true])('takes no other plan from the vault than its own (encrypted: %s)', async (isEncrypted) => {
      const data = gzipSync(JSON.stringify([{ ...readPlan(planFile), loses: [] }])).toString('base64');
      await changeRecord({ files: { isEncrypted, data } });
      rmSync(planFile);
      await expectRefused({}, 'is not on this machine');
    });

    test('goes to only one of two processes that continue it at once', async () => {
      const journals = (await listLastRuns(world.ctx))
        .flatMap((entry) => [entry, entry])
        .map((entry) => openJournal(world.ctx, entry));
      const saved = await Promise.allSettled(journals.map((each) => each.save()));
      expect(saved.map(({ status }) => status).sort()).toEqual(['fulfilled', 'rejected']);
    });
  });
});

test.each(['abandon', 'resume'] as const)(
  'after `%s`, a plan still knows the DAR that only the replaced database had',
  async (end) => {
    world = await World.create({ lacksDar: true });
    const listMissing = async (backup: Manifest) =>
      (await findChangesSinceBackup(world.ctx, world.vault, backup, undefined))[0]?.changes.packages;
    expect(await listMissing(readWithInventory(2))).toEqual([]);
    await world.run();
    await world.commands[end]();
    for (const seq of [1, 2]) expect(await listMissing(readWithInventory(seq))).toEqual(['b'.repeat(12)]);
    expect(await listMissing(readWithInventory(1, { 'participant.identity': 'earlier' }))).toEqual([]);
  },
);

const ROUTES = {
  dump: [World, {}],
  DAR: [World, { lacksDar: true }],
  systemd: [World, { isSplit: true }],
  pgBackRest: [World, { isPhysical: true }],
  RDS: [RdsWorld, {}],
  'RDS with new names': [RdsWorld, { hasNewNames: true }],
  volume: [VolumeWorld, {}],
} satisfies Record<string, [unknown, CantonSetup]>;
type Route = keyof typeof ROUTES;

async function planRoute(route: Route) {
  const [Kind, setup]: [typeof World, CantonSetup] = ROUTES[route];
  world = await Kind.create(setup);
  const planFile = await world.writePlan();
  return { planFile, steps: (await world.run({ planFile, dryRun: true })).recovery.steps };
}

const SERVER = 'server-bank-participant';
const DATA = 'restore-bank-2';
const hideServices = () => {
  world.listServices = () => {
    throw new DeploymentUnreadable('no answer', 'Ask again.');
  };
};
const dropDatabase = () => {
  const server = world.connect();
  world.connect = () => ({ ...server, listDatabases: async () => [] });
};

test.each<[Route, string, string, string, string, (notes: RunRecord['notes']) => unknown]>([
  ['dump', DATA, 'data-bank-2', 'RecoveryConflict', 'the database is new', () => world.loseData()],
  ['dump', DATA, DATA, 'not-done', 'the database is gone', dropDatabase],
  ['dump', DATA, DATA, 'unknown', 'the restore could not read it', (notes) => (notes[DATA] = 'unchecked')],
  ['dump', DATA, DATA, 'unknown', 'the restore has left something out', (notes) => (notes[DATA] = 'incomplete')],
  ['dump', 'verify', 'answers-postgres-bank', 'not-done', 'the server is down', () => world.reboot()],
  ['dump', 'compare', 'compare', 'unknown', 'a database was not compared', (notes) => (notes['uncompared'] = '1')],
  [
    'dump',
    'compare',
    'identity-bank',
    'not-done',
    'it has fewer counters than before',
    (notes) => (notes['counters bank/participant'] = '99'),
  ],
  ['DAR', 'verify', 'still-additions-bank', 'not-done', 'the DAR is missing', () => (world.database.hasDar = false)],
  ['DAR', 'verify', 'still-additions-bank', 'unknown', 'its tables are missing', () => (world.readFacts = () => ({}))],
  [
    'systemd',
    'verify',
    'down-bank',
    'not-done',
    'a unit is starting',
    () => (world.listServices = () => [{ name: 'app', state: 'changing' }]),
  ],
  ['systemd', 'start-nodes-bank', 'apps-down-bank', 'unknown', 'its units cannot be read', hideServices],
  ['dump', 'start-bank', 'moving-bank', 'unknown', 'its tables are missing', () => (world.readFacts = () => ({}))],
  [
    'dump',
    'start-bank',
    'moving-bank',
    'unknown',
    'its first position is not known',
    (notes) => Reflect.deleteProperty(notes, 'position bank/participant'),
  ],
  ['dump', 'start-bank', 'moving-bank', 'not-done', 'it only replays old events', () => (world.database.at -= 60_000)],
  [
    'dump',
    'start-bank',
    'moving-bank',
    'not-done',
    'a unit has failed',
    () => (world.listServices = () => [{ name: 'app', state: 'down' }]),
  ],
  ['systemd', 'verify', 'down-bank', 'unknown', 'its units cannot be read', hideServices],
  [
    'pgBackRest',
    `stop-${SERVER}`,
    `after-stop-${SERVER}`,
    'not-done',
    'the old server starts',
    () => (world.isServerUp = true),
  ],
  [
    'pgBackRest',
    `stop-${SERVER}`,
    `stop-${SERVER}`,
    'unknown',
    'it is left to a person',
    (notes) => (notes['by-hand bank/participant'] = 'no rights'),
  ],
  ['pgBackRest', DATA, `after-restore-${SERVER}`, 'not-done', 'the files are gone', () => world.loseData()],
  ['pgBackRest', DATA, `after-start-${SERVER}`, 'not-done', 'the server stops', () => world.reboot()],
  ['pgBackRest', DATA, `promote-${SERVER}`, 'not-done', 'another server answers', () => world.loseData()],
  ['pgBackRest', DATA, `archive-${SERVER}`, 'not-done', 'archiving is off', () => (world.isArchiving = false)],
  [
    'RDS',
    'start-bank',
    'identity-bank',
    'DatabaseSilent',
    'the instance is gone',
    () => Object.assign(world, { find: async () => {} }),
  ],
  [
    'RDS',
    'start-bank',
    'up-bank',
    'DatabaseSilent',
    'the instance is gone',
    () => Object.assign(world, { find: async () => {} }),
  ],
  ['RDS', DATA, DATA, 'not-done', 'nothing records the restore', (notes) => Reflect.deleteProperty(notes, DATA)],
  ['RDS', 'verify', 'down-bank', 'not-done', 'the node uses its old database', () => world.start('old')],
  [
    'RDS',
    'rename-bank',
    'still-rename-bank',
    'not-done',
    'the instance is gone',
    () => Object.assign(world, { find: async () => {} }),
  ],
  [
    'RDS',
    'rename-bank',
    'still-answers-bank',
    'not-done',
    'the instance is gone',
    () => Object.assign(world, { find: async () => {} }),
  ],
  [
    'RDS',
    'rename-bank',
    'still-answers-bank',
    'not-done',
    'its address does not answer',
    () => (world.isServerUp = false),
  ],
  [
    'RDS',
    'rename-bank',
    'still-answers-bank',
    'unknown',
    'another machine cannot reach it',
    () => {
      runner = 'laptop';
      world.isServerUp = false;
    },
  ],
  ['RDS with new names', DATA, 'old-unused-bank', 'not-done', 'the old copy returns', () => world.start('old')],
  [
    'volume',
    'release-bank-2',
    'still-release-bank-2',
    'not-done',
    'a pod uses the claim',
    () => (world.isServerUp = true),
  ],
])('%s: after %s, %s becomes %s if %s', async (route, last, id, outcome, _, happen) => {
  const { planFile, steps } = await planRoute(route);
  await killAfter(last, { planFile, done: steps.filter(({ action }) => action === 'person').map((step) => step.id) });
  const stored = { ...(await listLastRuns(world.ctx))[0]?.run.notes };
  const notes = openNotes({ notes: stored });
  runner = world.ctx.childEnv['HOME'];
  const read = () => {
    const databaseAccess = createDatabaseAccess({ HOME: runner });
    databaseAccess.keepIn(notes);
    return readGuard(steps, id, { ctx: { ...world.ctx, databaseAccess }, identity: undefined, notes }).then(
      ({ state }) => state,
      ({ name }: Error) => name,
    );
  };
  expect(await read()).toBe('done');
  happen(stored);
  expect(await read()).toBe(outcome);
});

test('a network’s plan is refused if the file of a node has another plan', async () => {
  world = await NetworkWorld.create();
  const planFile = await world.writePlan();
  const file = join(dirname(planFile), JSON.parse(readFileSync(planFile, 'utf8')).restores[0].file);
  writeFileSync(file, JSON.stringify({ ...readPlan(file), set: 'bank/1' }));
  await expect(world.run({ planFile })).rejects.toThrow('is not the plan for');
});

test('a network’s backups stay paused after the comparison, while its nodes are not up', async () => {
  world = await NetworkWorld.create();
  await killAfter('compare');
  expect(await world.isPaused()).toBe(true);
});

test('the wait for deduplication does not end while the participant’s instance cannot be found', async () => {
  world = await RdsWorld.create({ isSplit: true });
  const { steps } = (await world.run({ dryRun: true })).recovery;
  await expect(readNow(steps, 'catch-up-bank')).rejects.toMatchObject({ kind: 'unknown' });
});

test('RDS: a machine that cannot reach the databases says so first, and finishes when a person confirms', async () => {
  world = await RdsWorld.create();
  let attempts = 0;
  const timeOut = () => {
    attempts += 1;
    throw new DatabaseUnavailable('the connection timed out', 'Check the server.');
  };
  Object.assign(world, { connect: timeOut, readFacts: timeOut });
  const { checks = [] } = await world.run({ dryRun: true });
  expect(checks.map(({ id, state }) => `${id} ${state}`)).toEqual([
    'verify done',
    'rds-clients-bank unknown',
    'access-bank-participant unknown',
  ]);
  expect(attempts).toBe(1);
  for (const id of ['compare', 'other-databases', 'answers-bank', 'start-bank', 'moving-bank']) {
    expect((await world.run()).pending).toMatchObject({ state: 'unknown', step: { id } });
    expect((await world.run({ done: [id] })).status).toBe(id === 'moving-bank' ? 'RECOVERED' : 'WAITING');
  }
});

test.each([
  ['dump', { text: 'exporter', mayWrite: false }, 'clients-bank'],
  ['RDS', { text: 'psql', program: 'psql', mayWrite: true }, 'rds-clients-bank'],
])('%s: the client %j is reported before the node is stopped', async (route, client, id) => {
  world = await (route === 'RDS' ? RdsWorld : World).create();
  world.start('old');
  const server = world.connect();
  world.connect = () => ({ ...server, listClients: async () => [{ ...client, ours: false }] });
  const refusal = { name: 'ConditionFailed', message: expect.stringContaining(client.text) };
  for (const dryRun of [true, false]) await expect(world.run({ dryRun })).rejects.toMatchObject(refusal);
  expect(world.running).toBe('old');
  expect((await world.run({ done: [id] })).pending).toMatchObject({ step: { id: 'stop-bank' } });
});

test('a node that has all known additions connects only on a person’s word if more may exist', async () => {
  const { planFile } = await planRoute('DAR');
  writeFileSync(planFile, readFileSync(planFile, 'utf8').replace('"isComplete":true', '"isComplete":false'));
  await world.run({ planFile, done: ['offline-bank'] });
  world.database.hasDar = true;
  expect((await world.run()).pending).toMatchObject({ state: 'unknown', step: { id: 'additions-bank' } });
});

test('RDS: nothing is renamed once the config names another database', async () => {
  world = await RdsWorld.create();
  const file = world.ctx.path('ledgerhold.yaml');
  const edit = () => writeFileSync(file, readFileSync(file, 'utf8').replace('"rds":"db"', '"rds":"other"'));
  await expect(world.run(after(DATA, edit))).rejects.toThrow('the config names other');
});

test('RDS: nothing is renamed under a node that connects at the last moment', async () => {
  world = await RdsWorld.create();
  const onStep: RunRequest['onStep'] = ({ type, step }) =>
    type === 'acting' && step.id === 'rename-bank' && world.start('old');
  await expect(world.run({ onStep })).rejects.toMatchObject({ name: 'TargetInUse' });
});

test('RDS: without a deployment, a node whose connections cannot be seen does not count as stopped', async () => {
  world = await RdsWorld.create({ isByHand: true });
  world.isServerUp = false;
  expect((await world.run()).pending).toMatchObject({ state: 'unknown', step: { id: 'stop-bank' } });
});

test('RDS with new names: the start waits for the node’s settings, and the backups for the config', async () => {
  const rds = (world = await RdsWorld.create({ hasNewNames: true }));
  expect((await rds.run()).pending?.step.id).toBe('endpoints-bank');
  await rds.doByHand('endpoints-bank');
  const { pending } = await rds.run({ done: ['endpoints-bank', 'sources-bank'] });
  expect(pending).toMatchObject({ state: 'not-done', step: { id: 'sources-bank' } });
});

test.each<[string, string, object, () => Promise<string[]>]>([
  ['done', 'its stack retains it', { [STACK_TAG]: 'Data' }, async () => []],
  ['not-done', 'its stack would delete it', { [STACK_TAG]: 'Data' }, async () => ['Db of Data']],
  [
    'unknown',
    'its template cannot be read',
    { [STACK_TAG]: 'Data' },
    () => Promise.reject(new DeploymentUnreadable('denied', 'Allow it.')),
  ],
  ['unknown', 'no tag names its stack', {}, async () => []],
])('RDS with new names: keeping the old database is %s if %s', async (state, _, tags, list) => {
  world = await RdsWorld.create({ hasNewNames: true });
  for (const each of [world.ctx, world.ctx.findConfig() ?? {}]) Object.assign(each, { stack: 'Backup' });
  const { steps } = (await world.run({ dryRun: true })).recovery;
  Object.assign(world, { find: async () => ({ tags }) });
  listDeletableResources.mockImplementation(list);
  expect(
    await readGuard(steps, 'retain-bank', { ctx: world.ctx, identity: undefined, notes: createNotes() }),
  ).toMatchObject({
    state,
  });
});

const AWS = { account: '111111111111', region: 'eu-central-1' };
const readNow = async (steps: readonly Step[], id: string, more = {}) =>
  (await readGuard(steps, id, { ctx: { ...world.ctx, ...more }, identity: undefined, notes: createNotes() })).state;

test.each<[Route, string]>([
  ['RDS', 'stack-bank'],
  ['RDS with new names', 'sources-bank'],
])('%s: %s waits while the stack is being deployed', async (route, id) => {
  const { steps } = await planRoute(route);
  await Promise.resolve(world.doByHand(id));
  for (const [status, state] of Object.entries({ UPDATE_IN_PROGRESS: 'not-done', UPDATE_COMPLETE: 'done' })) {
    readStackConfig.mockResolvedValue({ status, text: world.ctx.configText, deployedAt: new Date(0) });
    expect(await readNow(steps, id, { stack: 'Backup', configFile: world.ctx.path('ledgerhold.yaml') })).toBe(state);
  }
});

test('RDS with new names: a config with the new names does not show that it is deployed', async () => {
  const rds = (world = await RdsWorld.create({ hasNewNames: true }));
  Object.assign(rds.ctx.config, { aws: AWS });
  const { steps } = (await rds.run({ dryRun: true })).recovery;
  await rds.doByHand('sources-bank');
  expect(await readNow(steps, 'sources-bank')).toBe('unknown');
});

describe('a failover', () => {
  let lost: InstanceType<typeof FailoverWorld>;
  let planFile: string;
  beforeEach(async () => {
    world = lost = await FailoverWorld.create();
    planFile = await lost.writePlan();
  });
  const run = (request: Partial<RunRequest> = {}) =>
    lost.run({ planFile, choice: {}, done: ['endpoints', 'additions-bank'], ...request });
  const setStandby = (change: object) => () => Object.assign(lost.standby, change);
  const statement = { by: 'on-call', because: 'it is off' };

  test.each<[string, typeof lost.old, object, string]>([
    ['the old server has a client', 'used', {}, 'is in use by canton'],
    ['the old server refuses only the login', '28P01', {}, 'may still be active'],
    ['the standby still receives', 'ETIMEDOUT', { isReceiving: true }, 'still receives'],
    ['the standby is the old server', 'idle', { server: 'system primary' }, 'the old server itself'],
    ['the standby is another server’s', 'idle', { server: 'other standby' }, 'no copy of the old server'],
  ])('is not planned, whatever a person says, if %s', async (_, old, standby, text) => {
    lost.old = old;
    setStandby(standby)();
    await expect(lost.planFailover({ statement })).rejects.toThrow(text);
  });

  test('from a silent server needs a person’s word', async () => {
    lost.old = 'ETIMEDOUT';
    await expect(lost.planFailover()).rejects.toThrow('behind a cut network');
    expect(await lost.planFailover({ statement })).toMatchObject({ status: 'planned' });
  });

  test.each<[string, string, () => unknown]>([
    ['would-fork', 'the standby is ahead of its sequencer', () => lost.takeSequencerBack()],
    ['not-compared', 'the sequencer cannot be read', () => (lost.sequencerAt = undefined)],
    ['not-compared', 'the standby has more to replay', setStandby({ unreplayed: 1n })],
  ])('gets no plan (%s), and an earlier plan stops no node, if %s', async (status, _, happen) => {
    happen();
    expect(await lost.planFailover()).toMatchObject({ status, file: null, partial: null });
    await expect(run()).rejects.toMatchObject({ name: 'ConditionFailed' });
    expect(lost.acts).toEqual([]);
  });

  test('needs the standby in the config', async () => {
    await lost.useHosts('old');
    await expect(lost.planFailover()).rejects.toThrow('names no standby');
    await expect(lost.planFailover({ lost: ['bank'] })).rejects.toThrow('has no standby for');
    await expect(run()).rejects.toThrow('the config does not have');
  });

  test('is not run with a plan that leaves a node ahead', async () => {
    writeFileSync(planFile, JSON.stringify({ ...readPlan(planFile), ahead: ['other/participant'] }));
    await expect(run()).rejects.toThrow('would fork the network');
  });

  test.each<[string, () => unknown]>([
    ['is in use by canton', () => (lost.old = 'used')],
    ['has changed since the plan', () => (lost.database.at -= 1)],
  ])('promotes nothing if, after the stop, a server %s', async (text, happen) => {
    await expect(run(after('stop-bank', happen))).rejects.toThrow(text);
    expect(lost.acts).toEqual(['stop-bank']);
  });

  test.each<[string, () => unknown]>([
    ['the config asks for two people', () => Object.assign(lost.ctx.config, { restore: { people: 2 } })],
    ['it has no superuser', () => (lost.isSuperuser = false)],
  ])('leaves the promotion to a person if %s', async (_, happen) => {
    happen();
    expect((await run({ done: ['promote'] })).pending?.step).toMatchObject({ id: 'promote', action: 'person' });
    expect(lost.acts).toEqual(['stop-bank']);
  });

  test.each<[string, string, () => unknown]>([
    ['a copy uses the old server', 'is in use', () => (lost.old = 'used')],
    ['the sequencer goes back', 'would fork', () => lost.takeSequencerBack()],
  ])('starts no node if %s', async (_, text, happen) => {
    await expect(run(after('endpoints', happen))).rejects.toThrow(text);
    expect(lost.acts).toEqual(['stop-bank', 'promote']);
  });

  test('does not count as compared before the promotion, or without its standby', async () => {
    const { steps } = (await run({ dryRun: true })).recovery;
    expect(await readNow(steps, 'positions')).toBe('unknown');
    lost.promote();
    expect(await readNow(steps, 'positions')).toBe('done');
    await lost.useHosts('old');
    expect(await readNow(steps, 'positions')).toBe('unknown');
  });

  test('makes backups refuse the old server, and takes one only when the config has the new one', async () => {
    expect((await run({ done: ['endpoints', 'additions-bank', 'sources'] })).pending?.step.id).toBe('sources');
    expect((await buildBackupGuardFromRestoreLog(lost.vault, 'bank')).moves).toMatchObject([
      { replaces: [expect.stringContaining('old.localhost')] },
    ]);
    await lost.useHosts('standby');
    const { status, recovery } = await run();
    expect([status, lost.acts]).toEqual(['RECOVERED', ['stop-bank', 'promote', 'start-bank', 'backup']]);
    writeFileSync(lost.ctx.path('ledgerhold.yaml'), JSON.stringify({ ...JSON.parse(lost.ctx.configText), aws: AWS }));
    expect(await readNow(recovery.steps, 'sources')).toBe('unknown');
  });

  test('that is continued stops the node again before the promotion', async () => {
    await killAfter('stop-bank', { planFile });
    await run();
    expect(lost.acts.slice(0, 3)).toEqual(['stop-bank', 'stop-bank', 'promote']);
  });

  test('has each act guarded', async () => {
    expect(
      listMissingGuards((await run({ dryRun: true })).recovery.steps, {
        promote: 'down-bank may-promote standbys',
        compare: 'down-bank',
        'start-bank': 'old-unused identity-bank positions',
        'moving-bank': 'identity-bank positions up-bank',
        'resume-backups': 'old-unused identity-bank positions up-bank',
      }),
    ).toEqual([]);
  });
});

const READY = 'answers-postgres-bank data-bank-2 identity-bank positions';
const SERVING = `after-restore-${SERVER} after-start-${SERVER}`;

test.each<[Route, Record<string, string>]>([
  [
    'dump',
    {
      [DATA]: 'down-bank answers-postgres-bank',
      compare: 'down-bank data-bank-2',
      'start-bank': `${READY} once-start-bank`,
      'moving-bank': `${READY} up-bank`,
      'resume-backups': `${READY} up-bank`,
    },
  ],
  [
    'DAR',
    {
      'offline-bank': 'down-bank',
      'start-bank': 'down-bank once-start-bank',
      'connect-bank': 'up-bank still-additions-bank',
    },
  ],
  [
    'pgBackRest',
    {
      [`restore-${SERVER}`]: `down-bank after-stop-${SERVER}`,
      [`start-${SERVER}`]: `after-restore-${SERVER}`,
      [`promote-${SERVER}`]: SERVING,
      [`archive-${SERVER}`]: SERVING,
    },
  ],
  ['systemd', { 'catch-up-bank': 'up-bank apps-down-bank event-bank' }],
  ['RDS', { 'rename-bank': 'down-bank', 'start-bank': 'still-rename-bank still-answers-bank' }],
  ['RDS with new names', { 'endpoints-bank': 'old-unused-bank' }],
  ['volume', { 'volumes-bank-2': 'down-bank still-release-bank-2' }],
])('%s: each act is guarded', async (route, wanted) => {
  expect(listMissingGuards((await planRoute(route)).steps, wanted)).toEqual([]);
});
