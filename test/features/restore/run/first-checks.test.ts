import { cpSync, readFileSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { beforeEach, describe, expect, test } from '@jest/globals';
import { NodeName, toInstant } from '#core/names.ts';
import { createNotes, openNotes } from '#core/restore/notes/notes.ts';
import { UNMADE_CHECK } from '#core/restore/notes/run.ts';
import { buildRestorePlan } from '#core/restore/plan.ts';
import { Run } from '#core/sets/run.ts';
import type { Context } from '#features/shared/context.ts';
import { sha256 } from '#io/crypto/digest.ts';
import { LoginRefused } from '#io/postgres/errors.ts';
import { canton } from '#protocols/canton/canton.ts';
import { readGuard } from '#test/support/restore/guards.ts';
import { mockSource, replaceExports } from '#test/support/restore/replace-exports.ts';
import { buildReading, generateKeys, runToyBackup } from '#test/support/sets/toy-sets.ts';
import { BACKED_UP_AT, useStatusFolder } from '#test/support/status-folder.ts';
import { loadCheckedSet } from '#vault/verify/verified-set.ts';

// The run, its actions and its vault are real. What asks a server or a deployment answers from `seen`.
const WELL = { free: 111, asOwner: true, fails: '', conflicts: [] as object[], obstacles: [] as object[] };
let seen = WELL;

const replace = (file: string, fakes: object) => replaceExports(`features/restore/${file}`, fakes);
const failAs = (name: string) => async () => {
  if (seen.fails === name) throw Object.assign(new Error(name), { name });
};
const target = { server: '127.0.0.1:1', database: 'p' };
const server = {
  listDatabases: async () => [],
  listMissingLocales: async () => [],
  queryOwnership: async () => ({ asOwner: seen.asOwner, owner: 'other', user: 'u' }),
};
const HOST = {
  settings: [] as object[],
  folder: '',
  user: '999',
  canSetAside: true,
  free: 100,
  files: [] as object[],
  obstacles: '',
  log: '',
};
let host = HOST;
let chosen = { points: new Map<string, object>(), staying: new Set<string>() };
const LOG_END = 60_000;
let lastEvent: number | undefined;
let timeInRds = LOG_END;
mockSource('aws/snapshots/open', {
  fetchRdsRestoreWindow: async () => ({ from: 0, to: LOG_END, now: timeInRds }),
  openSnapshotRestorer: () => ({ find: async () => ({ status: 'available' }) }),
});
// Each module comes after those that it imports.
await replaceExports('io/postgres/wal/server-shell', {
  openServerShell: () => async (script: string) => {
    host.log += script;
    if (script.includes('all.stop')) return host.obstacles;
    return script === 'id -u' ? host.user : host.folder;
  },
  readServerFiles: async () => new Map(),
});
await replaceExports('io/postgres/wal/needs', { readSettings: async () => host.settings });
await replaceExports('io/postgres/wal/set-aside', {
  listOldPlaces: async () => [{ canRename: host.canSetAside }],
  setAside: async () => void (host.log += 'set aside'),
});
await replaceExports('io/postgres/wal/data-folder', {
  readServerLayout: async () => ({ bytes: 100, data: '/data', links: [], tablespaces: [] }),
  findPgCtl: async () => 'pg_ctl',
  readFreeBytes: async () => host.free,
  writeConfigFiles: async () => {},
});
await replace('../backup/back-up-node', { backUpNode: async () => ({ status: 'SLOT_BUSY' }) });
await replace('deployment/query-deployment', { findLedgerholdSystemdUnit: async () => {} });
await replace('deployment/open', { listDeploymentObstacles: async () => seen.obstacles });
await replace('kinds/dump/load/destinations', {
  openDestinations: async (planned: object) => {
    if (seen.fails === 'login') throw new LoginRefused('there is no such role', 'Create it.');
    return { plan: planned, all: [], close: async () => {} };
  },
});
await replace('kinds/dump/load/other-node', { assertNoForeignDatabases: failAs('ForeignDatabase') });
await replace('kinds/dump/load/readiness', {
  listPendingRestores: () => [{ destination: { plan: { vault: folder.openVault().url }, server, target } }],
  measureRoom: async () => ({ free: seen.free, needed: 111, most: 100 }),
  requireRestoreReadiness: failAs('NotReadyToRestore'),
});
await replace('kinds/pgbackrest/needs', {
  addMissingStanza: async () => {},
  readStoredNeeds: async () => ({ command: ['postgres'], files: host.files }),
});
await replace('kinds/pgbackrest/plan/sound-archive', { readSoundArchive: async () => ({ to: 2000 }) });
await replace('kinds/pgbackrest/tablespaces', { listLoggedTablespaces: async () => [] });
await replace('kinds/pgbackrest/server', { isPromoted: async () => false, readFolderState: async () => ({}) });
await replace('survey/changes', { assertNoChangesSincePlan: failAs('PlanOutdated') });
await replace('survey/compare-positions', { compareNetworkPositions: async () => ({ forks: [], open: [] }) });
await replace('survey/other-nodes', { findConflictsWithUnrestoredDatabases: async () => seen.conflicts });
await replace('steps/write-marks', { readWriteMark: async () => ({ position: '1', rows: 1, eventAt: lastEvent }) });
await replace('kinds/points', { resolveRestorePoints: async () => chosen });
await replace('plan/plan', { planRestore: async () => ({ kind: 'network', folder: null, plan: { parts: [] } }) });
const { pruneBackups } = await import('#features/prune/prune.ts');
const { buildLogEndSteps } = await import('#features/restore/kinds/pgbackrest/steps.ts');
const { appendSignedBackupGuardEntry } = await import('#features/restore/records/entries.ts');
const { takeClosingBackup } = await import('#features/restore/run/closing-backup.ts');
const { catchUpVault } = await import('#features/restore/apply/catch-up.ts');
const { buildPointSteps } = await import('#features/restore/steps/points.ts');
const { prepareServer, restoreServer, waitForPromotion } = await import('#features/restore/kinds/pgbackrest/server.ts');
const { runRecovery } = await import('#features/restore/run/run.ts');
const { chooseRecoveryVault } = await import('#features/restore/run/vaults.ts');

const NODE = JSON.stringify({
  name: 'toy-1',
  protocol: 'canton',
  components: { participant: { postgres: { url: 'postgres://u@127.0.0.1:1/p' } } },
  deployment: { commands: { start: 'true', stop: 'true' } },
});
const folder = useStatusFolder();
let ctx: Context;

async function backUpAndPlan(seq: number, participant = buildReading('participant', 'ledger-end', 1)): Promise<void> {
  const vault = folder.openVault();
  const { keys } = folder;
  const components = Run.shape.components.parse([{ component: 'participant', role: 'participant' }]);
  await runToyBackup(
    { vault, keys, protocol: canton },
    `backup-${seq}`,
    { protocol: 'canton', components },
    { participant },
  );
  const { manifest, proof } = await loadCheckedSet('toy-1', seq, {
    vault,
    publicKeys: [keys.publicKey],
    lookupProtocol: () => canton,
  });
  const artifacts = Object.fromEntries(proof.artifacts.map(({ component, artifact }) => [component, artifact]));
  const about = { id: crypto.randomUUID(), createdAt: toInstant(BACKED_UP_AT), vault: vault.url, accepted: [] };
  const plan = buildRestorePlan({
    ...about,
    manifest,
    artifacts,
    protocol: canton,
    targets: { participant: target },
    digest: sha256,
  });
  writeFileSync(folder.resolve('plan.json'), JSON.stringify(plan));
}

beforeEach(async () => {
  seen = WELL;
  await backUpAndPlan(1);
  ctx = await folder.load([NODE]);
});

/** Ends at the first change, which is the pause of the backups. */
const run = (more = {}) =>
  runRecovery(ctx, {
    planFile: 'plan.json',
    choice: {},
    options: {},
    timeoutSeconds: 0,
    confirm: async () => ({}),
    reloadContext: async () => ctx,
    onStep: ({ step }) => {
      if (step.id === 'pause-backups') throw new Error('first change');
    },
    ...more,
  });

test('a run whose checks pass comes to its first change', () => expect(run()).rejects.toThrow('first change'));

test.each<[string, Partial<typeof WELL>]>([
  ['NetworkWouldFork', { conflicts: [{ isCertain: true, text: 'a reader is ahead' }] }],
  ['DeploymentUnusable', { obstacles: [{ level: 'fail', text: 'no such unit' }] }],
  ['NoRoomToRestore', { free: 110 }],
  ['NotTheOwner', { asOwner: false }],
  ['NotReadyToRestore', { fails: 'NotReadyToRestore' }],
  ['ForeignDatabase', { fails: 'ForeignDatabase' }],
  ['PlanOutdated', { fails: 'PlanOutdated' }],
])('%s ends a run before its first change', async (name, change) => {
  seen = { ...WELL, ...change };
  await expect(run()).rejects.toMatchObject({ name });
});

const editPlan = (value: RegExp, text: string) => () =>
  writeFileSync(folder.resolve('plan.json'), readFileSync(folder.resolve('plan.json'), 'utf8').replace(value, text));
const backUpLater = () =>
  runToyBackup({ vault: folder.openVault(), keys: folder.keys, now: () => ctx.clock.now() }, 'later');

test.each<[string, string, () => unknown]>([
  ['names another manifest', 'PlanOutdated', editPlan(/(?<="manifest":")\w+/, '0'.repeat(64))],
  ['names another file', 'PlanOutdated', editPlan(/(?<="sha256":")\w+/, '0'.repeat(64))],
  ['names another server than the config', 'PlanOutdated', editPlan(/127.0.0.1:1/, '127.0.0.1:2')],
  ['is older than a backup', 'PlanOutdated', backUpLater],
  ['has a backup that has become too old', 'NoSafeSet', async () => (ctx = await folder.load([NODE], { hours: 9000 }))],
  ['has a damaged backup', 'SetNotSound', () => rmSync(folder.resolve('vault/sets/toy-1/runs'), { recursive: true })],
])('a plan that %s is refused with %s', async (_, name, happen) => {
  await happen();
  await expect(run()).rejects.toMatchObject({ name });
});

test('a refused login ends a run before its first change, with the plan’s statement that creates it', async () => {
  seen = { ...WELL, fails: 'login' };
  await expect(run()).rejects.toMatchObject({ name: 'LoginRefused' });
  const foreseen = [{ component: 'participant', when: 'before', what: 'a role', why: '', make: 'CREATE ROLE u;' }];
  editPlan(/}$/, `,"foreseen":${JSON.stringify(foreseen)}}`)();
  await expect(run()).rejects.toMatchObject({
    name: 'NotReadyToRestore',
    remedy: expect.stringContaining('CREATE ROLE u;'),
  });
});

test('positions that fit do not hide that a source was restored to an earlier state since the plan', async () => {
  ctx = await folder.load([
    NODE,
    NODE.replace('toy-1', 'sync').replace('participant', 'sequencer').replace('/p"', '/s"'),
  ]);
  const { steps } = (await run({ dryRun: true })).recovery;
  const read = () => readGuard(steps, 'positions', { ctx, identity: undefined, notes: createNotes() });
  seen = { ...WELL, conflicts: [{ isCertain: true, isReader: true, text: 'its source has lost events' }] };
  expect(await read()).toMatchObject({ state: 'done' });
  const entry = { node: NodeName.parse('sync'), act: 'restored', plan: sha256(new Uint8Array()) } as const;
  await appendSignedBackupGuardEntry({ ctx, vault: folder.openVault() }, entry);
  await expect(read()).rejects.toMatchObject({ name: 'RecoveryWouldFork' });
});

test('a backup whose position is not known is not restored unless the plan accepts that', async () => {
  await backUpAndPlan(2, { status: 'unknown', reason: 'no tables' });
  await expect(run()).rejects.toMatchObject({ name: 'SetNotProven' });
});

test('a backup that an unknown key has signed is not restored', async () => {
  Object.assign(ctx, { readTrustedKeys: async () => [generateKeys().publicKey] });
  await expect(run()).rejects.toMatchObject({ name: 'SignerUnknown' });
});

test('a backup that has expired since the plan is not restored', async () => {
  cpSync(folder.resolve('plan.json'), folder.resolve('old.json'));
  await backUpAndPlan(2);
  await pruneBackups(await folder.load([NODE], { more: 'retention: { keepLast: 1 }' }), {});
  await expect(run({ planFile: 'old.json' })).rejects.toThrow('retention has removed its files');
});

test.each([
  [2000, 'done'],
  [1999, 'not-done'],
])('with commits archived until 2000, the check of a plan that ends at %i is %s', async (logEnd, state) => {
  const [step] = buildLogEndSteps({ logEnd, part: { node: 'toy-1' }, recovery: {} } as never);
  expect(await step?.check?.({ ctx, identity: undefined, notes: createNotes() })).toMatchObject({ state });
});

test('no run begins if no backups fit together', () =>
  expect(run({ planFile: undefined })).rejects.toMatchObject({ name: 'RepairNeeded' }));

test('a closing backup that has stored nothing fails the run', () =>
  expect(takeClosingBackup(ctx, 'toy-1')).rejects.toMatchObject({ name: 'BackupIncomplete' }));

test('a first vault that answers with an error does not count as lost', async () => {
  renameSync(folder.resolve('vault'), folder.resolve('second'));
  symlinkSync('vault', folder.resolve('vault'));
  ctx = await folder.load([NODE], { more: 'secondVault: { folder: ./second }' });
  await expect(chooseRecoveryVault(ctx, {})).rejects.toMatchObject({
    remedy: expect.stringContaining('If it is lost for good, add --vault'),
  });
});

test('no closing backup goes into a first vault that cannot be filled from its copy', async () => {
  renameSync(folder.resolve('vault'), folder.resolve('copy'));
  cpSync(folder.resolve('plan.json'), folder.resolve('vault/foreign.json'));
  const { adapt } = await chooseRecoveryVault({ ...ctx, access: { vault: folder.resolve('copy') } }, {});
  expect(() => adapt(ctx)).toThrow('would start another history');
});

test('`catch-up` needs a copy that is a vault', async () => {
  renameSync(folder.resolve('vault'), folder.resolve('copy'));
  await expect(catchUpVault(ctx, {})).rejects.toThrow('has no copy');
  await expect(catchUpVault(ctx, { from: ['copy/sets'] })).rejects.toThrow('is not a vault');
});

test('`catch-up` fails if no copy can repair a kept backup', async () => {
  for (const copy of ['whole', 'damaged']) cpSync(folder.resolve('vault'), folder.resolve(copy), { recursive: true });
  for (const each of ['vault', 'damaged']) rmSync(folder.resolve(`${each}/sets/toy-1/runs`), { recursive: true });
  const from = ['damaged'];
  const { errors } = await catchUpVault(ctx, { from });
  expect(errors).toMatchObject([{ name: 'CatchUpRefused', message: expect.stringContaining('toy-1/1 is damaged') }]);
  expect(await catchUpVault(ctx, { from, skipDamaged: true })).toMatchObject({ errors: [] });
  expect(await catchUpVault(ctx, { from: [...from, 'whole'] })).toMatchObject({ errors: [], leftOut: [] });
});

describe('a server that pgBackRest restores', () => {
  const planned = {
    stanza: 'main',
    data: '/data',
    at: 0,
    recovery: { repo: 1, backup: 'F', stop: 'immediate' },
  } as never;
  const withHost = (change: Partial<typeof HOST>) => {
    host = { ...HOST, ...change };
    return { ctx, notes: createNotes() } as never;
  };

  test('is refused, or left to a person, unless it could start again', async () => {
    const cases: [Partial<typeof HOST>, string][] = [
      [{ settings: [{ name: 'pg1-host' }] }, 'the repository’s host'],
      [{ settings: [{ name: 'pg1-path', value: '/other' }] }, 'its pg1-path is /other'],
      [{ folder: 'pid=1' }, 'its container ends'],
      [{ user: '0' }, 'as root'],
      [{ canSetAside: false }, 'cannot rename'],
      [{ free: 99 }, 'NoRoomToRestore'],
      [{ files: [{ path: '/server.key' }] }, 'KeptSettingMissing'],
      [{ obstacles: 'pgBackRest is stopped\0' }, 'would fail after the stop: pgBackRest is stopped'],
    ];
    expect(await prepareServer(planned, withHost({}))).toBeUndefined();
    for (const [change, text] of cases)
      expect(await prepareServer(planned, withHost(change)).catch(String)).toContain(text);
  });

  test('has its files set aside first, but not while it runs or once it is restored', async () => {
    await restoreServer(planned, withHost({}));
    expect(host.log).toMatch(/set aside.*--no-delta/s);
    await expect(restoreServer(planned, withHost({ folder: 'running' }))).rejects.toThrow('has started PostgreSQL');
    expect(host.log).not.toContain('set aside');
    await restoreServer(planned, withHost({ folder: 'planned\nglobal/pg_control' }));
    expect(host.log).not.toContain('set aside');
  });

  test('does not count as promoted if it has ended', () =>
    expect(waitForPromotion(planned, withHost({}))).rejects.toThrow('PostgreSQL has ended'));
});

describe('the points of a sequencer in RDS, whose participant survives,', () => {
  async function buildSteps(isBegun = false, kind = 'rds') {
    timeInRds = LOG_END;
    ctx = await folder.load([NODE, `{ name: sync, protocol: canton, components: { sequencer: { ${kind}: db } } }`]);
    const parts = [{ node: 'sync', component: 'sequencer', choice: { kind: 'time', at: toInstant(new Date(0)) } }];
    const source = { ctx, options: { points: { at: 'latest' } } };
    return Object.values(
      buildPointSteps(source as never, { recoveries: [{ parts: [] }], parts } as never, async () => isBegun),
    ).flat();
  }

  async function review(id: string, at: number, { stays = true, isBegun = false, notes = {} } = {}) {
    chosen = { points: new Map([['sync/sequencer', { at }]]), staying: new Set(stays ? ['toy-1/participant'] : []) };
    const { action } = (await buildSteps(isBegun)).find((step) => step.id === id) ?? {};
    return (
      typeof action === 'function' && action({ ctx, notes: openNotes({ notes }) } as never).then(() => 'kept', String)
    );
  }

  test('move once if the log has grown, unless the restore has begun', async () => {
    expect(await review('points', 0)).toBe('kept');
    expect(await review('points', 1000)).toContain('can be restored to');
    expect(await review('points', 1000, { isBegun: true })).toBe('kept');
    expect(await review('points', 1000, { notes: { points: 'sync/sequencer' } })).toBe('kept');
  });

  test('are planned again if the participant may be ahead', async () => {
    for (const id of ['points', 'survivors']) expect(await review(id, 0, { stays: false })).toContain('may be ahead');
  });

  test.each([
    ['rds', 1001, 1001, 0, 'done'],
    ['rds', 1000, 1001, 0, 'not-done'],
    ['rds', 1001, 1000, 0, 'not-done'],
    ['rds', 1001, 1001, 1, 'not-done'],
    ['rdsCluster', 1001, 1001, 0, 'done'],
    ['rdsCluster', 1001, 1000, 0, 'not-done'],
    ['rdsCluster', 1000, 1001, 0, 'not-done'],
  ])(
    'wait for a log (%s) that is %i ms past the event and %i ms past the stop, with %i later writes: %s',
    async (kind, event, stop, writes, state) => {
      const steps = await buildSteps(false, kind);
      lastEvent = LOG_END - event;
      const mark = JSON.stringify({ position: '1', rows: 1 - writes, eventAt: lastEvent });
      const notes = openNotes({ notes: { 'stopped sync': String(LOG_END - stop), 'writes sync/sequencer': mark } });
      expect(await readGuard(steps, 'last-commits', { ctx, identity: undefined, notes })).toMatchObject({ state });
      expect(notes.listSubjects(UNMADE_CHECK)).toEqual([]);
    },
  );

  test.each([
    ['rdsCluster', 599_999, 1001, 'not-done', []],
    ['rdsCluster', 600_000, 1001, 'done', ['last-commits-sync/sequencer']],
    ['rdsCluster', 600_000, 1000, 'not-done', []],
    ['rds', 600_000, 1001, 'not-done', []],
    ['rdsCluster', 599_999, undefined, 'not-done', []],
    ['rdsCluster', 600_000, undefined, 'done', ['last-commits-sync/sequencer']],
  ])(
    'wait for a log (%s) that ends at the stop, %i ms later, if it is %s ms past the event: %s',
    async (kind, waited, event, state, unchecked) => {
      const steps = await buildSteps(false, kind);
      lastEvent = event === undefined ? undefined : LOG_END - event;
      timeInRds = LOG_END + waited;
      const mark = JSON.stringify({ position: '1', rows: 1, eventAt: lastEvent });
      const notes = openNotes({ notes: { 'stopped sync': String(LOG_END), 'writes sync/sequencer': mark } });
      expect(await readGuard(steps, 'last-commits', { ctx, identity: undefined, notes })).toMatchObject({ state });
      expect(notes.listSubjects(UNMADE_CHECK)).toEqual(unchecked);
    },
  );
});
