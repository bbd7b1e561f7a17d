import { mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, jest, test } from '@jest/globals';
import { NEW_WALLET } from '#core/restore/notes/ledgers.ts';
import { createNotes, openNotes, type RunNotes } from '#core/restore/notes/notes.ts';
import { RpcRefused, RpcUnavailable } from '#io/http/json-rpc-errors.ts';
import { serveTcp } from '#test/support/loopback.ts';
import {
  build,
  createWorld,
  ctx,
  folder,
  isLocked,
  PORTS,
  recovery,
  world,
} from '#test/support/multichain/multichain-lab.ts';
import { interceptMethod } from '#test/support/restore/failed-calls/sweep.ts';
import { after, listMissingGuards, readGuard } from '#test/support/restore/guards.ts';

const { applyRestore } = await import('#features/restore/apply/apply.ts');
const { getSetLedger } = await import('#protocols/registry.ts');
const { prepareFolder, releaseFolder } = await import('#ledgers/multichain/restore/folder.ts');

test('a MultiChain node that still waits for a grant is set aside only after a yes, and is kept', async () => {
  const { commands } = createWorld();
  const run = () => commands.run({ timeoutSeconds: 0, staySeconds: 0 });
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, 'params.dat'), 'chain-name = chain-1\ngenesis-hash = [null]\n');
  writeFileSync(join(folder, 'wallet.dat'), 'fresh');
  await expect(run()).rejects.toMatchObject({ name: 'FreshIdentity' });
  expect(readdirSync(dirname(folder))).toEqual(['chain-1']);
  world.maySetAside = true;
  expect(await run()).toMatchObject({ step: { id: 'new-block' } });
  const [, kept = ''] = readdirSync(dirname(folder)).sort();
  expect(readFileSync(join(dirname(folder), kept, 'wallet.dat'), 'utf8')).toBe('fresh');
});

/** As `multichain-util create` leaves it, and a line of the operator's. */
const CONF = 'rpcuser=multichainrpc\nrpcpassword=old\nrpcallowip=10.0.0.0/24\n';
const readInFolder = (name = '') => readFileSync(join(folder, name), 'utf8');

/** From an encrypted backup, since only that has the config files. */
const prepare = (seeds: string[] = []) =>
  prepareFolder({ ctx, identity: undefined, notes: createNotes() }, folder, {
    live: { node: ctx.config.nodes[0], ports: { secret: async () => 'old' } },
    set: { manifest: { components: [] } },
    keys: { keys: [], runtime: {}, seeds, files: { 'multichain.conf': CONF, '../multichain.conf': 'txindex=1\n' } },
  } as never);

test('the config files of an early start are set aside for the stored ones, and only the first start gets a port', async () => {
  createWorld().startTooEarly();
  await prepare();
  expect(readInFolder('multichain.conf')).toContain(`\nrpcport=${PORTS.node}\n`);
  await releaseFolder(folder);
  expect(['multichain.conf', '../multichain.conf'].map(readInFolder)).toEqual([CONF, 'txindex=1\n']);
  expect(readInFolder(readdirSync(folder).find((name) => name.includes('.set-aside-')))).toContain('=random');
});

test('after an early start, the node is started on the config’s port', async () => {
  createWorld().startTooEarly();
  expect(await world.commands.run({ timeoutSeconds: 0 })).toMatchObject({ step: { id: 'new-block' } });
  expect(world.listHarms()).toEqual([]);
});

test('a new node joins the first peer that answers, and keeps a config file that a person has written', async () => {
  createWorld();
  await using peer = await serveTcp((socket) => socket.destroy());
  mkdirSync(folder, { recursive: true });
  writeFileSync(join(folder, 'multichain.conf'), 'rpcport=7\n');
  await prepare([`127.0.0.1:${PORTS.peer}`, `127.0.0.1:${peer.port}`]);
  expect(readInFolder('seed.dat')).toBe(`seed=127.0.0.1:${peer.port}\n`);
  expect(readInFolder('multichain.conf').match(/rpcport.*/g)).toEqual(['rpcport=7']);
});

test('a MultiChain node stops mining if the old master returns, and mines again when that is gone', async () => {
  const { commands } = createWorld();
  const run = () => commands.run({ timeoutSeconds: 0, staySeconds: 0 });
  expect(await run()).toMatchObject({ step: { id: 'new-block' } });
  world.startOldMaster();
  await expect(run()).rejects.toThrow('no other node can act');
  world.stop('old');
  expect(world.explainNotRecovered()).toBe('it does not mine');
  await run();
  expect(world.explainNotRecovered()).toBeUndefined();
});

const startEmpty = () => [world.loseFolder(), world.start()];
const startOlder = () => [world.goBack(), world.start()];

test.each<[string, string, string, string, (notes: RunNotes) => unknown]>([
  ['folder', 'down-node', 'not-done', 'the node starts', () => world.start()],
  ['folder', 'down-node', 'not-done', 'an empty node starts', startEmpty],
  [
    'folder',
    'down-node',
    'unknown',
    'its lock cannot be read',
    () => isLocked.mockRejectedValueOnce(new Error('denied')),
  ],
  ['folder', 'folder-prepared', 'not-done', 'an empty node starts', startEmpty],
  ['folder', 'old-node-gone', 'OldNodeActive', 'the old master returns', () => world.startOldMaster()],
  ['start-node', 'alive-node', 'not-done', 'the node dies', () => world.stop()],
  ['start-node', 'alive-node', 'not-done', 'an empty node starts', startEmpty],
  ['mine', 'own-keys', 'not-done', 'its wallet goes back', startOlder],
  ['mine', 'own-keys', 'not-done', 'its wallet is new', (notes) => notes.set(NEW_WALLET, true)],
  ['mine', 'survivors', 'unknown', 'the peer is away', () => world.stop('peer')],
  ['mine', 'survivors', 'not-done', 'a peer has more blocks', () => world.fallBehind()],
  ['mine', 'mining', 'not-done', 'it restarts paused', () => [world.stop(), world.start(true)]],
  ['mine', 'only-master', 'not-done', 'the old master returns', () => world.startOldMaster()],
])('after %s, %s becomes %s if %s', async (last, id, outcome, _, happen) => {
  const kill = after(last, () => Promise.reject(new Error('killed')));
  await expect(createWorld().commands.run({ timeoutSeconds: 0, ...kill })).rejects.toThrow('killed');
  const notes = createNotes();
  const read = () =>
    readGuard(recovery.steps, id, { ctx, identity: undefined, notes }).then(
      ({ state }) => state,
      ({ name }: Error) => name,
    );
  expect(await read()).toBe('done');
  happen(notes);
  expect(await read()).toBe(outcome);
});

test('an old master that only `replaces` shows is a second master', async () => {
  await createWorld().commands.run({ timeoutSeconds: 0 });
  world.startOldMasterAlone();
  const replaces = { rpc: `http://127.0.0.1:${PORTS.old}`, auth: { password: { env: 'PASSWORD' } } };
  const config = { ...ctx.config, nodes: ctx.config.nodes.map((node) => ({ ...node, replaces })) };
  expect(
    await readGuard(recovery.steps, 'only-master', {
      ctx: { ...ctx, config },
      identity: undefined,
      notes: createNotes(),
    }),
  ).toMatchObject({ state: 'not-done' });
});

test('an old master whose work queue is full does not count as gone', async () => {
  await createWorld().commands.run({ timeoutSeconds: 0 });
  const rpc = `http://127.0.0.1:${PORTS.old}`;
  interceptMethod(world, 'answer', (url) => {
    if (url === rpc) throw new RpcUnavailable(url, 'it answers 503');
  });
  const replaces = { rpc, auth: { password: { env: 'PASSWORD' } } };
  const config = { ...ctx.config, nodes: ctx.config.nodes.map((node) => ({ ...node, replaces })) };

  const run = { ctx: { ...ctx, config }, identity: undefined, notes: createNotes() };
  expect(await readGuard(recovery.steps, 'only-master', run)).toMatchObject({
    state: 'unknown',
    detail: expect.stringContaining('it answers 503'),
  });
});

test('each act on a MultiChain node is guarded', async () => {
  const master = 'alive-node own-keys only-master';
  expect(
    listMissingGuards((await build()).steps, {
      folder: 'down-node old-node-gone',
      'start-node': 'folder-prepared old-node-gone',
      'catch-up': 'alive-node',
      'restore-node-1': 'alive-node',
      survivors: 'alive-node',
      mine: `${master} survivors`,
      'new-block': `${master} mining`,
      'resume-backups': `${master} mining`,
    }),
  ).toEqual([]);
});

test.each([
  [0, 'unknown'],
  [1, 'not-done'],
])('with %i pending transactions and no block for long, the wait for one is %s', async (size, state) => {
  await createWorld().commands.run({ timeoutSeconds: 0 });
  const answer = world.answer.bind(world);
  world.answer = (url, call) => (call.method === 'getmempoolinfo' ? { result: { size } } : answer(url, call));
  const notes = openNotes({ notes: { height: '99', resumedAt: new Date(0).toISOString() } });
  expect(await readGuard(recovery.steps, 'new-block', { ctx, identity: undefined, notes })).toMatchObject({ state });
});

function apply(dryRun: boolean, port = PORTS.node) {
  const text = readFileSync(ctx.path('plan.json'), 'utf8').replaceAll(`127.0.0.1:${PORTS.node}`, `127.0.0.1:${port}`);
  return applyRestore(ctx, { plan: JSON.parse(text), planFile: 'plan.json', fenced: {}, dryRun });
}

test('no keys go to another address than the plan’s', () =>
  expect(apply(false, PORTS.old)).rejects.toThrow('the plan is for the node at'));

test('no keys go to a node that lacks a survivor’s block', async () => {
  await createWorld().commands.run({ timeoutSeconds: 0 });
  world.fallBehind();
  for (const dryRun of [true, false]) await expect(apply(dryRun)).rejects.toMatchObject({ name: 'SurvivorAhead' });
});

test('beside the old master no keys are imported', async () => {
  await createWorld().commands.run({ timeoutSeconds: 0 });
  world.startOldMaster();
  expect(await apply(true)).toMatchObject({ status: 'blocked' });
  await expect(apply(false)).rejects.toMatchObject({ name: 'OldNodeActive' });
});

test('an import that has left something out is not reported as restored', async () => {
  await createWorld().commands.run({ timeoutSeconds: 0 });
  const keys = { component: 'keys', source: {}, restoreIntoNode: async () => ({ missing: 'a subscription' }) };
  const fetched = jest.spyOn(getSetLedger('multichain'), 'fetched').mockReturnValue([keys as never]);
  expect(await apply(false).finally(() => fetched.mockRestore())).toMatchObject({ status: 'incomplete' });
});

test('a peer that refuses the config’s login ends the recovery before the stop', async () => {
  const { commands } = createWorld();
  const answer = world.answer.bind(world);
  world.answer = (url, call) => {
    if (new URL(url).port === String(PORTS.peer)) throw new RpcRefused('the peer', 401);
    return answer(url, call);
  };
  world.startOldMaster('node');

  await expect(commands.run({ timeoutSeconds: 0 })).rejects.toMatchObject({ name: 'RpcRefused' });
  expect(world.isRunning).toBe(true);
});

test('the folder and the config files get their stored modes, but none that has the key is readable', async () => {
  createWorld();
  const own = { uid: process.getuid?.() ?? 0, gid: process.getgid?.() ?? 0 };
  const access = { '.': { ...own, mode: 0o750 }, 'multichain.conf': { ...own, mode: 0o644 } };
  const keys = { keys: [{ address: '', key: 'a-key' }], runtime: {}, files: { 'multichain.conf': CONF }, access };
  const listModes = () => ['', 'multichain.conf'].map((name) => statSync(join(folder, name)).mode & 0o777);

  await prepareFolder({ ctx, identity: undefined, notes: createNotes() }, folder, {
    live: { node: ctx.config.nodes[0], ports: { secret: async () => 'old' } },
    set: { manifest: { components: [] } },
    keys,
  } as never);
  expect(listModes()).toEqual([0o750, 0o600]);

  await releaseFolder(folder, keys);
  expect(listModes()).toEqual([0o750, 0o644]);
});
