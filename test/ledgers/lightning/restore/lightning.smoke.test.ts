import { chmodSync, chownSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { DatabaseSync } from 'node:sqlite';
import { beforeEach, expect, test } from '@jest/globals';
import { SPOOLS_FOLDER } from '#core/restore/notes/ledgers.ts';
import type { Replica } from '#ledgers/lightning/replication/connect.ts';
import { build, createWorld, DATABASE, folder } from '#test/support/lightning/lightning-lab.ts';
import type { LightningWorld as World } from '#test/support/lightning/lightning-world.ts';

let world: World;
beforeEach(() => {
  world = createWorld();
});

const run = () => world.commands.run({ timeoutSeconds: 0, staySeconds: 0 });

test('a lightningd with another node’s id never counts as started', async () => {
  const other = `02${'ab'.repeat(32)}`;
  world.startForRun = () => world.listen(other, true);
  expect(await run()).toMatchObject({ step: { id: 'start-node' }, detail: `another node runs there: ${other}` });
});

test.each([
  ['the empty database of a refused start', () => writeFileSync(world.path(DATABASE), '')],
  ['a damaged database', () => writeFileSync(world.path(DATABASE), 'damaged')],
  ['a copy of the old disk', () => world.copyOldDisk()],
])('the old Lightning node is locked out although the folder has %s', async (_, prepare) => {
  prepare();
  expect(await run()).toBeUndefined();
  expect(world.replica.lease).toBe(2);
  expect(world.explainNotRecovered()).toBeUndefined();
});

test('the closing list says that the spool is turned off, if the old node had one', async () => {
  await run();
  const recovery = await build();
  const listNotices = async () =>
    (await recovery.listFindings?.({ ctx: world.ctx, notes: world.notes } as never))?.notices;
  expect(await listNotices()).toEqual([]);

  world.notes.set(SPOOLS_FOLDER, '/mnt/usb/spool');
  expect(await listNotices()).toMatchObject([{ code: 'SPOOL_OFF', message: expect.stringContaining('--alone-after') }]);
});

test('the empty database of a start during the download is set aside', async () => {
  const connect = world.connect.bind(world);
  world.connect = () => ({
    ...connect(),
    download: async (file) => {
      await world.start();
      return (connect() as Replica).download(file);
    },
  });
  expect(await run()).toBeUndefined();
  expect(world.explainNotRecovered()).toBeUndefined();
  expect(readdirSync(folder)).toContainEqual(expect.stringContaining(`${DATABASE}.set-aside-`));
});

test('a fresh Lightning identity is set aside only after a yes, and is kept', async () => {
  await world.start();
  const fresh = ['hsm_secret', DATABASE].map((name) => readFileSync(world.path(name)));
  const before = readdirSync(folder);
  await expect(run()).rejects.toMatchObject({ name: 'FreshIdentity' });
  expect(readdirSync(folder)).toEqual(before);
  world.maySetAside = true;
  expect(await run()).toBeUndefined();
  const kept = readdirSync(folder)
    .filter((name) => name.includes('.set-aside-'))
    .sort();
  expect(kept.map((name) => readFileSync(world.path(name)))).toEqual(fresh);
});

test('another Lightning node that has channels is never set aside', async () => {
  await world.start();
  using database = new DatabaseSync(world.path(DATABASE));
  database.exec('CREATE TABLE channels AS SELECT 1');
  world.maySetAside = true;
  await expect(run()).rejects.toThrow('which has channels');
});

(process.getuid?.() === 0 ? test : test.skip)(
  'what root restores belongs to the owner of the folder (needs root)',
  async () => {
    world.startForRun = async () => {};
    chownSync(folder, 1234, 1234);
    await run();
    expect(readdirSync(folder)).toContain(DATABASE);
    expect(readdirSync(folder).filter((name) => statSync(world.path(name)).uid !== 1234)).toEqual([]);
  },
);

test('the folder and the secret come back with their modes', async () => {
  rmSync(folder, { recursive: true });

  expect(await run()).toBeUndefined();
  expect([folder, world.path('hsm_secret')].map((path) => statSync(path).mode & 0o777)).toEqual([0o750, 0o640]);
});

// Only root can give a folder away.
(process.getuid?.() === 0 ? test : test.skip)(
  'a file that the folder’s owner cannot read holds the start',
  async () => {
    world.copyOldDisk();
    chmodSync(world.path('hsm_secret'), 0o600);
    chownSync(folder, 4242, 4242);

    expect(await run()).toMatchObject({ step: { id: 'own-secret' }, detail: expect.stringContaining('hsm_secret') });
  },
);

test('a plugin that does not run here ends the recovery before the stop', async () => {
  world.copyOldDisk();
  world.pluginFailure = 'the plugin cannot be started';
  let stops = 0;
  world.stop = () => void (stops += 1);

  await expect(run()).rejects.toThrow('the plugin cannot be started');
  expect(stops).toBe(0);
});

test('a dry run shows whether the replica has the database', async () => {
  const [inspect] = (await build()).inspections ?? [];
  const read = async () => (await inspect?.({ ctx: world.ctx, identity: undefined, notes: world.notes }))?.checks;
  expect(await read()).toMatchObject([{ state: 'unknown' }]);

  world.copyOldDisk();
  expect(await read()).toMatchObject([{ state: 'done' }]);

  world.replica.isLost = true;
  expect(await read()).toMatchObject([{ state: 'not-done' }]);
});
