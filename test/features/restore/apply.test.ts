import { writeFileSync } from 'node:fs';
import { beforeEach, describe, expect, jest, test } from '@jest/globals';
import { toInstant } from '#core/names.ts';
import type { NetworkPlan } from '#core/restore/network-plan.ts';
import type { RestorePlan } from '#core/restore/plan.ts';
import type { ApplyRequest } from '#features/restore/contracts/target.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { LoginRefused } from '#io/postgres/errors.ts';
import { getTakeoverKey } from '#vault/layout/layout.ts';
import {
  apply,
  BACKED_UP,
  backUp,
  type Content,
  ctx,
  inRds,
  LATER,
  lab,
  planRoute,
  prepareReplacements,
  type Route,
  toContent,
} from '../../support/restore/apply-lab.ts';

const { applyRestore, assertChoiceMatchesPlan } = await import('#features/restore/apply/apply.ts');
const { unblockBackupsIfRestoreComplete } = await import('#features/restore/records/markers.ts');
const { dropNamedLeftoverDatabases } = await import('#features/restore/apply/remove.ts');
const { prepareSetJob } = await import('#features/restore/apply/set-job.ts');
const { assertNoForeignDatabases } = await import('#features/restore/kinds/dump/load/other-node.ts');
const { replaceClaims } = await import('#features/restore/kinds/volume/replace-claims.ts');
const { restoreIntoNode } = await import('#features/restore/kinds/node/running-node.ts');
const { appendSignedBackupGuardEntry } = await import('#features/restore/records/entries.ts');
const { verifyPlannedSet } = await import('#features/restore/shared/planned-set.ts');
const { assertRestoredPositions } = await import('#features/restore/shared/reading.ts');
const { recordTakeover } = await import('#vault/records/takeovers.ts');
const { VOLUME_CLAIM } = await import('#io/volumes/snapshot.ts');
const { addAdoptionMark, readAdoptionMarks } = await import('#vault/sets/adoptions.ts');
const { buildBackupGuardFromRestoreLog, readRestoreLog } = await import('#vault/sets/backup-guard.ts');

type Request = Partial<ApplyRequest>;
type Case = [event: string, error: string, happen: () => unknown];

const STAGING = 'participant_bank-1';
const KEPT = 'participant_before_bank-1';
const UNFENCED = { fenced: undefined };
const DRY = { dryRun: true };
const UNDO = { undo: true };

let plan: RestorePlan;
beforeEach(() => {
  plan = planRoute('dump');
});

const readWorld = () => JSON.stringify([lab.server.databases, [...lab.instances.keys()], lab.isClaimReplaced]);
const readHeights = () => ['app', 'participant'].map((name) => lab.server.find(name)?.content?.height);
const readGuard = (node = 'bank') => buildBackupGuardFromRestoreLog(lab.vault, node);
const isPaused = async (node?: string) => (await readGuard(node)).unfinished !== undefined;
const setServer = (change: Partial<typeof lab.server>) => () => Object.assign(lab.server, change);
const fill = (name: string, content: Content) => () => lab.server.change(name, { content });
const editTargets = (change: object) => () =>
  plan.components.forEach(({ target }) => void Object.assign(target, change));
const toOutcome = (work: Promise<unknown>): Promise<string> => work.then(() => 'no refusal', String);

/** `error`: its name, or a part of its message. */
async function expectRefused(error: string, request: Request = {}): Promise<void> {
  const before = readWorld();
  expect(await toOutcome(apply(plan, request))).toContain(error);
  expect(readWorld()).toBe(before);
}

const NEWER: Case = ['the node was backed up since the plan', 'a newer state exists', () => backUp()];
const OLD: Case = ['the backup has become too old', 'NoSafeSet', () => (lab.now += 400 * 86_400_000)];
const EDITED: Case = [
  'the plan names another manifest',
  'has changed',
  () => (plan.manifest = sha256(new Uint8Array())),
];
const FORK: Case = [
  'another node is ahead',
  'NetworkWouldFork',
  () => lab.conflicts.push({ isCertain: true, text: '' }),
];
const MOVED: Case = ['the config has another server', 'PlanOutdated', editTargets({ server: '127.0.0.1:2' })];
const IN_USE: Case = ['the node is connected', 'TargetInUse', setServer({ inUse: 'participant' })];
const LOCKED: Case = ['another restore runs', 'RestoreRunning', setServer({ isLocked: true })];
const FRESH = toContent('participant', 0, 'bank::2');

const prepareOptions = async () => (await prepareSetJob(ctx, plan, { plan, planFile: '' })).options;
const ENTRY = { tag: 'vector', sql: '', owner: 'u', schema: '' };
const NEEDS_EXTENSION = [
  { ...ENTRY, id: 1, kind: 'EXTENSION', needs: [] },
  { ...ENTRY, id: 2, kind: 'TABLE DATA', section: 'rows', needs: [1] },
];

const ALSO_IN_A_DRY_RUN: Record<Exclude<Route, 'file'>, Case[]> = {
  dump: [
    FORK,
    MOVED,
    ['the plan is for another network', 'is for network', () => Object.assign(plan, { network: 'other' })],
    ['the user does not own the database', 'NotTheOwner', setServer({ asOwner: false })],
    ['the user may create no database', 'CREATEDB', setServer({ mayCreateDatabases: false })],
    ['rows need an extension that is not installed', 'NotReadyToRestore', () => (lab.entries = NEEDS_EXTENSION)],
    [
      'the app reads from another node',
      'ForeignDatabase',
      fill('app', { ...toContent('app', 1), readsFrom: ['other::1'] }),
    ],
    ['the disk is full', 'disk space', setServer({ freeBytes: 1 })],
    [
      'the new database would refuse the login',
      'permission to connect',
      () => (lab.loginError = new LoginRefused('no entry', 'Add one.')),
    ],
    ['the database is another node’s', 'ForeignDatabase', fill('participant', toContent('participant', 1, 'other::2'))],
    ['the database is a sequencer’s', 'that of a sequencer', fill('participant', toContent('sequencer', 1))],
    ['the database has a new key', 'FreshIdentity', fill('participant', FRESH)],
    [
      'the database is that of a node of the same name',
      'in the backups of twin',
      () => backUp('twin', FRESH.identity).then(fill('participant', FRESH)),
    ],
  ],
  volume: [FORK, MOVED],
  RDS: [FORK, ['a snapshot is gone', 'SnapshotGone', () => (lab.hasSnapshots = false)]],
  node: [],
};

describe.each(['dump', 'volume', 'RDS', 'node'] as const)('a restore (%s)', (route) => {
  beforeEach(() => {
    plan = planRoute(route);
  });

  test.each([NEWER, OLD, EDITED, ...ALSO_IN_A_DRY_RUN[route]])(
    'and its dry run refuse if %s',
    async (_, error, happen) => {
      await happen();
      await expectRefused(error, DRY);
      await expectRefused(error);
    },
  );

  test('changes nothing in a dry run, or unless a person confirms that the node is stopped', async () => {
    const before = [readWorld(), lab.vault.objects.size];
    expect(await apply(plan, DRY)).toMatchObject({ status: 'previewed' });
    expect([readWorld(), lab.vault.objects.size]).toEqual(before);
    await expectRefused('FenceMissing', UNFENCED);
  });
});

const takeAllNames = () => Array.from({ length: 20 }, (_, at) => lab.server.add(at === 0 ? KEPT : `${KEPT}.${at + 1}`));

test.each<[Route, ...Case]>([
  ['dump', ...IN_USE],
  ['volume', 'its app is connected', 'TargetInUse', setServer({ inUse: 'app' })],
  ['RDS', ...IN_USE],
  ['dump', ...LOCKED],
  ['dump', 'no name is free for the old database', 'DatabaseNameTaken', takeAllNames],
  ['dump', 'nobody has approved it', 'ApprovalMissing', () => Object.assign(ctx.config, { restore: { people: 2 } })],
  ['volume', 'the volume is still the old one', 'VolumeNotBack', fill('participant', toContent('participant', LATER))],
  ['node', 'the node takes no such part', 'does not accept', () => {}],
  ['file', 'the plan has no database', 'restores no database', () => {}],
])('a restore (%s) changes nothing if %s', async (route, _, error, happen) => {
  plan = planRoute(route);
  await happen();
  await expectRefused(error);
});

test('a restore refuses options that it would ignore, and needs the config', async () => {
  await expectRefused('--to is for', { chain: { datadir: 'elsewhere' } });
  expect(() => assertChoiceMatchesPlan(plan, { only: 'app', set: undefined, node: undefined })).toThrow('--only');
  const alone = applyRestore({ ...ctx, findConfig: () => undefined }, { plan, planFile: '', fenced: {} });
  expect(await toOutcome(alone)).toContain('ConfigMissing');
  plan = planRoute('volume');
  await expectRefused('only a person can undo', UNDO);
});

test.each(['dump', 'RDS'] as const)(
  'a finished restore (%s) can be repeated after the network has moved on',
  async (route) => {
    plan = planRoute(route);
    await apply(plan);
    FORK[2]();
    expect([await apply(plan, DRY), await apply(plan)]).toMatchObject([
      { status: 'previewed' },
      { status: 'restored' },
    ]);
  },
);

describe('a restore of dumps', () => {
  test('keeps the old databases, and somebody’s database that has its staging name', async () => {
    lab.server.add(STAGING, FRESH);
    await apply(plan);
    expect(readHeights()).toEqual([BACKED_UP, BACKED_UP]);
    expect([KEPT, STAGING].map((name) => lab.server.find(name)?.content?.height)).toEqual([LATER, 0]);
  });

  test.each<Case>([
    ['the node writes and leaves', 'changed 1 row', setServer({ changedRows: 1 })],
    ['a reader connects', 'TargetInUse', setServer({ inUse: 'participant', mayWrite: false })],
    ['somebody connects to the copy', 'TargetInUse', setServer({ inUse: STAGING })],
    [
      'the node is seen only once',
      'TargetInUse',
      () => {
        const clients = [{ text: 'canton', mayWrite: true, ours: false }];
        lab.server.listClients = async () => clients.splice(0);
      },
    ],
    ['the copy gets another position', 'RestoredDiffers', fill(STAGING, toContent('participant', 6))],
    ['the copy gets other tables', 'it is no participant', fill(STAGING, toContent('app', BACKED_UP))],
    [
      'the server loses the last commit',
      'lost the end of the load',
      () => lab.server.comment(STAGING, String(lab.server.find(STAGING)?.comment).replace('loaded', 'restoring')),
    ],
  ])('replaces no database if, during the load, %s', async (_, error, happen) => {
    lab.onLoaded = (name) => name === STAGING && happen();
    expect(await toOutcome(apply(plan))).toContain(error);
    expect(readHeights()).toEqual([LATER, LATER]);
    lab.onLoaded = () => {};
    lab.server.inUse = '';
    await apply(plan);
    expect(readHeights()).toEqual([BACKED_UP, BACKED_UP]);
  });

  test('can tell another node’s database before the node is stopped', async () => {
    fill('participant', toContent('participant', 1, 'other::2'))();
    const options = await prepareOptions();
    expect(await toOutcome(assertNoForeignDatabases(plan, await verifyPlannedSet(plan, options), options))).toContain(
      'ForeignDatabase',
    );
  });

  test('needs each database in the config', async () => {
    expect(await toOutcome(applyRestore(inRds, { plan, planFile: '', fenced: {} }))).toContain('not in the config');
  });

  test('does not pass with positions that cannot be compared, unless that is accepted', async () => {
    const { protocol } = await verifyPlannedSet(plan, await prepareOptions());
    const unread = plan.components.map((each) => ({
      ...each,
      attested: undefined,
      reading: { status: 'unknown', reason: 'no tables' } as const,
    }));
    expect(() => assertRestoredPositions(plan.set, unread, protocol, false)).toThrow('no tables');
    expect(() => assertRestoredPositions(plan.set, unread, protocol, true)).not.toThrow();
  });

  test('that never began has nothing to undo, and drops nothing', async () => {
    lab.server.add(STAGING);
    expect(await apply(plan, UNDO)).toMatchObject({ status: 'not-undone' });
    expect(lab.server.find(STAGING)).toBeDefined();
  });

  test('to an address that was replaced makes backups refuse its successor', async () => {
    const at = 'postgres://127.0.0.1:2/app';
    const sources = [{ component: 'app', at, replaces: ['postgres://127.0.0.1:1/app'] }];
    await appendSignedBackupGuardEntry(
      { ctx, vault: lab.vault },
      { node: plan.node, act: 'moved', plan: plan.manifest, sources },
    );
    await apply(plan);
    expect((await readGuard()).moves.at(-1)?.replaces).toEqual([at]);
  });

  test('does not go on once the database that it had put in place has changed', async () => {
    await apply({ ...plan, components: plan.components.slice(0, 1) });
    fill('app', toContent('app', LATER))();
    expect(await toOutcome(apply(plan))).toContain('it was changed since');
    expect(readHeights()).toEqual([LATER, LATER]);
  });
});

describe('after a restore of dumps', () => {
  beforeEach(() => apply(plan));
  const remove = (...databases: string[]) => toOutcome(dropNamedLeftoverDatabases(ctx, { databases }));

  test('an undo needs a confirmation, and keeps the restored databases', async () => {
    await expectRefused('FenceMissing', { ...UNDO, ...UNFENCED });
    await apply(plan, UNDO);
    await apply(plan, UNDO);
    expect(await isPaused()).toBe(false);
    expect([...readHeights(), lab.server.find(STAGING)?.content?.height]).toEqual([LATER, LATER, BACKED_UP]);
  });

  test.each<Case>([
    IN_USE,
    LOCKED,
    ['one old database is gone', 'PartialUndo', () => lab.server.drop(KEPT)],
    ['its plan has only one of them', 'PartialUndo', () => plan.components.pop()],
  ])('an undo changes nothing if %s', async (_, error, happen) => {
    await happen();
    await expectRefused(error, UNDO);
  });

  test('only what it has left can be removed', async () => {
    lab.server.add('reports_bank-1');
    for (const name of ['participant', 'reports_bank-1']) expect(await remove(KEPT, name)).toContain('NotLeftOver');
    expect(lab.server.databases).toHaveLength(5);
    await remove(KEPT);
    expect(lab.server.find(KEPT)).toBeUndefined();
  });

  test.each<Case>([
    ['the node has no other', 'NotLeftOver', () => lab.server.drop('participant')],
    ['it is in use', 'TargetInUse', setServer({ inUse: KEPT })],
    ['it is another user’s', 'NotTheOwner', setServer({ asOwner: false })],
    ['it has a subscription', 'ForeignSubscription', setServer({ subscriptions: [{ subscription: 's', owner: 'o' }] })],
  ])('an old database is not removed if %s', async (_, error, happen) => {
    await happen();
    expect(await remove(KEPT)).toContain(error);
    expect(lab.server.find(KEPT)).toBeDefined();
  });
});

test('a restore of a volume and a dump records both', async () => {
  const [dump] = plan.components;
  plan = planRoute('volume');
  Object.assign(plan.components[0] ?? {}, dump);
  expect(await apply(plan)).toMatchObject({ kind: 'databases-restored' });
  const records = (await readRestoreLog(lab.vault, 'bank')).flatMap(({ databases = [] }) => databases);
  expect(records.map(({ component }) => component).toSorted()).toEqual(['app', 'participant']);
});

describe('a claim', () => {
  beforeEach(() => {
    plan = planRoute('volume');
  });

  test.each<Case>([NEWER, OLD, FORK, ['a pod uses it', 'a pod', () => (lab.isClaimUsed = true)]])(
    'is not replaced if %s',
    async (_, error, happen) => {
      await happen();
      await expectRefused(error, { replaceClaims: true });
    },
  );

  test('is replaced only after a confirmation, and not in a dry run', async () => {
    await expectRefused('FenceMissing', { replaceClaims: true, ...UNFENCED });
    await apply(plan, { replaceClaims: true, ...DRY });
    expect(lab.isClaimReplaced).toBe(false);
    await apply(plan, { replaceClaims: true });
    expect(lab.isClaimReplaced).toBe(true);
  });

  test('must be in the plan and in the config', async () => {
    await expect(prepareReplacements(ctx, plan, undefined, lab)).rejects.toThrow('restores no claim');
    const annotations = {
      'ledgerhold/format': 'volume-snapshot-1',
      'ledgerhold/snapshot-handle': '',
      'ledgerhold/driver': '',
    };
    const dataSource = { apiGroup: 'snapshot.storage.k8s.io', kind: 'VolumeSnapshot', name: 's' };
    const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } }, dataSource };
    const metadata = { name: 'data', namespace: 'other', annotations };
    const bytes = Buffer.from(JSON.stringify({ apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata, spec }));
    const plain = { size: bytes.length, sha256: sha256(bytes) };
    await lab.vault.putOnce('claim', bytes);
    for (const each of plan.components)
      each.artifact = { ...each.artifact, ...plain, plain, key: 'claim', content: VOLUME_CLAIM };
    await expect(prepareReplacements(ctx, plan, undefined, lab)).rejects.toThrow('does not name the claim other/data');
  });
});

describe('a restore in RDS', () => {
  beforeEach(() => {
    plan = planRoute('RDS');
  });
  const readReplaced = async () => (await readGuard()).moves.at(-1)?.replaces[0];

  test('fails if the node connects to its old instance meanwhile', async () => {
    lab.onLoaded = IN_USE[2];
    expect(await toOutcome(apply(plan))).toContain('TargetInUse');
  });

  test('whose positions cannot be read is not reported as restored', async () => {
    expect(await applyRestore(ctx, { plan, planFile: '', fenced: {} })).toMatchObject({ status: 'unchecked' });
  });

  test('makes backups refuse the old instance, and after an undo the new one', async () => {
    await expectRefused('nothing to undo', UNDO);
    await apply(plan);
    await expectRefused('FenceMissing', { ...UNDO, ...UNFENCED });
    expect(await readReplaced()).toMatch(/db-participant$/);
    await apply(plan, UNDO);
    expect(await readReplaced()).toMatch(/db-participant-bank-1$/);
  });

  test.each<Case>([
    ['an old instance is gone', 'to go back to', () => lab.instances.delete('db-app')],
    ['another plan was applied since', 'another plan', () => apply(planRoute('dump'))],
    IN_USE,
  ])('is not undone if %s', async (_, error, happen) => {
    for (const { component, target } of plan.components)
      Object.assign(target, {
        replaces: { id: `db-${component}`, keptAs: 'kept', resourceId: component, members: [], attached: [] },
      });
    await apply(plan);
    await happen();
    await expectRefused(error, UNDO);
  });
});

describe('a restore into a running node', () => {
  async function begin(state: 'fenced' | 'active' = 'fenced') {
    plan = planRoute('node');
    const acts: string[] = [];
    const note = (act: string) => async () => void acts.push(act);
    const inspect = jest.fn(async (_old: object) => ({ state, seen: [], missing: [] }));
    const options = {
      ...(await prepareOptions()),
      fence: { inspect, pauseNewNode: note('pause') },
      preflight: note('check'),
      record: note('record'),
      importComponent: () => note('import')().then(() => ({})),
    };
    return { acts, inspect, restore: () => toOutcome(restoreIntoNode(plan, options)) };
  }

  test('checks the node, and records that it gets the keys, before it does', async () => {
    const { acts, restore } = await begin();
    await restore();
    expect(acts).toEqual(['check', 'record', 'import', 'check', 'import']);
  });

  test('only pauses it while the old node is active', async () => {
    const { acts, restore } = await begin('active');
    expect(await restore()).toContain('OldNodeActive');
    expect(acts).toEqual(['pause']);
  });

  test('looks for a node that an earlier restore gave the keys, and needs a person if that record is damaged', async () => {
    const { inspect, restore } = await begin();
    const to = 'http://127.0.0.1:2';
    await recordTakeover(lab.vault, { node: plan.node, seq: plan.seq, at: plan.createdAt, to, seen: [] });
    await restore();
    expect(inspect).toHaveBeenCalledWith(expect.objectContaining({ heir: to }));
    lab.vault.objects.set(getTakeoverKey('bank', 1), new Uint8Array(1));
    expect(await restore()).toContain('FenceMissing');
  });
});

describe('backups', () => {
  const FITS = { forks: [], open: [] };

  /** `plan` becomes a part of it. */
  function planNetwork(route: Route = 'dump', more: Partial<NetworkPlan> = {}): NetworkPlan {
    plan = { ...planRoute(route), partOf: 'network.json' };
    const parts = ['bank', 'sync'].map((node) => ({
      node,
      component: 'participant',
      role: 'participant',
      lost: true,
      choice: { kind: 'set', set: `${node}/1` },
      rejected: [],
    }));
    const { createdAt, vault, network } = plan;
    const empty = {
      restores: [],
      outside: [],
      check: '',
      stop: [],
      start: [],
      waits: [],
      loses: [],
      after: [],
      cautions: [],
    };
    const text = JSON.stringify({
      format: 'ledgerhold/network-restore-plan/1',
      createdAt,
      vault,
      network,
      parts,
      ...empty,
      ...more,
    });
    writeFileSync(ctx.path('network.json'), text);
    return JSON.parse(text);
  }

  test.each(['dump', 'volume', 'RDS'] as const)(
    'of all nodes pause with the first restore (%s) of a network',
    async (route) => {
      planNetwork(route);
      await apply(plan);
      expect([await isPaused(), await isPaused('sync')]).toEqual([true, true]);
    },
  );

  test('of the node pause also if its plan was copied without the network’s', async () => {
    await apply({ ...plan, partOf: 'missing.json' });
    expect(await isPaused()).toBe(true);
  });

  test('pause before a claim is replaced', async () => {
    planNetwork('volume');
    await replaceClaims(await prepareSetJob(ctx, plan, { plan, planFile: 'plan.json', fenced: {} }));
    expect(await isPaused()).toBe(true);
  });

  test('resume after the undo of a restore in RDS that has failed', async () => {
    planNetwork('RDS');
    lab.onLoaded = IN_USE[2];
    await toOutcome(apply(plan));
    expect(await isPaused()).toBe(true);
    await expectRefused('nothing to undo', UNDO);
    expect(await isPaused()).toBe(false);
  });

  test('stay paused until the check of the newest plan has compared all, and found no fork', async () => {
    const network = planNetwork('volume');
    await apply(plan);
    await unblockBackupsIfRestoreComplete(ctx, network, { ...FITS, forks: ['sync is behind'] });
    await unblockBackupsIfRestoreComplete(ctx, network, { ...FITS, open: ['sync is not restored'] });
    await unblockBackupsIfRestoreComplete(ctx, { ...network, createdAt: toInstant(new Date(0)) }, FITS);
    expect(await isPaused()).toBe(true);
    await unblockBackupsIfRestoreComplete(ctx, network, FITS);
    await apply(plan);
    expect(await isPaused()).toBe(false);
  });

  test.each<[string, Route, Partial<NetworkPlan>, boolean]>([
    ['resume', 'dump', {}, false],
    ['resume', 'RDS', {}, false],
    [
      'stay paused for whole servers',
      'dump',
      { servers: { restore: [], archive: [], backup: [] }, recoveries: [] },
      true,
    ],
  ])('%s after the undo (%s) of a network’s restore', async (_, route, more, staysPaused) => {
    planNetwork(route, more);
    await apply(plan);
    await apply(plan, UNDO);
    expect(await isPaused('sync')).toBe(staysPaused);
  });

  test('are not spared the pause of a later take-over by an ordinary restore', async () => {
    await apply(plan);
    expect((await readAdoptionMarks(lab.vault, 'bank')).size).toBe(0);
  });

  test('that a take-over has paused resume only while the restore is in place', async () => {
    await addAdoptionMark(lab.vault, 'bank', { part: 'app', state: 'lost', asOf: 99 }, 'tester');
    await apply(plan, DRY);
    expect(await isPaused()).toBe(true);
    await apply(plan);
    expect(await isPaused()).toBe(false);
    await apply(plan, UNDO);
    expect(await isPaused()).toBe(true);
  });
});
