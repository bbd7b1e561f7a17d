import { beforeEach, describe, expect, test } from '@jest/globals';
import { RESTORED_AT, STOPPED_AT_MS } from '#core/restore/notes/databases.ts';
import { createNotes } from '#core/restore/notes/notes.ts';
import { cannotTell, DONE, notDone, type StepCheck } from '#core/restore/steps.ts';
import type { RunState } from '#features/restore/contracts/recovery.ts';
import type { RecoveredNode } from '#features/restore/deployment/node.ts';
import { DatabaseUnavailable, WrongPassword } from '#io/postgres/errors.ts';
import type { DatabaseClient } from '#io/postgres/servers/clients.ts';
import { mockSource } from '#test/support/restore/replace-exports.ts';

// The node has two databases, and a backup replaces only the participant's.

interface Signs {
  /** By component. A database without an entry is on a lost server. */
  readonly clients: Readonly<Record<string, DatabaseClient[]>>;
  readonly deployment?: StepCheck;
  /** Of the second kind of backup, such as RDS. */
  readonly otherKind?: StepCheck;
  readonly hasChanged?: boolean;
  /** With which the participant's own login fails. */
  readonly failure?: Error;
}
let signs: Signs;

async function listClientsOf(component: string): Promise<DatabaseClient[]> {
  if (component === 'participant' && signs.failure !== undefined) throw signs.failure;
  return signs.clients[component] ?? Promise.reject(new DatabaseUnavailable('connect ECONNREFUSED', 'Run again.'));
}
const parts = ['app', 'participant'].map((component) => ({ component, role: component }));

mockSource('features/shared/databases/database-readers', { openRdsDatabase: undefined });
mockSource('features/shared/databases/rds-database', { findRdsTarget: undefined, toRdsComponent: undefined });
mockSource('features/restore/deployment/control', {
  checkDeploymentDown: async () => signs.deployment,
  defineStopStep: () => ({}),
});
mockSource('features/restore/deployment/node', {
  findSetOf: (_node: unknown, component: string) =>
    component === 'participant' ? { plan: { components: [] } } : undefined,
  listClients: (_ctx: unknown, component: string) => listClientsOf(component),
  openRestoredDatabases: () => parts.map((part) => ({ ...part, listClients: () => listClientsOf(part.component) })),
});
mockSource('features/restore/kinds/kinds', { RESTORE_KINDS: [{}, { checkUnused: async () => signs.otherKind }] });
mockSource('features/restore/shared/sources', {
  resolveSourcesWithSuperuserLogin: async () => new Map(signs.clients['superuser'] && [['participant', 'superuser']]),
});
mockSource('features/restore/survey/changes', {
  assertNoChangesSincePlan: async () => {
    if (signs.hasChanged === true) throw new Error('the node has changed since the plan');
  },
});
mockSource('features/restore/steps/moving', {
  isCantonNode: ({ role }: { readonly role: string }) => role === 'participant',
  noteRestart: (_run: unknown, _node: unknown, seen: StepCheck) => seen,
  checkDeployed: undefined,
  getStartTime: undefined,
  readPositions: undefined,
});
const { buildStopStep, listClientConditions, requireDown, requireNoOtherCopy } = await import(
  '#features/restore/steps/running.ts'
);

const node = {
  name: 'bank',
  protocol: { restore: {} },
  parts,
  sets: [{ plan: {} }],
  prepared: { databases: new Map(parts.map(({ component }) => [component, component])) },
} as unknown as RecoveredNode;

const WRITER = { text: 'canton', mayWrite: true, ours: false };
const CONSOLE = { text: 'psql', program: 'psql', mayWrite: true, ours: false };
const READER = { text: 'exporter', mayWrite: false, ours: false };
const OURS = { text: 'ledgerhold', mayWrite: false, ours: true };
const IDLE = { app: [], participant: [] };

let run: RunState;
beforeEach(() => {
  run = { ctx: {}, notes: createNotes() } as RunState;
});

const checkStop = async (): Promise<string | undefined> => (await buildStopStep(node).check?.(run))?.state;

describe('a node that is to be stopped', () => {
  test.each<[string, Signs, StepCheck['state'], StepCheck['state']]>([
    ['no sign', { clients: IDLE, deployment: DONE }, 'done', 'done'],
    ['a lost server', { clients: {} }, 'done', 'done'],
    ['a writer on its first database', { clients: { ...IDLE, app: [READER, WRITER] } }, 'not-done', 'not-done'],
    ['a writer besides a lost server', { clients: { participant: [WRITER] } }, 'not-done', 'not-done'],
    ['a writer that its deployment lacks', { clients: { app: [WRITER] }, deployment: DONE }, 'not-done', 'not-done'],
    ['an SQL console', { clients: { app: [CONSOLE] } }, 'not-done', 'done'],
    ['a running backup', { clients: { app: [OURS] } }, 'not-done', 'done'],
    ['a reader on a replaced database', { clients: { participant: [READER] } }, 'not-done', 'done'],
    ['a reader on another database', { clients: { app: [READER] } }, 'done', 'done'],
    ['a service that runs', { clients: IDLE, deployment: notDone(), otherKind: cannotTell() }, 'not-done', 'not-done'],
    ['a deployment that cannot be read', { clients: IDLE, deployment: cannotTell() }, 'unknown', 'unknown'],
    ['a writer in RDS', { clients: IDLE, deployment: DONE, otherKind: notDone() }, 'not-done', 'not-done'],
    ['a database in RDS that cannot be read', { clients: IDLE, otherKind: cannotTell() }, 'unknown', 'unknown'],
  ])('and has %s', async (_case, given, ofStop, ofLaterSteps) => {
    signs = given;
    run.notes.set(STOPPED_AT_MS, 'bank', 1);

    expect([await checkStop(), (await requireDown(node).read(run)).state]).toEqual([ofStop, ofLaterSteps]);
    expect(run.notes.has(STOPPED_AT_MS, 'bank')).toBe(ofStop !== 'not-done');
  });

  test('must not have changed since the plan, until its databases are restored', async () => {
    signs = { clients: IDLE, hasChanged: true };
    await expect(checkStop()).rejects.toThrow('changed since the plan');

    signs = { clients: { participant: [CONSOLE] }, hasChanged: true };
    run.notes.set(RESTORED_AT, new Date(0));
    expect(await checkStop()).toBe('done');
  });

  test.each([
    [[WRITER, OURS], [], 'done'],
    [[WRITER, READER], [], 'not-done'],
    [[CONSOLE], [], 'not-done'],
    [[CONSOLE], ['clients-bank'], 'done'],
  ])('is not stopped while clients remain that its stop would not end (%#)', async (participant, done, state) => {
    signs = { clients: { app: [READER], participant } };

    expect(await listClientConditions(node)[0]?.read({ ...run, done })).toMatchObject({ state });
  });
});

test.each<[Signs, string[], StepCheck['state']]>([
  [{ clients: { participant: [READER, WRITER] }, deployment: DONE }, [], 'not-done'],
  [{ clients: { participant: [WRITER] }, deployment: DONE }, ['start-bank'], 'done'],
  [{ clients: { participant: [WRITER] }, deployment: notDone() }, [], 'done'],
  [{ clients: { participant: [WRITER] }, deployment: cannotTell() }, [], 'unknown'],
  [{ clients: { participant: [WRITER] } }, [], 'done'],
  [{ clients: { app: [WRITER], participant: [CONSOLE] }, deployment: DONE }, [], 'done'],
  [{ clients: {}, deployment: DONE }, [], 'done'],
])(
  'a second copy runs only if the node’s database is in use while its deployment is down (%#)',
  async (given, done, state) => {
    signs = given;

    expect(await requireNoOtherCopy(node, 'start-bank').read({ ...run, done })).toMatchObject({ state });
  },
);

describe('a login that fails', () => {
  const writer = { text: 'canton', mayWrite: true, ours: false };
  const full = new DatabaseUnavailable('sorry, too many clients already', 'Wait.');
  const wrong = new WrongPassword('password authentication failed', 'Correct it.');
  const createRun = (ctx = {}) => ({ ctx, notes: createNotes() }) as unknown as RunState;

  test.each([full, wrong])('is no sign that the node is down: $message', async (failure) => {
    signs = { clients: {}, deployment: DONE, failure };
    await expect(requireDown(node).read(createRun())).rejects.toBe(failure);
    await expect(requireNoOtherCopy(node, 'start-bank').read(createRun())).rejects.toBe(failure);
  });

  test('shows that a server which is still starting has no clients', async () => {
    signs = { clients: {}, failure: new DatabaseUnavailable('the database system is starting up', 'Wait.') };
    expect(await requireDown(node).read(createRun())).toEqual(DONE);
  });

  test('is repeated as the superuser, because a new server lacks the node’s role', async () => {
    signs = { clients: { superuser: [writer] }, failure: wrong };
    expect(await requireDown(node).read(createRun())).toEqual(notDone('its databases are in use by canton'));
  });
});

test('the workflow does not take a node without connections for stopped if it cannot ask its deployment', async () => {
  signs = { clients: {} };
  const check = (unaskedNodes: string[]) =>
    buildStopStep(node).check?.({ ctx: { invocation: { unaskedNodes } }, notes: createNotes() } as unknown as RunState);
  expect(await check(['bank'])).toMatchObject({ state: 'unknown' });
  expect(await check(['other'])).toEqual(DONE);
});
