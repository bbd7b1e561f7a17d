import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { expect, test } from '@jest/globals';
import { createNotes } from '#core/restore/notes/notes.ts';
import { RpcRefused } from '#io/http/json-rpc-errors.ts';
import { markRestored } from '#ledgers/ethereum/restore/datadir.ts';
import type { Job } from '#ledgers/ethereum/restore/job.ts';
import { checkNodeFiles, type NodeIdentity, putBackNodeFiles } from '#ledgers/ethereum/restore/node-files.ts';
import { listChainSteps } from '#ledgers/ethereum/restore/steps.ts';
import { MemoryVault } from '#test/fakes/memory-vault.ts';
import { createHistoryRunner } from '#test/support/chain/toy-history.ts';
import { KEYS } from '#test/support/chain/validators.ts';
import { ChainWorld, FORK, HEAD } from '#test/support/restore/chain-world.ts';
import { after, listMissingGuards, readGuard } from '#test/support/restore/guards.ts';
import { generateKeys } from '#test/support/sets/toy-sets.ts';
import { listVaultSubfolderNames } from '#vault/logs/manifests.ts';

const AT_ONCE = { timeoutSeconds: 0, staySeconds: 0 };

type Change = (world: ChainWorld, job: Job) => unknown;

const setIdentity = ({ identity }: Job, change: Partial<NodeIdentity>) => Object.assign(identity ?? {}, change);
const runAs =
  (id: string | undefined): Change =>
  ({ own }) =>
    Object.assign(own, { isUp: true, id });

const backUpLaterBlocks: Change = async (_, job) => {
  const vault = new MemoryVault();
  await (
    await createHistoryRunner({ vault, keys: generateKeys(), network: 'acme', now: job.ctx.clock.now }, HEAD + 3)
  ).run('later');
  const [node] = await listVaultSubfolderNames(vault, 'chain');
  Object.assign(job, { vault, plan: { ...job.plan, node, seq: 0 } });
  await markRestored(job.paths.datadir, job.plan, job.plan.head);
};

test.each<[string, string, string, Change]>([
  ['node-down', 'not-done', 'the node answers', (world) => world.start()],
  ['restored-data', 'not-done', 'the directory is gone', (world) => world.loseData()],
  ['own-key', 'not-done', 'the key is another', (world) => world.writeKey('fresh')],
  [
    'own-key',
    'not-done',
    'a file of the config is missing',
    (world, job) => setIdentity(job, { files: new Map([[`${world.keyFile}.toml`, undefined]]) }),
  ],
  ['own-key', 'unknown', 'there is no key', (world) => rmSync(world.keyFile)],
  ['own-key', 'unknown', 'the key is damaged', (world) => writeFileSync(world.keyFile, 'damaged')],
  ['own-key', 'unknown', 'nothing says where the key is', (_, job) => Object.assign(job, { identity: undefined })],
  ['own-identity', 'not-done', 'the node has another id', runAs(KEYS.fresh.id)],
  ['own-identity', 'unknown', 'nothing tells the id', (world) => rmSync(world.keyFile)],
  ['own-identity', 'unknown', 'the node cannot be asked', (_, job) => Object.assign(job, { own: undefined })],
  [
    'own-identity',
    'unknown',
    'an unrecorded id is no validator’s',
    (world, job) => [setIdentity(job, { id: undefined }), runAs(KEYS.fresh.id)(world, job)],
  ],
  ['only-copy', 'not-done', 'another node has the key', ({ spare }) => (spare.id = KEYS.own.id)],
  ['one-branch', 'not-done', 'a node is on another branch', ({ spare }) => (spare.blocks = FORK)],
  [
    'one-branch',
    'not-done',
    'saved blocks are of another branch than all nodes',
    (world) => {
      world.addSurvivor('saved');
      for (const peer of world.peers) Object.assign(peer, { blocks: FORK, height: HEAD + 2 });
    },
  ],
  ['all-blocks', 'not-done', 'a survivor has more', (world) => world.addSurvivor('answers')],
  ['all-blocks', 'not-done', 'a file has more', (world) => world.addSurvivor('saved')],
  ['newest-backup', 'not-done', 'only the vault has more', backUpLaterBlocks],
  ['nodes-aligned', 'not-done', 'a node is behind', ({ spare }) => (spare.height -= 1)],
  ['nodes-aligned', 'not-done', 'a node is ahead', (world) => world.addSurvivor('answers')],
  ['nodes-aligned', 'unknown', 'a node is silent', ({ spare }) => (spare.isUp = false)],
  ['nodes-aligned', 'unknown', 'the config names no other node', (_, job) => Object.assign(job, { others: [] })],
])('in a halted network, %s becomes %s if %s', async (id, state, _, change) => {
  await using world = new ChainWorld('halted');
  await world.importBlocks();
  world.writeKey('own');
  world.spare.isUp = true;
  const job = await world.prepareJob();
  const read = () => readGuard(listChainSteps(job), id, { ctx: world.ctx, identity: undefined, notes: createNotes() });
  expect(await read()).toMatchObject({ state: 'done' });
  await change(world, job);
  expect(await read()).toMatchObject({ state });
});

test('in a halted network, nothing is imported until a person has looked for newer blocks', async () => {
  await using world = new ChainWorld('halted');
  expect(await world.commands.run(AT_ONCE)).toMatchObject({ step: { id: 'find-survivors' } });
});

test.each(['start-node', 'new-block'])('a key that is deleted after %s holds the run until it is back', async (id) => {
  await using world = new ChainWorld('running');
  await world.commands.run(AT_ONCE);
  world.writeKey('own');
  expect(await world.commands.run({ ...AT_ONCE, ...after(id, () => rmSync(world.keyFile)) })).toMatchObject({
    step: { id: 'own-key' },
    detail: expect.stringContaining('was deleted'),
  });
  expect(world.own.isUp).toBe(true);
  world.writeKey('own');
  expect(await world.commands.run(AT_ONCE)).toBeUndefined();
});

test('each act on a validator is guarded', async () => {
  await using world = new ChainWorld('halted');
  const always = 'restored-data one-branch all-blocks own-key only-copy';
  expect(
    listMissingGuards(listChainSteps(await world.prepareJob()), {
      'import-blocks': 'node-down',
      'restart-validators': `${always} newest-backup nodes-aligned`,
      'start-node': `${always} newest-backup nodes-aligned`,
      'backup-chain': `${always} node-alive own-identity`,
    }),
  ).toEqual([]);
});

/** The vault has the key, which was not root's. */
function withStoredKey(keyPath: string): NodeIdentity {
  const stored = {
    path: 'nodekey',
    encoding: 'age',
    isOwnedByRoot: false,
    data: btoa(JSON.stringify({ '': btoa('key') })),
  };
  return {
    id: KEYS.own.id,
    isListed: true,
    keyPath,
    files: new Map([[keyPath, stored as never]]),
    locate: (path) => path,
  };
}

// Only root can make a file of root's.
(process.getuid?.() === 0 ? test : test.skip)('a key that has become root’s holds the start for a person', async () => {
  await using world = new ChainWorld('halted');
  await world.importBlocks();
  world.writeKey('own');
  expect(await checkNodeFiles(withStoredKey(world.keyFile))).toMatchObject({
    state: 'unknown',
    detail: expect.stringContaining('belongs to root'),
  });
});

test('a stored key that cannot be decrypted or written ends the run', async () => {
  await using world = new ChainWorld('halted');
  await world.importBlocks();
  world.writeKey('fresh');
  const run = { ctx: world.ctx, identity: undefined, notes: createNotes() };
  await expect(putBackNodeFiles(run, withStoredKey(world.keyFile))).rejects.toThrow('nodekey is encrypted');
  expect(existsSync(world.keyFile)).toBe(true);
  const ctx = { ...world.ctx, testKey: (bytes: AsyncIterable<Uint8Array>) => bytes };
  await expect(putBackNodeFiles({ ...run, ctx }, withStoredKey(`${world.keyFile}/below-a-file`))).rejects.toMatchObject(
    { name: 'FileNotWritten' },
  );
});

test.each([
  ['running', 1, 'done'],
  ['halted', 1, 'done'],
  ['halted', 2, 'not-done'],
] as const)(
  'in a %s network, with %d of four validators refusing us, one-branch is %s',
  async (network, count, state) => {
    await using world = new ChainWorld(network);
    await world.importBlocks();
    world.writeKey('own');
    world.spare.isUp = true;
    const job = await world.prepareJob();
    const others = (job.others ?? []).map((node, at) =>
      at < count ? { ...node, open: () => Promise.reject(new RpcRefused(node.name, 403)) } : node,
    );
    const run = { ctx: world.ctx, identity: undefined, notes: createNotes() };
    const read = (id: string) => readGuard(listChainSteps({ ...job, others }), id, run);

    expect([await read('one-branch'), await read('only-copy')]).toMatchObject([{ state }, { state }]);

    world.spare.id = KEYS.own.id;
    expect(await read('only-copy')).toMatchObject({
      state: 'not-done',
      detail: expect.stringContaining('bank-3 runs'),
    });
  },
);

test('no quorum answers for a monitor that refuses us, because it may be the old node', async () => {
  await using world = new ChainWorld('running');
  await world.importBlocks();
  world.writeKey('own');
  const job = await world.prepareJob();
  const monitor = {
    name: 'the monitor',
    isMonitor: true,
    open: () => Promise.reject(new RpcRefused('the monitor', 403)),
  };
  const steps = listChainSteps({ ...job, others: [monitor, ...(job.others ?? [])] });
  const run = { ctx: world.ctx, identity: undefined, notes: createNotes() };

  expect(await readGuard(steps, 'only-copy', run)).toMatchObject({ state: 'not-done' });
});
