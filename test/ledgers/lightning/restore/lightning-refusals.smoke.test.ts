import { randomBytes } from 'node:crypto';
import { cpSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { expect, test } from '@jest/globals';
import { toCanonicalBytes } from '#core/canonical.ts';
import { FILES_FOR_CLOSING } from '#core/restore/notes/ledgers.ts';
import type { LoopOptions } from '#features/restore/loop/loop.ts';
import { TargetAway, WriteRefused } from '#ledgers/lightning/replication/errors.ts';
import { SETTINGS_FILE } from '#ledgers/lightning/replication/plugin/settings.ts';
import { MemoryVault } from '#test/fakes/memory-vault.ts';
import { createTempFolder } from '#test/support/chain/geth.ts';
import { loadTestContext } from '#test/support/context.ts';
import { build, createWorld, DATABASE } from '#test/support/lightning/lightning-lab.ts';
import type { LightningWorld as World } from '#test/support/lightning/lightning-world.ts';
import { after, listMissingGuards, readGuard } from '#test/support/restore/guards.ts';
import { getManifestKey } from '#vault/layout/layout.ts';
import { resolveTrustedKeys } from '#vault/logs/trust.ts';
import { readDecidingDrill } from '#vault/sets/drills.ts';
import { findNewestManifest } from '#vault/sets/newest.ts';

const { runDrill } = await import('#features/restore/drill/run-drill.ts');

let world: World;
const run = (options: Partial<LoopOptions> = {}) =>
  world.commands.run({ timeoutSeconds: 0, staySeconds: 0, ...options });

const remove = (name: string) => () => rmSync(world.path(name));
const write = (name: string, content: string | Buffer) => () => writeFileSync(world.path(name), content);
const report = (status: object) => () => Object.assign(world.replicaStatus, status);
const answer = (method: string, result: object) => () => (world.answers[method] = result);
const showChannel = (channel: object) =>
  answer('listpeerchannels', { channels: [{ peer_id: 'peer', state: 'CHANNELD_NORMAL', ...channel }] });
const failReplica = (error: Error) => () =>
  (world.connect = () => ({ status: () => Promise.reject(error), [Symbol.asyncDispose]: async () => {} }));
/** The run reads another vault from here on, whose newest backup has these facts. */
const backUpWith = (facts: object) => async () => {
  const manifest = await findNewestManifest(await world.ctx.openVault(), 'node');
  const vault = new MemoryVault();
  await vault.putOnce(
    getManifestKey('node', 1),
    toCanonicalBytes({ ...manifest, facts: { ...manifest?.facts, ...facts } }),
  );
  world.ctx = { ...world.ctx, openVault: async () => vault };
};
const AWAY = new TargetAway('no answer', 'Start it.');

type Row = [last: string, id: string, state: string, event: string, happen: () => unknown];

async function expectChange(...[last, id, state, , happen]: Row): Promise<void> {
  await expect(run(after(last, () => Promise.reject(new Error('killed'))))).rejects.toThrow('killed');
  const read = () => readGuard(world.steps, id, { ctx: world.ctx, identity: undefined, notes: world.notes });
  expect(await read()).toMatchObject({ state: 'done' });
  await happen();
  expect(await read()).toMatchObject({ state });
}

test.each<Row>([
  ['stop-node', 'down-node', 'not-done', 'lightningd starts', () => world.start()],
  ['files', 'own-secret', 'not-done', 'the secret is gone', remove('hsm_secret')],
  ['files', 'own-secret', 'not-done', 'the secret is another', write('hsm_secret', randomBytes(32))],
  ['files', 'own-secret', 'not-done', 'the settings are gone', remove(SETTINGS_FILE)],
  ['files', 'own-secret', 'not-done', 'the files were for closing', () => world.notes.set(FILES_FOR_CLOSING, true)],
  ['files', 'replica', 'unknown', 'the old node is connected', report({ connected: true })],
  ['files', 'replica', 'not-done', 'the replica is away', failReplica(AWAY)],
  ['files', 'replica', 'not-done', 'a replica that ignores reports is behind the backup', report({ version: 99 })],
  ['files', 'replica', 'unknown', 'the newest version is forged', backUpWith({ 'settings.databaseVersion': '999' })],
  ['files', 'replica', 'not-done', 'the newest backup names another', backUpWith({ 'settings.replica': 'bb' })],
  [
    'files',
    'replica',
    'unknown',
    'the node last ran without it',
    backUpWith({ 'settings.copy.channels': 'missing: its database' }),
  ],
  [
    'start-node',
    'alive-node',
    'not-done',
    'another node answers',
    answer('getinfo', { id: `02${'ab'.repeat(32)}`, version: 'model' }),
  ],
  ['database', 'database', 'not-done', 'the database is empty', write(DATABASE, '')],
  ['database', 'own-database', 'not-done', 'the database is gone', remove(DATABASE)],
  ['database', 'own-database', 'not-done', 'the old lease is back', () => world.copyOldDisk()],
  ['database', 'only-writer', 'not-done', 'another machine restores', report({ lease: 3 })],
  ['database', 'newest-state', 'not-done', 'the plugin is off', write('config', '')],
  ['database', 'newest-state', 'not-done', 'the replica forgets the lease', report({ lease: 1 })],
  ['database', 'newest-state', 'not-done', 'the replica fails', report({ failure: 'damaged' })],
  ['database', 'newest-state', 'not-done', 'the database goes back', () => world.writeDatabase(99)],
  ['start-node', 'alive-node', 'not-done', 'lightningd dies', () => world.stop()],
  ['start-node', 'replicated', 'not-done', 'no plugin runs', answer('plugin', { plugins: [] })],
  ['start-node', 'replicated', 'not-done', 'the replica forgets the lease', report({ lease: 1 })],
  ['start-node', 'replicated', 'not-done', 'the replica fails', report({ failure: 'damaged' })],
  ['start-node', 'sync', 'not-done', 'bitcoind is behind', answer('getinfo', { warning_bitcoind_sync: '' })],
  ['start-node', 'channels', 'not-done', 'a peer is silent', showChannel({})],
  ['start-node', 'channels', 'unknown', 'a peer has a newer state', showChannel({ lost_state: true })],
])('with a replica, after %s, %s becomes %s if %s', (...row) => {
  world = createWorld();
  return expectChange(...row);
});

test.each<Row>([
  ['recovery-file', 'plugin-off', 'not-done', 'the old config is back', () => world.copyOldDisk()],
  ['recovery-file', 'no-old-database', 'not-done', 'a database appears', () => world.writeDatabase(99)],
  ['recovery-file', 'replica-silent', 'unknown', 'the replica is only away', failReplica(AWAY)],
  ['recovery-file', 'replica-lost', 'unknown', 'the replica is back', report({ version: 100 })],
  [
    'recovery-file',
    'replica-lost',
    'unknown',
    'the replica refuses the key',
    failReplica(new WriteRefused('unknown key', 'Admit it.')),
  ],
  ['emergencyrecover', 'channels-known', 'not-done', 'the database is gone', remove(DATABASE)],
  [
    'emergencyrecover',
    'no-old-channels',
    'unknown',
    'a channel has a state',
    showChannel({ short_channel_id: '103x1x0' }),
  ],
  ['emergencyrecover', 'sync', 'not-done', 'bitcoind is behind', answer('getinfo', { warning_bitcoind_sync: '' })],
  ['emergencyrecover', 'sync', 'not-done', 'blocks are unread', answer('getinfo', { warning_lightningd_sync: '' })],
])('to close the channels, after %s, %s becomes %s if %s', (...row) => {
  world = createWorld('closing');
  return expectChange(...row);
});

test.each([DATABASE, 'emergency.recover'])('no channel is closed beside another %s, and that is kept', async (name) => {
  world = createWorld('closing');
  await expect(run(after('files', write(name, 'other')))).rejects.toMatchObject({ name: 'FileExists' });
  expect(readFileSync(world.path(name), 'utf8')).toBe('other');
});

test('channels are not closed unasked if the replica has nothing', async () => {
  world = createWorld();
  world.replica.isLost = true;
  await expect(run()).rejects.toMatchObject({ name: 'ChannelsLost' });
});

test('a node whose plugin cannot run is not started', async () => {
  world = createWorld();
  world.pluginFailure = 'it is not executable';
  await expect(run()).rejects.toThrow('it is not executable');
});

test('a replica that cannot rebuild the database does not count as lost', async () => {
  world = createWorld();
  report({ failure: 'its disk is full' })();
  await expect(run()).rejects.toMatchObject({ name: 'TargetAway', remedy: expect.stringContaining('lost for good') });
});

test('a database does not take the lease back from a later restore', async () => {
  world = createWorld();
  world.copyOldDisk();
  world.replica.lease = 2;
  await expect(run()).rejects.toMatchObject({ remedy: expect.stringContaining('that machine is stopped for good') });
  expect(world.replica.lease).toBe(2);
});

test.each([
  ['replica', 'database', 'runs without the plugin'],
  ['closing', 'replica-lost', 'has a state of 103x1x0'],
] as const)(
  'on the %s route, a lightningd that already runs on an old database is refused at once',
  async (route, last, text) => {
    world = createWorld(route);
    const startOld = async () => {
      world.writeDatabase(90);
      writeFileSync(world.path('config'), '');
      showChannel({ short_channel_id: '103x1x0' })();
      await world.start();
    };
    await expect(run(after(last, startOld))).rejects.toMatchObject({
      message: expect.stringContaining(text),
      remedy: expect.stringContaining('Stop lightningd'),
    });
  },
);

test('a channel from emergency.recover is no old state, and the run then waits for the rescan', async () => {
  world = createWorld('closing');
  showChannel({ short_channel_id: '1x1x1' })();
  expect(await run()).toMatchObject({ step: { id: 'rescan' } });
});

const DATA = 'own-secret own-database only-writer';
const CLOSING = 'own-secret channels-known alive-node no-old-channels';

test.each<['replica' | 'closing', Record<string, string>]>([
  [
    'replica',
    {
      files: 'down-node',
      replica: 'own-secret',
      database: 'down-node own-secret replica',
      'start-node': `${DATA} newest-state`,
      sync: `${DATA} alive-node replicated`,
      channels: `${DATA} alive-node replicated`,
      'resume-backups': `${DATA} alive-node replicated`,
    },
  ],
  [
    'closing',
    {
      'recovery-file': 'down-node own-secret',
      'start-node': 'own-secret plugin-off no-old-database replica-lost',
      emergencyrecover: 'own-secret plugin-off alive-node no-old-channels replica-lost',
      sync: CLOSING,
      'resume-backups': CLOSING,
    },
  ],
])('each act of the %s route is guarded', async (route, wanted) => {
  const { steps } = await build({ accept: route === 'closing' ? ['close-channels'] : [] });
  expect(listMissingGuards(steps, wanted)).toEqual([]);
});

test('a replica that has failed its restore test is not cleared by a test that stops before it', async () => {
  world = createWorld();
  world.copyOldDisk();
  await using disk = await createTempFolder();
  cpSync(world.ctx.path('.'), disk.path, { recursive: true });
  const ctx = await loadTestContext({ cwd: disk.path, env: {} });
  const vault = await ctx.openVault();
  const trust = await resolveTrustedKeys(vault, await ctx.readTrustedKeys());
  const drill = async () => {
    const { record, result } = await runDrill(ctx, {});
    return { record, outcome: result.outcome, deciding: (await readDecidingDrill(vault, 'node', trust))?.key };
  };
  world.replica.isLost = true;
  const failed = await drill();
  expect(failed).toMatchObject({ outcome: 'failed', deciding: failed.record });
  world.replica.isLost = false;
  for await (const { key } of vault.list('sets/node/runs/'))
    if (key.includes('hsm-secret') && !key.includes('/receipts/')) rmSync(ctx.path(`vault/${key}`));
  expect(await drill()).toMatchObject({ record: expect.stringContaining('2.json'), deciding: failed.record });
  cpSync(world.ctx.path('vault/sets'), ctx.path('vault/sets'), { recursive: true, force: false });
  const passed = await drill();
  expect(passed).toMatchObject({ outcome: 'passed', deciding: passed.record });
});

test('--datadir is refused, because the files would still go into the config’s folder', () =>
  expect(build({ datadir: 'elsewhere' })).rejects.toThrow('--datadir is not for Lightning'));
