import { describe, expect, test } from '@jest/globals';
import { type DatabaseUsers, type Ingestion, ProbeRefused } from '#core/aws/probe.ts';
import type { DatabasePlan } from '#core/restore/database-plan.ts';
import { listRestoredParts } from '#core/restore/network-plan.ts';
import { COMPARED_IDENTITY } from '#core/restore/notes/databases.ts';
import { openNotes } from '#core/restore/notes/notes.ts';
import { assessOutcome } from '#core/restore/outcome.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import type { Run, StepSource } from '#features/restore/contracts/recovery.ts';
import type { RecoveredNode } from '#features/restore/deployment/node.ts';
import { MemoryVault } from '#test/fakes/memory-vault.ts';
import { replaceExports } from '#test/support/restore/replace-exports.ts';

/** A database in RDS, as its probe shows it. Without `offset`, it does not answer. */
interface Database extends Ingestion {
  offset?: number | undefined;
  prunedUpTo?: number;
  users?: DatabaseUsers;
  hasOldProbe?: boolean;
}

let databases: Record<string, Database>;
let newestFacts: Record<string, string> | undefined;

/** The servers on which a database was created. */
const created: string[] = [];

// The login has no permission to write.
await replaceExports('io/postgres/sessions/session', {
  openSession: async () => ({ queryRows: async () => [], [Symbol.asyncDispose]: async () => {} }),
});
await replaceExports('io/postgres/servers/database-server', {
  withDatabaseServer: ({ url }: { url: string }, _tools: unknown, work: (server: object) => unknown) =>
    work({ queryOwnership: async () => undefined, create: async () => created.push(new URL(url).hostname) }),
});
await replaceExports('features/shared/databases/database-readers', {
  openDatabase: (_ctx: unknown, _node: unknown, component: string) => {
    const database = databases[component] ?? {};
    const answer = async <T>(value: T, isRefused = database.offset === undefined) =>
      isRefused ? Promise.reject(new ProbeRefused('no answer', 'Deploy.')) : value;
    return {
      readPositions: () => answer(database),
      readIngestion: () => answer(database, database.hasOldProbe),
      readUsers: () => answer(database.users),
    };
  },
});
await replaceExports('vault/sets/newest', {
  findNewestManifest: async () => newestFacts && { facts: newestFacts, components: [] },
});
const { buildSpliceNeeds } = await import('#ledgers/canton/restore/splice.ts');
const { buildCantonNeeds } = await import('#ledgers/canton/restore/needs.ts');
const { buildComposeOfflineStart } = await import('#ledgers/canton/restore/splice-offline.ts');
const { buildStartSteps } = await import('#ledgers/canton/restore/steps/start.ts');

const HOUR_MS = 3_600_000;
const SEALED_AT = '2026-11-01T00:00:00Z';
const NAMESPACE = `1220${'a'.repeat(64)}`;
const PRUNES = { 'participant.pruningSeconds': '172800', 'participant.historyEnd': '20' };
const SCHEDULE = {
  schema: 'participant',
  cron: '0 /10 * * * ?',
  maxDurationSeconds: 300,
  retentionSeconds: 172_800,
  isInternalOnly: false,
};

const readFakePosition = (role: string, { offset, prunedUpTo }: Database) => ({
  status: 'known',
  counters: [{ name: role === 'participant' ? 'ledger-end' : 'ingested-offset', value: String(offset) }],
  servesFrom: prunedUpTo === undefined ? [] : [{ value: String(prunedUpTo) }],
});

interface Setup {
  readonly app?: Database;
  readonly participant?: Database;
  readonly ageHours?: number;
  readonly facts?: Record<string, string>;
  /** Those of the node's newest backup. */
  readonly newestFacts?: Record<string, string>;
  readonly protocol?: 'splice' | 'canton';
  readonly node?: object;
}

/** A node in RDS whose databases are restored, and whose positions are compared. */
async function restore({ ageHours = 1, facts = PRUNES, protocol = 'splice', ...setup }: Setup = {}) {
  const app: Database = { offset: 10, ...setup.app };
  const participant: Database = { offset: 20, schedule: SCHEDULE, ...setup.participant };
  databases = { app, participant };
  newestFacts = setup.newestFacts;

  const parts = [
    { component: 'app', role: protocol === 'splice' ? 'validator-app' : 'app' },
    { component: 'participant', role: 'participant' },
  ];
  const plan = { node: 'bank', set: 'bank/1', components: parts.map((part) => ({ ...part, target: {} })) };
  const node = {
    name: 'bank',
    protocol: { name: protocol, positions: { read: readFakePosition } },
    parts,
    sets: [{ plan, manifest: { facts, components: [], sealedAt: SEALED_AT } }],
    config: {
      components: Object.fromEntries(parts.map(({ component, role }) => [component, { role, positions: {} }])),
      identities: { url: 'https://wallet.example.com/api/validator' },
    },
    prepared: {},
    deployment: {},
    ...setup.node,
  } as unknown as RecoveredNode;

  const clock = { at: Date.parse(SEALED_AT) + ageHours * HOUR_MS, now: () => new Date(clock.at) };
  const warnings: string[] = [];
  const report = ({ message }: { message: string }) => warnings.push(message);
  const ctx = {
    clock,
    report,
    findConfig: () => undefined,
    formatCommand: (argv: string[]) => `ledgerhold ${argv.join(' ')}`,
  };
  const record = { steps: [], notes: {} };
  const run = { ctx, notes: openNotes(record) } as unknown as Run;
  run.notes.set(COMPARED_IDENTITY, 'bank/participant', `PAR::bank::${NAMESPACE}`);

  const build = protocol === 'splice' ? buildSpliceNeeds : buildCantonNeeds;
  const needs = await build({ ctx, vault: new MemoryVault() } as unknown as StepSource, node, {
    ...plan,
    parts: listRestoredParts(plan as unknown as RestorePlan),
  } as unknown as DatabasePlan);
  const steps = [...needs.beforeStart, ...needs.readiness];
  await needs.noteRestored(run);

  return {
    app,
    participant,
    clock,
    warnings,
    needs,
    steps,
    run,
    record,
    check: async (id: string) => steps.find((step) => step.id === `${id}-bank`)?.check?.(run),
    getTimeLimit: (id: string) => steps.find((step) => step.id === `${id}-bank`)?.timeLimit,
    listNotices: async (code: string) => (await needs.listFindings(run)).notices.filter((each) => each.code === code),
    getOutcome: () => assessOutcome([], record).outcome,
  };
}

const DONE = { state: 'done' };

describe('whether the app reads the ledger', () => {
  test('the wait ends as soon as its offset has moved', async () => {
    const { app, check, getOutcome } = await restore();
    expect(await check('reads')).toMatchObject({ state: 'not-done', detail: 'app is still at offset 10' });
    app.offset = 11;
    expect(await check('reads')).toEqual(DONE);
    expect(getOutcome()).toBe('observed');
  });

  test.each([
    ['is at the ledger end', { offset: 10 }],
    ['has read the newest transaction', { offset: 20, newestTransaction: '10' }],
  ])('an app that %s is not waited for', async (_, participant) => {
    const { check, getOutcome, warnings } = await restore({ participant });
    expect([await check('reads'), getOutcome(), warnings]).toEqual([DONE, 'observed', []]);
  });

  test.each([{}, { hasOldProbe: true }])(
    'after a minute, the run continues and names the offset: %j',
    async (probe) => {
      const { check, run, getTimeLimit, getOutcome, warnings, listNotices } = await restore({ participant: probe });
      expect(await check('reads')).toEqual({ state: 'not-done', detail: 'app is still at offset 10' });
      expect(getTimeLimit('reads')).toMatchObject({ seconds: 60, onTimeout: 'continue' });
      await getTimeLimit('reads')?.noteTimeout?.(run);

      expect(getOutcome()).toBe('confirmed');
      expect(warnings).toEqual([expect.stringContaining('stayed at offset 10, and its participant is at 20')]);
      expect(await listNotices('APP_NOT_READING')).toMatchObject([{ component: 'app', offset: '10' }]);
    },
  );

  test('an app whose database does not answer is listed as unchecked at once', async () => {
    const { check, getOutcome, listNotices } = await restore({ app: { offset: undefined } });
    expect([await check('reads'), getOutcome()]).toEqual([DONE, 'confirmed']);
    expect(await listNotices('APP_NOT_CHECKED')).toHaveLength(1);
  });

  test('a run that noted no offset before the start counts from its first look', async () => {
    const { app, check, record } = await restore();
    Reflect.deleteProperty(record.notes, 'app offset bank/app');
    app.offset = 12;
    expect(await check('reads')).toMatchObject({ state: 'not-done' });
    app.offset = 13;
    expect(await check('reads')).toEqual(DONE);
  });
});

describe('the participant’s pruning window', () => {
  const OLD = { ageHours: 120 };

  test.each([
    ['within the window', { ageHours: 47 }, []],
    ['that the window may pass during the restore', { ageHours: 47.6 }, ['PRUNING_WINDOW_PASSED']],
    ['from before the window', OLD, ['PRUNING_WINDOW_PASSED']],
    ['of a participant without a schedule', { ...OLD, facts: { 'participant.historyEnd': '20' } }, []],
    ['that has not recorded the window', { ...OLD, facts: {} }, ['PRUNING_NOT_CHECKED']],
  ])('a backup %s has the notices %j', async (_, setup, codes) => {
    const { needs } = await restore(setup);
    expect(needs.notices.map(({ code }) => code).filter((code) => code.startsWith('PRUNING'))).toEqual(codes);
    expect(needs.beforeStart.length > 0).toBe(codes.some((code) => code === 'PRUNING_WINDOW_PASSED'));
  });

  test('in RDS, a person deletes the schedule and Splice’s setting, and gets the task to put it back', async () => {
    const { app, participant, steps, check, listNotices } = await restore(OLD);
    expect(steps.filter(({ id }) => id.includes('pruning')).map(({ action }) => action)).toEqual(['person', 'person']);
    expect((await check('suspend-pruning'))?.detail).toContain('DELETE FROM participant.par_pruning_schedules');
    participant.schedule = null;
    expect(await check('suspend-pruning')).toEqual(DONE);
    expect(await check('pruning-setting')).toMatchObject({ state: 'unknown' });

    Object.assign(participant, { offset: 50 });
    Object.assign(app, { offset: 19 });
    expect(await check('apps-caught-up')).toMatchObject({ state: 'not-done', detail: 'app is at offset 19, of 20' });
    app.offset = 20;
    expect(await check('apps-caught-up')).toEqual(DONE);
    expect(await listNotices('PRUNING_SUSPENDED')).toMatchObject([
      { message: expect.stringMatching(/have caught up.*put participantPruningSchedule back.*retention 172800s/) },
    ]);
  });

  test.each([
    ['no app is behind', { app: { offset: 20 } }],
    [
      'only a store that is out of use is behind',
      { app: { offset: 20, storeOffsets: ['2', '20'] }, participant: { prunedUpTo: 5 } },
    ],
    ['the restored participant has no schedule', { participant: { schedule: null } }],
  ])('nothing is suspended if %s', async (_, setup) => {
    const { check, listNotices } = await restore({ ...OLD, ...setup });
    for (const id of ['suspend-pruning', 'pruning-setting', 'apps-caught-up']) expect(await check(id)).toEqual(DONE);
    expect(await listNotices('PRUNING_SUSPENDED')).toEqual([]);
  });

  test.each([
    ['one of the app’s stores is behind', { app: { offset: 20, storeOffsets: ['15', '20'] } }, 'not-done'],
    ['the offsets of the app’s stores cannot be read', { app: { offset: 20, hasOldProbe: true } }, 'not-done'],
    ['the app does not answer', { app: { offset: undefined } }, 'not-done'],
    ['the probe cannot read the schedule', { participant: { hasOldProbe: true } }, 'unknown'],
  ])('the run does not start the node if %s', async (_, setup, state) => {
    const { check } = await restore({ ...OLD, ...setup });
    expect(await check('suspend-pruning')).toMatchObject({ state });
  });

  test('if the app stops advancing, the wait ends, and the task names the offset and the schedule', async () => {
    const { participant, getTimeLimit, check, listNotices } = await restore({ ...OLD, protocol: 'canton' });
    participant.schedule = null;
    expect(await check('apps-caught-up')).toMatchObject({ state: 'not-done', progress: 'app is at offset 10' });
    expect(getTimeLimit('apps-caught-up')).toMatchObject({ seconds: 150, onTimeout: 'continue' });

    expect((await listNotices('PRUNING_SUSPENDED'))[0]?.message).toMatch(
      /stays suspended.*offset 20, run pruning.set_participant_schedule\("0 \/10 \* \* \* \?", 300.seconds, 172800.seconds\)/,
    );
  });

  test.each([
    ['a longer window', { ...PRUNES, 'participant.pruningSeconds': '2592000' }, SCHEDULE],
    ['no schedule', { 'participant.historyEnd': '20' }, null],
  ])('the window that Splice’s app sets today counts for a backup with %s', async (_, facts, schedule) => {
    const setup = { ...OLD, facts, newestFacts: PRUNES, participant: { schedule } };
    expect((await restore({ ...setup, protocol: 'canton' })).needs.beforeStart).toEqual([]);

    const { participant, check, listNotices } = await restore(setup);
    participant.schedule = null;
    expect(await check('pruning-setting')).toMatchObject({ state: 'unknown' });
    expect((await listNotices('PRUNING_SUSPENDED'))[0]?.message).toContain('put participantPruningSchedule back');
  });

  test('with a login that cannot write, the suspension is left to a person', async () => {
    const config = { components: { app: { postgres: {} }, participant: { postgres: {} } } };
    const prepared = { node: config, databases: new Map([['participant', { url: 'postgres://monitor@db/ledger' }]]) };
    const { needs, run } = await restore({ ...OLD, protocol: 'canton', node: { config, prepared } });

    const [condition] = needs.beforeStart[0]?.requires ?? [];
    expect([condition?.leavesToPerson, (await condition?.read(run))?.state]).toEqual([true, 'not-done']);
  });

  test('a schedule that cannot be read after the start is not called suspended', async () => {
    const { participant, check, listNotices } = await restore(OLD);
    participant.hasOldProbe = true;
    expect((await check('apps-caught-up'))?.detail).toContain('may have a pruning schedule');
    expect((await listNotices('PRUNING_SUSPENDED'))[0]?.message).toContain('may have a pruning schedule');
  });

  test('the wait says so if the app has set the schedule again', async () => {
    const { check } = await restore(OLD);
    expect((await check('apps-caught-up'))?.detail).toContain('pruning.clear_schedule()');
  });
});

test.each([
  ['splice', {}, true],
  ['splice', { control: { split: {} } }, true],
  ['splice', { parts: [{ component: 'app', role: 'validator-app' }] }, false],
  ['canton', {}, true],
  ['canton', { control: { split: {} } }, false],
] as const)('the plan of a %s node with %j warns of repeated payments: %s', async (protocol, node, warns) => {
  const { needs } = await restore({ protocol, node });
  expect(needs.notices.some(({ code }) => code === 'DUPLICATE_PAYMENTS')).toBe(warns);
});

test.each([
  ['splice', ['participant-pg']],
  ['splice-sv', ['app-pg', 'participant-pg']],
])('on Kubernetes, a %s node gets the charts’ database on %j', async (name, servers) => {
  const roles = ['app', 'participant'];
  const config = { components: Object.fromEntries(roles.map((role) => [role, { postgres: {} }])) };
  const node = {
    protocol: { name, positions: { read: readFakePosition } },
    parts: roles.map((role) => ({ component: role, role })),
    config,
    prepared: { node: config, databases: new Map(roles.map((role) => [role, { url: `postgres://u@${role}-pg/db` }])) },
    deployment: { kubernetes: {} },
  };
  const { needs, run } = await restore({ node });
  created.length = 0;

  for (const { action } of needs.databases) if (typeof action === 'function') await action(run);
  expect(created).toEqual(servers);
});

describe('wallet users whom the restored participant lacks', () => {
  const toWallet = (user: string, hint = user) => ({ user, party: `${hint}::${NAMESPACE}` });
  const WALLETS = [toWallet('administrator', 'acme-1'), toWallet('bob'), toWallet('carol', 'treasury')];

  async function findUsers(users: DatabaseUsers, app: Database = { offset: 20, users: { walletParties: WALLETS } }) {
    const { check, needs, run } = await restore({ app, participant: { users } });
    await check('reads');
    const { wallets = [], notices } = await needs.listFindings(run);
    return { wallets, codes: notices.map(({ code }) => code), text: notices.map(({ message }) => message).join('\n') };
  }

  test('each gets the call for their party, and only those whose name gives it may register', async () => {
    const { wallets, codes, text } = await findUsers({ ledger: ['administrator'] });
    expect(wallets).toMatchObject([
      { ...toWallet('carol', 'treasury'), mayRegister: false },
      { ...toWallet('bob'), mayRegister: true },
    ]);
    expect(text).toContain(
      `carol has the party treasury::${NAMESPACE}, and must not register: \`${wallets[0]?.command}\``,
    );
    expect(text).toMatch(/own token: bob\. .*v0\/register/);
    expect(codes).not.toContain('WALLET_PARTY_UNKNOWN');
  });

  test('one who has already registered with another party must be deleted first', async () => {
    const ledger = WALLETS.map(({ user }) => user);
    const { wallets, text } = await findUsers({ ledger, primaryParties: [toWallet('bob'), toWallet('carol')] });
    expect(wallets).toMatchObject([{ user: 'carol', wrongParty: `carol::${NAMESPACE}` }]);
    expect(text).toContain('ledger_api.users.delete("carol")');
  });

  test.each([
    ['the probe gives no parties', { offset: 20, users: { wallets: ['carol'] } }],
    ['the app has not caught up', { offset: 10, users: { walletParties: [] } }],
  ])('nobody is told to register if %s', async (_, app) => {
    const { codes, text } = await findUsers({ ledger: [] }, app);
    expect(codes).toEqual(['WALLET_PARTY_UNKNOWN']);
    expect(text).not.toContain('v0/register');
  });

  test('without the participant’s users, those whom registering would harm are listed', async () => {
    const { wallets, codes } = await findUsers({});
    expect(wallets.map(({ user }) => user)).toEqual(['administrator', 'carol']);
    expect(codes).toContain('WALLET_PARTY_UNKNOWN');
  });
});

describe('a Compose validator that lacks a DAR', () => {
  function listSteps(start: string, packages: string[]) {
    const parts = ['validator-app', 'participant'].map((role) => ({ component: role, role }));
    const plan = { components: parts, changes: { participant: { packages, isComplete: false } } };
    const node = {
      name: 'bank',
      protocol: { restore: {} },
      parts,
      sets: [{ plan, manifest: { facts: {} } }],
      deployment: { compose: { dir: '/splice', start } },
      composeEnvironment: { IMAGE_TAG: '0.7.4' },
    } as unknown as RecoveredNode;
    return buildStartSteps(node, [node], [], buildComposeOfflineStart(node));
  }

  test.each([
    ['./start.sh -a', ['abc'], ['start-nodes-bank', 'additions-bank', 'start-bank'], '-f compose.yaml'],
    ['./start.sh', [], ['additions-bank', 'start-bank'], '-f compose.yaml -f compose-disable-auth.yaml'],
  ])('with `%s` and the known DARs %j, Compose starts its participant unconnected', (start, packages, ids, files) => {
    const steps = listSteps(start, packages);
    expect(steps.map(({ id }) => id)).toEqual(ids);
    expect(steps[0]?.directions?.[0]?.run).toContain(
      `connect-to-synchronizers-on-startup=false"]}}}' | IMAGE_TAG=0.7.4 docker compose ${files} -f - up -d participant)`,
    );
  });

  test('with its own call of Compose, the operator sets and removes the setting', () => {
    expect(listSteps('docker compose up -d', ['abc']).map(({ id }) => id)).toContain('offline-bank');
  });
});
